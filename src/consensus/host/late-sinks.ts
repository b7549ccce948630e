/**
 * Those who wait for results that the state machine brings with later entries. They are answered when such an entry has been applied, and not
 * while the machine is at work.
 */
import { LateResult } from "../../foundation/base/late-result.ts";
import type { OutcomeSink } from "./state-machine.ts";

interface Waiting<Result> {
  readonly sink: OutcomeSink<Result>;
  result: Result | null;
}

export class LateSinks<Result> {
  #waiting = new Set<Waiting<Result>>();
  /** Those whose result has come since the last answers. */
  #settled: Waiting<Result>[] = [];

  /** Those without an answer. */
  get size(): number {
    return this.#waiting.size;
  }

  /** The entry at `index` is applied: answers those of its `sinks` whose results are there, and lets the others wait. */
  answer(
    sinks: readonly OutcomeSink<Result>[],
    results: readonly (Result | LateResult<Result>)[],
    index: number,
  ): void {
    for (let at = 0; at < sinks.length; at++) {
      const sink = sinks[at] as OutcomeSink<Result>;
      const result = results[at] as Result | LateResult<Result>;
      if (result instanceof LateResult) this.#await(sink.split?.() ?? sink, result);
      else sink.answered(result, index);
    }
  }

  /** Answers all whose results came with the entry at `index`, which is applied. */
  answerSettled(index: number): void {
    if (this.#settled.length === 0) return;
    const settled = this.#settled;
    this.#settled = [];
    for (const { sink, result } of settled) sink.answered(result as Result, index);
  }

  /** Nobody here will answer them any more. */
  takeAll(): readonly OutcomeSink<Result>[] {
    const sinks = [...this.#settled, ...this.#waiting].map(({ sink }) => sink);
    this.#waiting = new Set();
    this.#settled = [];
    return sinks;
  }

  #await(sink: OutcomeSink<Result>, late: LateResult<Result>): void {
    const waiting: Waiting<Result> = { sink, result: null };
    this.#waiting.add(waiting);
    late.listen({
      settled: (result) => {
        if (!this.#waiting.delete(waiting)) return;
        waiting.result = result;
        this.#settled.push(waiting);
      },
    });
  }
}
