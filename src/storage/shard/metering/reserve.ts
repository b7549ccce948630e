/**
 * The reserve above the memory and entry limits. Taking or ending a job often adds a little, such as a lock or a result, and a full node could
 * not drain its queues if that were refused. Only requests that remove or move data may use the reserve.
 * @see docs/decisions/0012-eviction.md
 */
import type { EntryLimits } from "../current-entry.ts";

/** The size of the reserve. All replicas must use the same values, so changing them needs a new cluster version. */
const RESERVE_BYTES = 4 * 1024 * 1024;
const RESERVE_KEYS = 4_000;

export type SizeLimits = Pick<EntryLimits, "bytesMax" | "keysMax">;

/** Returns the size that a shard with `limits` may reach by using the reserve. */
export function withReserve({ bytesMax, keysMax, excess }: EntryLimits): SizeLimits {
  return {
    bytesMax: bytesMax + Math.max(0, RESERVE_BYTES - (excess?.bytes ?? 0)),
    keysMax: keysMax + Math.max(0, RESERVE_KEYS - (excess?.entries ?? 0)),
  };
}
