/**
 * What a scenario measured, beside what was promised. Printed whether or not it holds.
 */
import { expect } from "vitest";
import { slowdown } from "../../support/slowdown.ts";

/** CREMA_CHAOS=long: more machines, more rounds, longer pauses. */
export const LONG = process.env.CREMA_CHAOS === "long";

/** Milliseconds since its making. */
export class Stopwatch {
  readonly #startedAtMs = performance.now();

  get ms(): number {
    return Math.round(performance.now() - this.#startedAtMs);
  }
}

/** Prints the figure beside its bound. Others are at work on the same few cores: a test fails later than at its bound. */
export function expectWithin(what: string, tookMs: number, boundMs: number): void {
  process.stdout.write(`${what}: ${tookMs} ms (bound ${boundMs} ms)\n`);
  expect(tookMs, what).toBeLessThanOrEqual(boundMs * slowdown());
}

/** Prints a figure that is not promised. */
export function tell(what: string): void {
  process.stdout.write(`${what}\n`);
}
