/** A workload on the data API that records the results of its calls, and checks them at the end of a run. */

import type { AbortSignalLike } from "../../foundation/base/abort-signal.ts";
import { CremaError } from "../../foundation/base/errors.ts";
import type { Random } from "../../foundation/base/random.ts";
import { sleep } from "../../foundation/ports/clock.ts";
import type { CallOptions } from "../../requests/contracts/call-options.ts";
import type { Program } from "../program.ts";
import { drawDurationMs } from "./fault.ts";
import type { ProgramOptions, ProgramWorkload } from "./program-faults.ts";

export interface CheckedWorkload extends ProgramWorkload {
  readonly options: ProgramOptions;
  /** The invariant that is checked, for the failure report. */
  readonly promise: string;
  /** Called when a leader has chosen `key` for eviction. */
  evicted(key: string): void;
  /** Reads back through `program` once the fleet has healed. Returns the first violation, or null. */
  check(program: Program): Promise<string | null>;
}

/** The result of `call`, or the `CremaError` that it rejects with. */
export async function outcomeOf<Result>(call: Promise<Result>): Promise<Result | CremaError> {
  try {
    return await call;
  } catch (error) {
    if (error instanceof CremaError) return error;
    throw error;
  }
}

/** A signal that aborts after `delayMs` on the clock of `program`. */
export function abortAfter({ process }: Program, delayMs: number): AbortSignalLike {
  const controller = new AbortController();
  process.setTimer(delayMs, () => controller.abort());
  return controller.signal;
}

/** Draws a deadline and, half of the time, an abort. Both are often shorter than a round trip. */
export function drawCallOptions(random: Random): (program: Program) => CallOptions {
  const timeoutMs = 1 + Math.floor(drawDurationMs(random, 600, 4_000));
  const abortMs =
    random.nextBelow(2) === 0 ? drawDurationMs(random, random.nextBelow(2) === 0 ? 5 : 200, 2_000) : null;
  return (program) =>
    abortMs === null ? { timeoutMs } : { timeoutMs, signal: abortAfter(program, abortMs) };
}

const EVENTUALLY_MS = 15_000;
const POLL_MS = 250;

/** Repeats `find` until it returns null. Returns its last finding if that takes longer than a healed fleet needs to notice broken links. */
export async function eventually(
  { process }: Program,
  find: () => Promise<string | null>,
): Promise<string | null> {
  const endMs = process.nowMs() + EVENTUALLY_MS;
  for (;;) {
    const wrong = await find();
    if (wrong === null || process.nowMs() > endMs) return wrong;
    await sleep(process, POLL_MS);
  }
}
