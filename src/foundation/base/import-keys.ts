/** The keys in which `crema import` keeps its position. Nodes never evict them, and an import never copies them. */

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
