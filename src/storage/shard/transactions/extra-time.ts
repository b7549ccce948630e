/** Large requests get time beyond the request timeout and the lock timeout. The rates are those of a slow, busy cluster. */
// @public
import { EXTRA_MS_MAX } from "./part-options.ts";
import type { Step } from "./step.ts";

const MS_PER_OPERATION = 0.2;
const BYTES_PER_MS = 2_000;
/** The time that the usual timeouts already cover. */
const INCLUDED_MS = 500;

/** Returns the deadline extension for a request, which is 0 for all ordinary ones. `otherMs` is the allowance for further work. */
export function extraTimeMs(operations: number, bytes: number, otherMs = 0): number {
  const allowedMs = Math.ceil(operations * MS_PER_OPERATION + bytes / BYTES_PER_MS + otherMs);
  return Math.min(EXTRA_MS_MAX, Math.max(0, allowedMs - INCLUDED_MS));
}

/** Returns the number of operations in `steps`. One that names many keys counts once for each. */
export function operationsIn(steps: readonly Step[]): number {
  let operations = 0;
  for (const { command, query } of steps) {
    const request = command ?? query;
    if (request !== null && "pairs" in request) operations += request.pairs.length;
    else operations += request !== null && "keys" in request ? Math.max(1, request.keys.length) : 1;
  }
  return operations;
}
