/**
 * Nodes that ask the leader of a shard for news of the calls that wait there for them. A question is held until there is some, or for a second; so a
 * node that lives asks again and again, and one that does not ask for long is taken for dead.
 */

import type { BootNonce } from "../../foundation/base/ids.ts";
import type { AttemptSink } from "../../requests/contracts/attempt.ts";
import type { CacheMachine } from "../../storage/shard/cache-machine.ts";
import type { DropWaitsOp } from "../../storage/shard/ops/blocking.ts";
import type { LongPoll } from "../../storage/shard/queries/long-polls.ts";
import type { Reply } from "../../storage/shard/reply.ts";

/** How long a question is held. */
const HELD_MS = 1_000;
/** An owner that asks nothing for so long is dead. */
export const SILENCE_MS = 5_000;
/** One whose link has gone connects anew and asks within this, if it lives. */
const RETURN_MS = 500;
/** One that waited at another leader has found the new one within this, if it lives. */
const ARRIVAL_MS = 2_000;

/** Whose calls are to be ended. */
export type MissedOwner = Pick<DropWaitsOp, "owner" | "mayLive">;

interface Question {
  readonly query: LongPoll;
  readonly sink: AttemptSink;
  readonly sinceMs: number;
}

/** An owner with calls that wait. */
interface Asker {
  /** Where its last question was to be answered; null: it has not asked, or its link has gone. */
  sink: AttemptSink | null;
  /** When it asked last, or its calls were ended. */
  heardMs: number;
  /** By when it has to ask, lest it be missed. */
  expectedMs: number;
}

export class LongPolls {
  /** One of each owner at most. A question without an owner is its own key. */
  readonly #held = new Map<BootNonce | LongPoll, Question>();
  readonly #askers = new Map<BootNonce, Asker>();

  /** Called when a poll is held while no other is, so that a timer will release it. */
  onHeld: () => void = () => {};

  get size(): number {
    return this.#held.size;
  }

  ask(cache: CacheMachine, query: Question["query"], nowMs: number, sink: AttemptSink): void {
    const key = "owner" in query ? query.owner : query;
    const before = this.#held.get(key);
    if (this.#held.size === 0) this.onHeld();
    if ("owner" in query)
      this.#askers.set(query.owner, { sink, heardMs: nowMs, expectedMs: Number.POSITIVE_INFINITY });
    this.#held.set(key, { query, sink, sinceMs: nowMs });
    before?.sink.answered([], cache.appliedIndex);
    this.look(cache);
  }

  /** Answers those for whom the last entry brought news. */
  look(cache: CacheMachine): void {
    for (const [owner, { query, sink }] of this.#held) {
      const news = cache.query(query, null) as readonly Reply[];
      if (news.length === 0) continue;
      this.#held.delete(owner);
      sink.answered(news, cache.appliedIndex);
    }
  }

  /** Answers those that were held for long enough. */
  release(cache: CacheMachine, nowMs: number): void {
    for (const [owner, { sink, sinceMs }] of this.#held) {
      if (nowMs - sinceMs < HELD_MS) continue;
      this.#held.delete(owner);
      sink.answered([], cache.appliedIndex);
    }
  }

  /** Those of `owners` that do not ask any more. Each is told once in a while. */
  missed(owners: ReadonlySet<BootNonce>, nowMs: number): readonly MissedOwner[] {
    for (const owner of this.#askers.keys()) if (!owners.has(owner)) this.#askers.delete(owner);
    const missed: MissedOwner[] = [];
    for (const owner of owners) {
      const asker = this.#askers.get(owner);
      if (asker === undefined) {
        this.#askers.set(owner, { sink: null, heardMs: nowMs, expectedMs: nowMs + ARRIVAL_MS });
      } else if (nowMs - asker.heardMs >= SILENCE_MS) {
        asker.heardMs = nowMs;
        missed.push({ owner, mayLive: false });
      } else if (nowMs >= asker.expectedMs) {
        asker.expectedMs = Number.POSITIVE_INFINITY;
        missed.push({ owner, mayLive: true });
      } else if (asker.sink?.isGone === true) {
        asker.sink = null;
        asker.expectedMs = nowMs + RETURN_MS;
      }
    }
    return missed;
  }

  /** Somebody else leads now. */
  drop(): void {
    const held = [...this.#held.values()];
    this.#held.clear();
    this.#askers.clear();
    for (const { sink } of held) sink.dropped("not-leader");
  }
}
