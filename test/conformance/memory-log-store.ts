/**
 * The simplest store that keeps what a log store must keep: the medium is a list in memory, a call is durable when the turn is
 * over, and a life that crashes loses what it had not written by then. It serves
 * tests that want a durable node without a disk.
 */

import type {
  Checkpoint,
  CheckpointWriter,
  GroupWrite,
  KeptCheckpoint,
  LogBase,
  LogStore,
  NodeRecord,
  StoreDone,
  StoredPast,
} from "../../src/consensus/log-store/log-store.ts";
import { type StoreChange, StoreRecordEncoder } from "../../src/consensus/log-store/store-record.ts";
import { StoreReplay } from "../../src/consensus/log-store/store-replay.ts";
import type { Tombstone } from "../../src/consensus/raft/tombstone.ts";
import type { GroupId } from "../../src/foundation/base/ids.ts";

/** The simulated disk of a {@link MemoryLogStore}, which survives restarts. */
export class MemoryMedium {
  /** The durable records. */
  readonly records: Uint8Array[] = [];
  /** Whether the disk is full. */
  full = false;
  /** Whether writes fail. */
  broken = false;
}

interface Call {
  readonly changes: readonly StoreChange[];
  readonly done: StoreDone;
}

class KeptSlices implements KeptCheckpoint {
  readonly slices: Uint8Array[] = [];

  discard(): void {}
}

/** A reference implementation of {@link LogStore} in memory, whose members are described there. */
export class MemoryLogStore implements LogStore {
  /** Always true: the medium outlives the store. */
  readonly durable = true;
  /** The listener for a full medium. */
  onStall: (reason: string | null) => void = () => {};
  /** The listener for a failure of the store. */
  onFailed: (error: Error) => void = () => {};
  readonly #medium: MemoryMedium;
  readonly #encoder = new StoreRecordEncoder();
  #calls: Call[] = [];
  #failure: Error | null = null;
  #stalled = false;
  #ended: "no" | "closed" | "crashed" = "no";

  /** Opens a store on `medium`. */
  constructor(medium: MemoryMedium) {
    this.#medium = medium;
  }

  /** Returns everything on the medium. */
  async load(): Promise<StoredPast> {
    const replay = new StoreReplay(1);
    for (const bytes of this.#medium.records) replay.add(bytes);
    const { node, groups, tombstones, damaged } = replay.finish(() => null);
    const opened = groups.map(({ machine, ...rest }) => {
      return { ...rest, checkpoint: machine as readonly Uint8Array[] | null };
    });
    return { node, groups: opened, tombstones, damaged };
  }

  /** Queues the writes of one turn. */
  write(writes: readonly GroupWrite[], done: StoreDone): void {
    const changes = writes.map(({ group, base, checkpoint, entries, hardState }): StoreChange => {
      return { type: "group", group, base, machine: slicesOf(checkpoint), entries, hardState };
    });
    this.#take({ changes, done });
  }

  /** Begins a checkpoint. */
  beginCheckpoint(): CheckpointWriter {
    const kept = new KeptSlices();
    return {
      write: (slice) => void kept.slices.push(slice.slice()),
      finish: (done) => done(null, kept),
      abandon: () => {},
    };
  }

  /** Stores a checkpoint of a group. */
  checkpoint(group: GroupId, base: LogBase, checkpoint: Checkpoint, done: StoreDone): void {
    this.#take({ changes: [{ type: "checkpoint", group, base, machine: slicesOf(checkpoint) }], done });
  }

  /** Deletes a group and keeps its tombstone. */
  remove(group: GroupId, tombstone: Tombstone): void {
    this.#take({ changes: [{ type: "remove", group, tombstone }], done: () => {} });
  }

  /** Replaces the node's record. */
  saveNode(record: NodeRecord, done: StoreDone): void {
    this.#take({ changes: [{ type: "node", ...record }], done });
  }

  /** Returns the store's counters. */
  counters(): Readonly<Record<string, number>> {
    return { waiting: this.#calls.length };
  }

  /** Simulates a crash of the process: pending callbacks are never called. */
  crash(): void {
    this.#ended = "crashed";
    this.#calls = [];
  }

  /** Closes the store. */
  async close(): Promise<void> {
    if (this.#ended !== "no") return;
    if (!this.#medium.full) this.flush();
    this.#ended = "closed";
    for (const { done } of this.#calls.splice(0)) done(new Error("the store is closed"));
  }

  /** Makes pending writes durable. Called at the end of a turn, or earlier by a caller that cannot wait. */
  flush(): void {
    this.#tellStall();
    if (this.#medium.full) return;
    for (const { changes, done } of this.#calls.splice(0)) {
      if (this.#medium.broken && this.#failure === null) {
        this.#failure = new Error("the medium takes no more");
        this.onFailed(this.#failure);
      }
      if (this.#failure === null) {
        const { bytes } = this.#encoder.encode(this.#medium.records.length + 1, changes);
        this.#medium.records.push(bytes);
      }
      done(this.#failure);
    }
  }

  #take(call: Call): void {
    if (this.#ended === "crashed") return;
    if (this.#failure !== null || this.#ended === "closed") {
      call.done(this.#failure ?? new Error("the store is closed"));
      return;
    }
    this.#calls.push(call);
    if (this.#calls.length === 1) queueMicrotask(() => this.flush());
  }

  #tellStall(): void {
    const stalled = this.#medium.full && this.#calls.length > 0;
    if (stalled === this.#stalled) return;
    this.#stalled = stalled;
    this.onStall(stalled ? "the medium is full" : null);
  }
}

function slicesOf(checkpoint: Checkpoint): readonly Uint8Array[] | null {
  if (checkpoint === null) return null;
  return checkpoint instanceof KeptSlices ? checkpoint.slices : (checkpoint as readonly Uint8Array[]);
}
