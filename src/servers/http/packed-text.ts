/** Shows packed values to people, in the dashboard and in `crema get`. */
// @public
import { type InspectOptions, inspect } from "node:util";
import { isPacked, unpackValue } from "../../foundation/encoding/packed-values.ts";
import { WireError } from "../../foundation/encoding/wire-error.ts";

/** Returns a packed value as a program would write it, or null if `bytes` are not a complete packed value. */
export function packedText(bytes: Uint8Array, options: InspectOptions): string | null {
  if (!isPacked(bytes)) return null;
  try {
    return inspect(unpackValue(bytes), { breakLength: 72, ...options });
  } catch (error) {
    // The values of other programs can begin with the same byte.
    if (error instanceof WireError) return null;
    throw error;
  }
}
