import type { Configuration } from "../../consensus/raft/configuration.ts";
import type { Entry } from "../../consensus/raft/entry.ts";
import type { HardState } from "../../consensus/raft/ready.ts";
import type { Tombstone } from "../../consensus/raft/tombstone.ts";
import type { FsyncPolicy } from "../../foundation/base/fsync-policy.ts";
import type { BootNonce, ClusterId, GroupId, LogIndex, NodeId, Term } from "../../foundation/base/ids.ts";

/** Where a log begins: everything up to `index` lives in the state machine's checkpoint. */
export interface LogBase {
  readonly index: LogIndex;
  readonly term: Term;
  readonly configuration: Configuration;
}

/** A checkpoint that the store already holds durably, but that no group refers to yet. */
export interface KeptCheckpoint {
  /** Deletes the unused checkpoint. Idempotent. Never called after a successful write has used it. */
  discard(): void;
}

/**
 * A state machine at one log index: the slices of a small snapshot, in order, or the result of a
 * {@link CheckpointWriter}. null is the initial state.
 */
export type Checkpoint = readonly Uint8Array[] | KeptCheckpoint | null;

/** Receives a snapshot slice by slice, so that it never has to be in memory as a whole. */
export interface CheckpointWriter {
  /**
   * Takes the next slice, which must not change afterwards. A returned promise signals backpressure. It rejects if the
   * store has failed; only `abandon` is allowed then.
   */
  write(slice: Uint8Array): void | Promise<void>;
  /** Completes the checkpoint. `kept` is durable, or null on an error. Called once, and never after `abandon`. */
  finish(done: (error: Error | null, kept: KeptCheckpoint | null) => void): void;
  /** Discards what was written. Idempotent. */
  abandon(): void;
}

/** One group's share of a durable write. Applied atomically: base, checkpoint, truncation, entries and hard state. */
export interface GroupWrite {
  readonly group: GroupId;
  /** If set, first replaces the whole log and the checkpoint, because the group begins here or a snapshot was installed. */
  readonly base: LogBase | null;
  /** The state machine at `base`. Ignored without a base. */
  readonly checkpoint: Checkpoint;
  /** Contiguous entries. Stored entries at or above `entries[0].index` are removed first. */
  readonly entries: readonly Entry[];
  readonly hardState: HardState | null;
}

/** What a store returns for one group at start. */
export interface StoredGroup {
  readonly group: GroupId;
  readonly base: LogBase;
  /** The slices of the state machine at `base`, read lazily and once. Each need be valid only until the next is read. null is the initial state. */
  readonly checkpoint: Iterable<Uint8Array> | null;
  readonly hardState: HardState;
  readonly entries: readonly Entry[];
}

/** The newest checkpoint of a running replica, and its log. */
export interface StoredReplica {
  /** The index of the checkpoint. */
  readonly index: LogIndex;
  /** null is the initial state. */
  readonly checkpoint: Iterable<Uint8Array> | null;
  /** Ascending; may begin before the checkpoint. */
  readonly entries: readonly Entry[];
}

/** A small file that is written synchronously, so that a write outlives a process that dies right after it. No method throws. */
export interface JournalFile {
  /** What decides whether an entry is fatal: the release, the runtime and its heap limit. */
  readonly environment: string;
  /** Empty if there is no file. */
  read(): Uint8Array;
  write(bytes: Uint8Array, offset: number): void;
  sync(): void;
  close(): void;
}

/** What remains of a group that was removed from this node, even if it has returned since. */
export interface StoredTombstone {
  readonly group: GroupId;
  readonly tombstone: Tombstone;
}

/** A group whose confirmed data was lost. The tombstone preserves the replica's promises, so a leader can safely restore it. */
export interface DamagedGroup extends StoredTombstone {
  /** A description of the damage: file, record and index. */
  readonly what: string;
}

/** The persistent identity of a node. `map` and `founding` are opaque to the store. */
export interface NodeRecord {
  readonly nodeId: NodeId;
  /** The most recent boot nonces under this id, the newest last. */
  readonly boots: readonly BootNonce[];
  /** The only cluster that this id can belong to, or null before the node has joined. */
  readonly clusterId: ClusterId | null;
  /** The newest known cluster map. It may be stale, and is used to find members. */
  readonly map: Uint8Array | null;
  /** What the node promised and accepted during the founding of a cluster. */
  readonly founding: Uint8Array | null;
}

