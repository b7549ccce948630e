/**
 * The receiving end of snapshot transfers. A replica builds the new state in the background, and installs it when Raft accepts it. It
 * keeps its old state meanwhile only if both fit into memory. A group receives one snapshot at a time: a newer one replaces it.
 * @see docs/decisions/0079-catching-up.md
 */
import { CremaError } from "../../foundation/base/errors.ts";
import type { GroupId, NodeId } from "../../foundation/base/ids.ts";
import type { Clock, Timer } from "../../foundation/ports/clock.ts";
import type { Background, Urgency } from "../../foundation/scheduler/background.ts";
import type { BulkSink } from "../../network/transport/bulk-stream.ts";
import type { CheckpointWriter, KeptCheckpoint } from "../log-store/log-store.ts";
import { BacklogBuffer } from "./catch-up/backlog-buffer.ts";
import type { BacklogRequest, BacklogState } from "./catch-up/backlog-sender.ts";
import type { MultiRaft } from "./multi-raft.ts";
import type { RaftGroup } from "./raft-group.ts";
import { SliceJoiner } from "./slice-stream.ts";
import { COPY_TERM, type SnapshotHeader } from "./snapshot-header.ts";
import type { SnapshotSink } from "./state-machine.ts";

/** Buffered entries enter the log only while fewer bytes than this wait to be stored and applied. */
const UNAPPLIED_BYTES_MAX = 8 * 1024 * 1024;
/** The buffer of an installed snapshot is dropped when its leader has not asked for it for this long. */
const BUFFER_IDLE_MS = 30_000;

export interface SnapshotReceiverDeps {
  readonly clock: Clock;
  readonly groups: MultiRaft;
  readonly background: Background;
  /** Returns the replica of `group`, after opening it if the sender may fill it. null refuses the snapshot. */
  readonly admit: (group: GroupId, leaderTerm: number) => RaftGroup<unknown> | null;
  /** Called when a snapshot begins to arrive. */
  readonly onArriving?: () => void;
  /** Whether the copy for `receiver` is urgent: a group with these voters lacks one, or memory is short. null: this node receives. */
  readonly isUrgent: (voters: readonly NodeId[], receiver: NodeId | null) => boolean;
}

/** One snapshot, from its header until its backlog has been replayed. */
interface Arrival {
  readonly header: SnapshotHeader;
  readonly from: NodeId;
  readonly replica: RaftGroup<unknown>;
  readonly expectedBytes: number;
  readonly backlog: BacklogBuffer;
  /** The state that is being built and its checkpoint, or null once the snapshot is installed. */
  loading: { readonly restore: SnapshotSink; readonly writer: CheckpointWriter | null } | null;
  /** The urgency that the sender has last reported. */
  urgency: Urgency;
  expiry: Timer | null;
}

export class SnapshotReceiver {
  readonly #deps: SnapshotReceiverDeps;
  readonly #onReceived: () => void;
  /** The streams refer to their arrivals only by the header. A broken stream waits long to be resumed, and must not keep a replaced state. */
  readonly #arrivals = new Map<GroupId, Arrival>();

  constructor(deps: SnapshotReceiverDeps, onReceived: () => void) {
    this.#deps = deps;
    this.#onReceived = onReceived;
  }

