/** The sinks of commands that this replica has proposed, until their entry is applied or its outcome cannot be known here. */
import type { LogIndex } from "../../foundation/base/ids.ts";
import type { LateResult } from "../../foundation/base/late-result.ts";
import type { Entry } from "../raft/entry.ts";
import { LateSinks } from "./late-sinks.ts";
import type { OutcomeSink } from "./state-machine.ts";

/** The sinks of one proposed entry, in the order of its commands. */
interface Waiter<Result> {
  readonly index: LogIndex;
  readonly term: number;
  readonly sinks: readonly OutcomeSink<Result>[];
}

export class EntryWaiters<Result> {
  /** Oldest first; indexes ascend. */
  #waiters: Waiter<Result>[] = [];
  readonly #late = new LateSinks<Result>();

  /** The number of commands without an outcome. */
  get size(): number {
    let size = this.#late.size;
    for (const waiter of this.#waiters) size += waiter.sinks.length;
    return size;
  }

  add(index: LogIndex, term: number, sinks: readonly OutcomeSink<Result>[]): void {
    this.#waiters.push({ index, term, sinks });
  }

  /** Answers the commands of `entry` if it is the very entry that was proposed: same index and same term. */
  applied(entry: Entry, results: readonly (Result | LateResult<Result>)[] | null): void {
    const waiter = this.#waiters[0];
    if (waiter !== undefined && waiter.index <= entry.index) {
      this.#waiters.shift();
      if (waiter.index === entry.index && waiter.term === entry.term && results !== null)
        this.#late.answer(waiter.sinks, results, entry.index);
      else for (const sink of waiter.sinks) sink.dropped("unknown");
    }
    this.#late.answerSettled(entry.index);
  }

  /** Removes and returns all sinks, except those whose entry was proposed in `keptTerm`. */
  takeAll(keptTerm: number | null): readonly OutcomeSink<Result>[] {
    const lost = this.#waiters.filter((waiter) => waiter.term !== keptTerm);
    this.#waiters = this.#waiters.filter((waiter) => waiter.term === keptTerm);
    return [...(keptTerm === null ? this.#late.takeAll() : []), ...lost.flatMap(({ sinks }) => sinks)];
  }
}
