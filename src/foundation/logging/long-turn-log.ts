/**
 * Tells people of turns that took too long. The line comes a moment after the turn, when it is known how much of it was garbage collection.
 */
import type { Clock } from "../ports/clock.ts";
import type { LongTurn } from "../scheduler/turn-watch.ts";
import { WorstCaseSampler } from "./log-sampling.ts";

export interface LongTurnLogDeps {
  readonly clock: Clock;
  /** How long this thread collected garbage between two moments of the monotonic clock. */
  readonly garbageMs: (fromMs: number, toMs: number) => number;
  readonly write: (line: string) => void;
}

export class LongTurnLog {
  readonly #parts: LongTurnLogDeps;
  readonly #turns: WorstCaseSampler<LongTurn>;

  constructor(parts: LongTurnLogDeps) {
    this.#parts = parts;
    this.#turns = new WorstCaseSampler(parts.clock, (longest, others) => this.#write(longest, others));
  }

  note(turn: LongTurn): void {
    this.#turns.note(turn.tookMs, () => turn);
  }

  /** Whoever was not told yet is told now. Idempotent. */
  close(): void {
    this.#turns.close();
  }

  #write(longest: LongTurn, others: number): void {
    this.#parts.write(`${this.#describe(longest)}${others === 0 ? "" : `; ${others} more long turns`}`);
  }

  #describe({ beganMs, tookMs, work, times, workMs }: LongTurn): string {
    const garbageMs = this.#parts.garbageMs(beganMs, beganMs + tookMs);
    const garbage = garbageMs < 1 ? "" : `, ${garbageMs.toFixed(0)} ms for garbage collection`;
    const most = `${workMs.toFixed(0)} ms in ${times === 1 ? "" : `${times} x `}${work}`;
    return `event loop blocked for ${tookMs.toFixed(0)} ms: ${most}${garbage}`;
  }
}
