/** Writers and stamps for tests. */
import { type BootNonce, bootNonce } from "../../../src/foundation/base/ids.ts";
import type { Stamp } from "../../../src/keyspaces/crdt/stamp.ts";

export function writer(number: number): BootNonce {
  return bootNonce(number.toString(16).padStart(16, "0"));
}

export function stamp(ms: number, count = 0, by = 1): Stamp {
  return { ms, count, writer: writer(by) };
}