/** Everything that a store holds. A new store has only null and empty lists. */
export interface StoredPast {
  readonly node: NodeRecord | null;
  readonly groups: readonly StoredGroup[];
  readonly tombstones: readonly StoredTombstone[];
  readonly damaged: readonly DamagedGroup[];
}

/** The replicas of a node, as a store that limits its size sees them. */
export interface StoredReplicas {
  /** The growth of a group's log that is never too much, in bytes. */
  readonly checkpointLogBytes: number;
  /** Returns the approximate size of a group's state, or null if the group cannot take a checkpoint now. */
  dataBytes(group: GroupId): number | null;
  /** Starts a checkpoint of `group` soon, unless one is due already or nothing was applied since the newest. */
  requestCheckpoint(group: GroupId): void;
}

/**
 * The durable storage of one node. Calls form one sequence: they become durable and are confirmed in order, and a crash
 * leaves the result of a prefix of them.
 *
 * `done` is called once, possibly before the call returns, and never after a crash. After an error, all later calls
 * fail and change nothing. A full disk is not an error: writes wait in order until there is space, and `onStall`
 * reports it.
 */
export interface LogStore {
  /** Whether writes outlive the process. If false, the node omits writes that only serve durability. */
  readonly durable: boolean;
  /**
   * Whether entries are confirmed before they are synced, so that a power loss can drop the newest, here and on other
   * nodes with the same options. Votes, terms and memberships are always synced first. Default false.
   */
  readonly syncsLate?: boolean;
  /** Confirms later writes by `policy`. A store that does not sync has no such method. */
  changeFsync?(policy: FsyncPolicy): void;
  /**
   * Returns everything stored. Called once, before any write. Rejects with CREMA_STORE_DAMAGED if confirmed data is
   * unreadable, in which case this store must not vote again.
   */
  load(): Promise<StoredPast>;
  /** Makes one turn's writes of all groups durable, atomically and with one sync. */
  write(writes: readonly GroupWrite[], done: StoreDone): void;
  /** A hint that this turn will probably write nothing more, so a store that gathers the writes of a turn may begin now. */
  startWriting?(): void;
  /** Begins a checkpoint of `group` for a later `write` or `checkpoint`. Only in durable mode. */
  beginCheckpoint(group: GroupId): CheckpointWriter;
  /**
   * Stores a checkpoint at `base`, an index within the stored log. The store may keep older checkpoints with the log
   * after them, and drops the rest. Ignored if the stored base is newer. Only in durable mode.
   */
  checkpoint(group: GroupId, base: LogBase, checkpoint: Checkpoint, done: StoreDone): void;
  /**
   * Reads the confirmed data of `group` again, to rebuild its state machine; null if there is none. Omitted if the
   * store can read only at start.
   */
  reread?(group: GroupId): Promise<StoredReplica | null>;
  /** Keeps the size of the store in proportion to the data of `replicas`. Omitted if the store has no such limit. */
  limitSizeTo?(replicas: StoredReplicas): void;
  /** Deletes a group that was removed from this node, and keeps its {@link Tombstone}. */
  remove(group: GroupId, tombstone: Tombstone): void;
  /** Replaces the node's record. */
  saveNode(record: NodeRecord, done: StoreDone): void;
  /**
   * Sets the listener for a full disk, and calls it at once if the disk is full already. A `reason` means that the disk
   * is full or nearly full and the node should not lead; null means that there is space again. `takesWrites` (default
   * false) means that writes that free space still fit.
   */
  set onStall(listener: (reason: string | null, takesWrites?: boolean) => void);
  /** Sets the listener that is called once when the store fails, even if no call was waiting for the failed operation. */
  set onFailed(listener: (error: Error) => void);
  /** The store's own counters, for metrics. Names are in camelCase and include their unit. */
  counters(): Readonly<Record<string, number>>;
  /** Waits for pending writes, but not for a full disk, and closes the store. Idempotent. */
  close(): Promise<void>;
}

/** What a store says of itself to whoever opens it, before anything in it is read. */
export interface StoreFormat {
  /** The cluster version that its reader has to speak. */
  readonly version: number;
  /** Durable when it resolves. Never lowers it. */
  raise(version: number): Promise<void>;
}

/** Called with null once this write and all earlier ones are durable, or with an error. */
export type StoreDone = (error: Error | null) => void;
