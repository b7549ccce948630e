/**
 * Limits in tests are for a machine with nothing else to do. On a busy one everything takes longer, and nobody has done anything
 * wrong: there they are stretched.
 */
import { availableParallelism, loadavg } from "node:os";

/** The average of one minute is late: what begins beside a test must not fail it meanwhile. */
const SLOWDOWN_MIN = 2;

/** A whole number: how many times as long as alone a process may need here: for each that can run there is a part of a processor. */
export function slowdown(): number {
  const waiting = (loadavg()[0] ?? 0) - Number(process.env.IDLE_PRIORITY_LOAD ?? 0);
  return Math.max(SLOWDOWN_MIN, Math.ceil((2 * waiting) / availableParallelism()));
}
