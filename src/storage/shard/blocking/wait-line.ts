/** Who waits on a shard until somebody writes, as the shard's state and its commands see it. `waits.ts` does the work. */
import type { BootNonce } from "../../../foundation/base/ids.ts";
import type { Reply } from "../reply.ts";

/** The internal command that waits for a key without taking from it. @see commands/shared/await-ready.ts */
export const AWAIT_READY = "await-ready";
/** The same, but its answer reserves the key for its owner. */
export const AWAIT_TURN = "await-turn";

/** A call that found nothing. Told by a snapshot in the order of arrival, and those that have their answer in the order in which they got it. */
export interface WaitRecord {
  readonly type: "wait";
  /** The life of the node whose client waits. */
  readonly owner: BootNonce;
  /** Chosen by the owner, never twice. */
  readonly ticket: number;
  /** As the shard asks again. */
  readonly args: readonly string[];
  /** When it was called, in milliseconds since 1970; 0 unless it is timed. */
  readonly atMs: number;
  /** Machine time at which it began to wait. For an answered `await-turn`, that of the answer. */
  readonly sinceMs: number;
  /** What it was answered; null: nothing yet. */
  readonly answer: Reply;
}

/** What the owner of waiting calls asks for. */
export interface NewsWanted {
  readonly owner: BootNonce;
  /** Its oldest ticket that certainly began to wait; 0: none. It is news that the shard does not know it. */
  readonly oldest: number;
  /** Tickets of which it needs no news. */
  readonly ending: readonly number[];
}

export interface WaitLine {
  /** Does the call. Answers null if it found nothing, and waits from now on. @see WaitOp.count */
  begin(call: Omit<WaitRecord, "type" | "sinceMs" | "answer">, count?: number): Reply;
  /** The number of calls that wait or have their answer. */
  readonly count: number;
  /** Serves the calls whose keys have changed. */
  serve(): void;
  /** Ends waiting. @see EndWaitsOp */
  end(owner: BootNonce, tickets: readonly number[], givesBack: boolean): Reply[];
  /** Ends the calls of a node that is taken for dead. Answers how many. @see DropWaitsOp */
  drop(owner: BootNonce, mayLive: boolean): number;
  /** Tickets that have their answer, or that this shard should know and does not. */
  news(wanted: NewsWanted): number[];
  /** The keys of the calls with `tickets`; of all calls of `owner` if there are none. */
  keysOf(owner: BootNonce, tickets: readonly number[]): string[];
  records(): readonly WaitRecord[];
  /** Replaces everything by what a snapshot told. The keys of the shard must be there. */
  restore(records: readonly WaitRecord[]): void;
}

/** Of a shard that nobody can wait on. */
export const NOBODY_WAITS: WaitLine = Object.freeze({
  begin: () => null,
  count: 0,
  serve: () => {},
  end: () => [],
  drop: () => 0,
  news: () => [],
  keysOf: () => [],
  records: () => [],
  restore: () => {},
});
