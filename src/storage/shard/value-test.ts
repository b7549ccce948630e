/** Conditions on the value of a string, as SET and DELEX have them. */
import { xxh3 } from "../store/xxh3.ts";
import { copySteps } from "./metering/prices.ts";
import { type ErrorReply, refusal } from "./reply.ts";

/** The value equals the operand or does not; or its digest does. Positions are stored in the log. */
export const COMPARISONS = ["IFEQ", "IFNE", "IFDEQ", "IFDNE"] as const;

export interface ValueTest {
  readonly comparison: (typeof COMPARISONS)[number];
  readonly operand: string;
}

const DIGEST_LENGTH = 16;

/** `word` in any case; undefined if it names no comparison. */
export function comparisonOf(word: string): ValueTest["comparison"] | undefined {
  const upper = word.toUpperCase();
  return COMPARISONS.find((comparison) => comparison === upper);
}

/** `value`: undefined if the key is absent, which is unequal to everything. */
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
