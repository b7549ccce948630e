/** Conditions on the value of a string, as SET and DELEX have them. */
import { xxh3 } from "../store/xxh3.ts";
import { copySteps } from "./metering/prices.ts";
import { type ErrorReply, refusal } from "./reply.ts";

/** Equality and inequality of a value or of its digest. The log stores indexes into this list, so its order is fixed. */
export const COMPARISONS = ["IFEQ", "IFNE", "IFDEQ", "IFDNE"] as const;

export interface ValueTest {
  readonly comparison: (typeof COMPARISONS)[number];
  readonly operand: string;
}

const DIGEST_LENGTH = 16;

/** Parses a comparison, ignoring case. Returns undefined if `word` names none. */
export function comparisonOf(word: string): ValueTest["comparison"] | undefined {
  const upper = word.toUpperCase();
  return COMPARISONS.find((comparison) => comparison === upper);
}

/** Whether `value` meets the condition. `value` is undefined for an absent key, which is unequal to everything. */
export function passes({ comparison, operand }: ValueTest, value: string | undefined): boolean | ErrorReply {
  const wantsEqual = comparison.endsWith("EQ");
  if (value === undefined) return !wantsEqual;
  if (!comparison.startsWith("IFD")) return (value === operand) === wantsEqual;
  if (operand.length !== DIGEST_LENGTH) return refusal("ERR must be exactly 16 hexadecimal characters");
  return (xxh3(value) === operand.toLowerCase()) === wantsEqual;
}

/** The price of a comparison with a string of `bytes`. */
export function comparisonSteps(comparison: ValueTest["comparison"] | undefined, bytes: number): number {
  return comparison?.startsWith("IFD") === true ? digestSteps(bytes) : copySteps(bytes);
}

export function digestSteps(bytes: number): number {
  return 200 + Math.floor(bytes / 3);
}
