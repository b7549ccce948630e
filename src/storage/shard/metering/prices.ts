/**
 * Prices of work on stored data, in steps of about 20 ns. They decide which commands are refused, so they are part of the replicated
 * behaviour: changing one needs a new cluster version. The fuzzer compares them with processor time (docs/internals/fuzzing.md).
 */
import { COMMAND_STEPS_MAX } from "../../../foundation/base/limits.ts";
import { BLOCKING_WEIGHT } from "./budget.ts";

/** The price of returning one member. */
export const STEPS_PER_RETURNED = 25;
/** The price of adding, removing or sorting one member. */
export const STEPS_PER_CHANGED = 90;
/** The price of looking up one key or member. */
export const STEPS_PER_LOOKUP = 15;
/** Work that is proportional to the arguments of a command is not charged, up to this for each argument. */
export const FREE_STEPS_PER_ARGUMENT = 100;

/** The price of bytes that V8 copies or compares. */
export function copySteps(bytes: number): number {
  return Math.floor(bytes / 64);
}

/** The price of bytes that JavaScript code reads one by one, as for a hash or a bit count. */
export function scanSteps(bytes: number): number {
  return Math.floor(bytes / 6);
}

/** Limits the price of a command that must succeed on its own at any size, such as SWAPDB. Repeating it is still refused. */
export function affordableOnce(steps: number): number {
  return Math.min(steps, COMMAND_STEPS_MAX / BLOCKING_WEIGHT);
}

/** The price of hashing the names of members, as when they are added to a collection or removed from one. */
export function nameSteps(names: readonly string[]): number {
  let bytes = 0;
  for (const { length } of names) bytes += length;
  return scanSteps(bytes);
}

/** The extra price of removing members that a command has found itself: each name is hashed and compared. */
export function removalSteps(names: readonly string[]): number {
  return 2 * nameSteps(names);
}

/** The price of parsing and compiling Lua source. */
export function compileSteps(source: string): number {
  return 10 * source.length;
}
