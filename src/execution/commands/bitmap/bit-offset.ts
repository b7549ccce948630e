/** Positions of bits, as SETBIT and GETBIT read them. */
import { clamped, parseInteger } from "../shared/number-arguments.ts";

const BIT_OFFSET_MAX = 2 ** 32 - 1;

export const BIT_OFFSET_INVALID = "ERR bit offset is not an integer or out of range";

/** null: none that any value could have. */
export function parseBitOffset(text: string): number | null {
  const offset = clamped(parseInteger(text) ?? -1);
  return offset >= 0 && offset <= BIT_OFFSET_MAX ? offset : null;
}