  /** Returns the sink for the snapshot that `from` begins to send, or the reason for refusing it. */
  open(header: SnapshotHeader, from: NodeId): BulkSink | CremaError {
    const { group, leaderTerm } = header;
    const isCopy = leaderTerm === COPY_TERM;
    const present = isCopy ? this.#haltedReplica(group) : this.#followingReplica(header);
    if (present === null)
      return notReady(`group ${group} on this node does not accept a snapshot from ${from}`);
    this.#forget(group);
    const expectedBytes = header.sizeBytes ?? present.machine.sizeBytes;
    const replica = isCopy ? present : this.#withRoom(present, header, expectedBytes);
    if (replica === null) return notReady(`group ${group} could not be opened again on this node`);
    const writer = isCopy ? null : this.#deps.groups.keepSnapshot(group);
    this.#arrivals.set(group, {
      header,
      from,
      replica,
      expectedBytes,
      backlog: new BacklogBuffer(header.metadata.index),
      loading: { restore: replica.machine.beginRestore(), writer },
      urgency: "ordinary",
      expiry: null,
    });
    this.#deps.onArriving?.();
    return this.#sinkFor(header);
  }

  /** Handles a call of the leader's `BacklogSender`. */
  onBacklog({ group, leaderTerm, snapshotIndex, urgency, part }: BacklogRequest): BacklogState | null {
    const { groups } = this.#deps;
    const arrival = this.#arrivals.get(group);
    if (arrival?.header.leaderTerm !== leaderTerm || arrival.header.metadata.index !== snapshotIndex)
      return null;
    const { replica, backlog, from } = arrival;
    if (replica.closed) return null;
    arrival.urgency = urgency;
    if (part !== null) backlog.add(part, this.#freeBufferBytes());
    if (arrival.loading === null) {
      // A halted replica applies nothing, and may need a later entry to resume.
      const waitingBytes = replica.isHalted ? 0 : replica.raft.unappliedBytes;
      backlog.replay(UNAPPLIED_BYTES_MAX - waitingBytes, (request) =>
        groups.receiveMessage(replica, from, request),
      );
      this.#expireLater(arrival);
    }
    return backlog.state;
  }

  /** Returns the expected size of each snapshot that is being loaded. */
  arriving(): ReadonlyMap<GroupId, number> {
    const sizes = new Map<GroupId, number>();
    for (const [group, { loading, expectedBytes }] of this.#arrivals)
      if (loading !== null) sizes.set(group, expectedBytes);
    return sizes;
  }

  close(): void {
    for (const group of this.#arrivals.keys()) this.#forget(group);
  }

  /** Returns the replica if it needs a copy and is not loading one. */
  #haltedReplica(group: GroupId): RaftGroup<unknown> | null {
    const replica = this.#deps.groups.get(group);
    const isLoading = this.#arrivals.get(group)?.loading != null;
    return replica?.isHalted === true && !replica.hasCopy && !isLoading ? replica : null;
  }

  /** Returns the replica unless it needs its log for a split, or the sender has been deposed. */
  #followingReplica({ group, leaderTerm }: SnapshotHeader): RaftGroup<unknown> | null {
    const replica = this.#deps.admit(group, leaderTerm);
    if (replica === null || this.#deps.groups.splits.keepsLog(group)) return null;
    return leaderTerm < replica.raft.term ? null : replica;
  }

  /**
   * Returns `replica`, or an empty one in its place if its state and the snapshot do not both fit. That is safe only if the replica
   * lacks the snapshot's last entry. A majority without it has then stored that entry, and all committed entries that it holds.
   */
  #withRoom(
    replica: RaftGroup<unknown>,
    { group, leaderTerm, metadata }: SnapshotHeader,
    expectedBytes: number,
  ): RaftGroup<unknown> | null {
    const { groups, admit } = this.#deps;
    const { raft, machine } = replica;
    if (groups.memory.canKeep(machine.sizeBytes, this.#arrivingBytes() + expectedBytes)) return replica;
    if (metadata.index <= raft.commit || raft.termAt(metadata.index) === metadata.term) return replica;
    groups.discardState(group, "its snapshot does not fit beside it");
    return admit(group, leaderTerm);
  }

  #sinkFor(header: SnapshotHeader): BulkSink {
    const arrived: Promise<void>[] = [];
    let loaded: Promise<void> | undefined;
    let isAborted = false;
    const slices: Uint8Array<ArrayBuffer>[] = [];
    const joiner = new SliceJoiner((received) => {
      slices.push(received);
      const taken = this.#inBackground(this.#urgencyOf(header), () => {
        // Steps overtake each other when a transfer becomes urgent, so each takes the oldest slice.
        const slice = slices.shift();
        if (isAborted || slice === undefined) return;
        const { restore, writer } = this.#loadingOf(header);
        restore.write(slice);
        // The writer gets a copy, because the slice is filled again.
        const kept = writer?.write(new Uint8Array(slice));
        joiner.giveBack(slice);
        return kept;
      });
      arrived.push(taken);
    });
    const abort = (): void => {
      isAborted = true;
      if (this.#arrivals.get(header.group)?.header === header) this.#forget(header.group);
    };
    return {
      write: (piece) => {
        joiner.write(piece);
        if (arrived.length > 0) loaded = Promise.all(arrived.splice(0)).then(() => {});
        // A piece that completes no slice waits too. Otherwise the window would limit only the last piece of each slice.
        return loaded;
      },
      finish: async () => {
        try {
          joiner.finish();
          await this.#install(header);
          return null;
        } catch (error) {
          abort();
          throw error;
        }
      },
      abort,
    };
  }

  async #install(header: SnapshotHeader): Promise<void> {
    const { group, leaderTerm, metadata } = header;
    const { restore, writer } = this.#loadingOf(header);
    const arrival = this.#arrivals.get(group) as Arrival;
    const { replica, from } = arrival;
    restore.finish();
    // A writer that has begun to finish must not be abandoned.
    arrival.loading = { restore, writer: null };
    const kept = writer === null ? null : await finished(writer);
    if (leaderTerm === COPY_TERM) replica.offerCopy(restore, metadata);
    else if (!this.#deps.groups.installSnapshot(replica, from, leaderTerm, metadata, restore, kept))
      throw notReady(`the replica of group ${group} was closed during the transfer`);
    arrival.loading = null;
    this.#onReceived();
    if (this.#arrivals.get(group) !== arrival) return;
    if (arrival.backlog.bytes === 0) this.#forget(group);
    else this.#expireLater(arrival);
  }

  /** Throws if the snapshot can no longer be installed. */
  #loadingOf(header: SnapshotHeader): NonNullable<Arrival["loading"]> {
    const arrival = this.#arrivals.get(header.group);
    if (arrival?.header === header && arrival.loading !== null && !arrival.replica.closed)
      return arrival.loading;
    throw notReady(
      `the replica of group ${header.group} was closed or began another snapshot during the transfer`,
    );
  }

  #urgencyOf({ group, metadata }: SnapshotHeader): Urgency {
    const reported = this.#arrivals.get(group)?.urgency ?? "ordinary";
    if (reported !== "ordinary") return reported;
    return this.#deps.isUrgent(metadata.configuration.voters, null) ? "urgent" : "ordinary";
  }

  #arrivingBytes(): number {
    return [...this.arriving().values()].reduce((sum, bytes) => sum + bytes, 0);
  }

  #freeBufferBytes(): number {
    let bytes = this.#deps.groups.memory.bufferBytesMax(this.#arrivingBytes());
    for (const { backlog } of this.#arrivals.values()) bytes -= backlog.bytes;
    return bytes;
  }

  /** An empty buffer stays too, because the leader asks again if the last response is lost. */
  #expireLater(arrival: Arrival): void {
    const { group } = arrival.header;
    arrival.expiry?.cancel();
    arrival.expiry = this.#deps.clock.setTimer(BUFFER_IDLE_MS, () => this.#forget(group));
  }

  #forget(group: GroupId): void {
    const arrival = this.#arrivals.get(group);
    this.#arrivals.delete(group);
    arrival?.expiry?.cancel();
    arrival?.loading?.writer?.abandon();
  }

  #inBackground(urgency: Urgency, work: () => void | Promise<void>): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#deps.background.queueAs(urgency, "snapshot received", () => {
        try {
          resolve(work());
        } catch (error) {
          reject(error);
        }
      });
    });
  }
}

function notReady(message: string): CremaError {
  return new CremaError("CREMA_NOT_READY", message, { retryable: true });
}

/** What the store keeps of a snapshot, once that is durable. */
function finished(writer: CheckpointWriter): Promise<KeptCheckpoint> {
  return new Promise((resolve, reject) => {
    writer.finish((error, kept) => {
      if (kept === null) reject(error);
      else resolve(kept);
    });
  });
}
