/**
 * What `crema import` stores in a cluster besides the data: the keys with its position, and shifted expiry times. Nodes never evict those
 * keys, and an import never copies them. @see docs/decisions/0058-import.md
 */

const PREFIX = "crema:import:";
const INDEX = /^\d{1,4}$/;

/** Returns the checkpoint key, in database 0, for the source's primary number `index`. */
export function checkpointKey(index: number): string {
  return `${PREFIX}${index}`;
}

/** Whether {@link checkpointKey} can return this name. */
export function isCheckpointKey(key: string): boolean {
  return key.startsWith(PREFIX) && INDEX.test(key.slice(PREFIX.length));
}

/** An importer that holds expiry looks at this interval whether it has written its checkpoints, and else rewrites them. */
export const IMPORT_HEARTBEAT_MS = 2_000;

/** The fields of a checkpoint that nodes read and write. The others belong to the importer. */
export interface CheckpointHeader {
  /** An id that is unique for each write. An importer stops when it finds one that it has not written. */
  readonly commit: string;
  readonly phase: string;
  readonly layout: string;
  readonly hasFieldExpiry: boolean;
  /** Whether the importer sends heartbeats, which that of release 0.8.0 does not. */
  readonly hasHeartbeat?: boolean;
  /** The phase in which the cluster found the import abandoned, and resumed expiry. `phase` is then `diverged`. */
  readonly abandonedIn?: string | null;
}

/** The shift of a held expiry time. It is half of the limit for the expiry of a hash field. */
export const SHIFT_MS = 2 ** 45;

/** Shifts an expiry time. Times in the years 3084 to 4199 would look shifted, so they are clamped first. Later ones stay unchanged. */
export function held(atMs: number): number {
  return atMs >= 2 * SHIFT_MS ? atMs : Math.min(Math.max(atMs, 1), SHIFT_MS - 1) + SHIFT_MS;
}

/** Reverses the shift of an expiry time. A time that is not shifted stays unchanged. */
export function released(atMs: number): number {
  return atMs > SHIFT_MS && atMs < 2 * SHIFT_MS ? atMs - SHIFT_MS : atMs;
}
