/**
 * Snapshots between replicas: the leader's machine is read slice by slice while it goes on applying, the follower builds
 * a new state beside its old one and swaps it in when the core accepts it.
 *
 * The snapshot stands at the sender's applied index at the moment it begins; the log behind that index is kept until
 * the transfer ends, so that the follower can go on from there.
 */

import type { Address } from "../../foundation/base/address.ts";
import { CremaError } from "../../foundation/base/errors.ts";
import { type GroupId, groupId, logIndex, type NodeId, nodeId, term } from "../../foundation/base/ids.ts";
import { WireError } from "../../foundation/encoding/wire-error.ts";
import type { Clock } from "../../foundation/ports/clock.ts";
import type { Background } from "../../foundation/scheduler/background.ts";
import type { Bulk } from "../../network/transport/bulk.ts";
import type { BulkSink, BulkSource } from "../../network/transport/bulk-stream.ts";
import type { CheckpointWriter, KeptCheckpoint } from "../log-store/log-store.ts";
import { type Configuration, isMember } from "../raft/configuration.ts";
import type { SnapshotMetadata } from "../raft/messages.ts";
import type { MultiRaft } from "./multi-raft.ts";
import type { RaftGroup } from "./raft-group.ts";
import { SliceCutter, SliceJoiner } from "./slice-stream.ts";
import type { SnapshotSink } from "./state-machine.ts";

/** In place of the term of the leader: the stream is a copy for a halted replica. */
const COPY_TERM = 0;
/** A receiver that had no room for a large snapshot is not asked again for this long, unless a transfer to it ends. Each attempt takes a connection. */
const BUSY_WAIT_MS = 500;
/** Smaller snapshots free their place at the receiver before such a wait would end. */
const LARGE_BYTES = 1024 * 1024;

export interface SnapshotTransferParts {
  readonly clock: Clock;
  readonly groups: MultiRaft;
  readonly bulk: Bulk;
  readonly background: Background;
  /** Where `node` listens; null when it is no peer. */
  readonly addressOf: (node: NodeId) => Address | null;
  /** The replica of `group`, opening the group first when the sender may fill it; null refuses. */
  readonly admit: (group: GroupId, leaderTerm: number) => RaftGroup<unknown> | null;
  /** Whether the copy for `receiver` is urgent: a group with these voters lacks one, or writers wait for it. null: this node receives. */
  readonly isUrgent: (voters: readonly NodeId[], receiver: NodeId | null) => boolean;
  /** Told about transfers that failed, for the log; they are tried again by raft. */
  readonly onFailed: (group: GroupId, node: NodeId, error: unknown) => void;
  /** Told about transfers that wait for their turn: one of the two nodes has as many bulk streams as it takes. */
  readonly onPostponed: (group: GroupId, node: NodeId, error: CremaError) => void;
}

export class SnapshotTransfer {
  readonly #parts: SnapshotTransferParts;
  /** `group/node` of the transfers under way from here. */
  readonly #sending = new Set<string>();
  /** Receivers that have refused a large snapshot for lack of room, and the time from which they may be asked again. */
  readonly #busyUntilMs = new Map<NodeId, number>();
  readonly counters = { started: 0, sent: 0, received: 0, postponed: 0, failed: 0 };

  constructor(parts: SnapshotTransferParts) {
    this.#parts = parts;
    parts.bulk.onIncoming = (header, from) => this.#incoming(header, from.node);
  }

  /** Sends `node` the present state of `group`, unless that is under way. */
  send(group: GroupId, node: NodeId): void {
    const key = `${group}/${node}`;
    const { groups, bulk, clock } = this.#parts;
    const replica = groups.get(group);
    const address = this.#parts.addressOf(node);
    if (replica === undefined || address === null || this.#sending.has(key)) return;
    const isLarge = replica.machine.sizeBytes >= LARGE_BYTES;
    if (!replica.guard.canSnapshot || groups.splits.awaitsChild(group) || (isLarge && this.#isBusy(node))) {
      // Reported as failed, so that Raft asks again.
      groups.snapshotStarted(group, node, replica.raft.snapshotMetadata(replica.raft.applied));
      groups.snapshotFinished(group, node, false, replica.raft.applied);
      return;
    }
    this.#sending.add(key);
    this.counters.started++;
    const metadata = replica.raft.snapshotMetadata(replica.raft.applied);
    const leaderTerm = replica.raft.term;
    const source = replica.machine.beginSnapshot();
    groups.snapshotStarted(group, node, metadata);
    const cutter = new SliceCutter(source);
    let isObsolete = false;
    const pieces: BulkSource = {
      isUrgent: () => this.#parts.isUrgent(replica.raft.configuration.voters, node),
      next: (bytesMax) => {
        // The receiver would discard such a snapshot, which meanwhile takes bandwidth from those that are needed.
        isObsolete = replica.raft.term !== leaderTerm || !isMember(replica.raft.configuration, node);
        if (isObsolete) throw new CremaError("CREMA_ABORTED", "the snapshot is no longer needed");
        return cutter.next(bytesMax);
      },
    };
    bulk
      .send(node, address, encodeHeader(group, leaderTerm, metadata), pieces)
      .then(
        () => {
          this.counters.sent++;
          this.#busyUntilMs.delete(node);
          groups.snapshotFinished(group, node, true, metadata.index);
        },
        (error: unknown) => {
          groups.snapshotFinished(group, node, false, metadata.index);
          if (isLarge && isBusyError(error)) this.#busyUntilMs.set(node, clock.nowMs() + BUSY_WAIT_MS);
          if (!isObsolete) this.#notSent(group, node, error);
        },
      )
      .finally(() => {
        source.close();
        this.#sending.delete(key);
      });
  }

  /** Sends the present state of `group` to the halted replica on `node`, which keeps its log. Any replica may; Raft takes no part. */
  sendCopy(group: GroupId, node: NodeId): void {
    const key = `${group}/${node}/copy`;
    const replica = this.#parts.groups.get(group);
    const address = this.#parts.addressOf(node);
    if (replica === undefined || address === null || this.#sending.has(key)) return;
    if (!replica.guard.canSnapshot || replica.isRestoring || this.#parts.groups.splits.awaitsChild(group))
      return;
    this.#sending.add(key);
    this.counters.started++;
    const header = encodeHeader(group, COPY_TERM, replica.raft.snapshotMetadata(replica.raft.applied));
    const source = replica.machine.beginSnapshot();
    this.#parts.bulk
      .send(node, address, header, new SliceCutter(source))
      .then(
        () => this.counters.sent++,
        (error: unknown) => this.#notSent(group, node, error),
      )
      .finally(() => {
        source.close();
        this.#sending.delete(key);
      });
  }

  #isBusy(node: NodeId): boolean {
    const nowMs = this.#parts.clock.nowMs();
    for (const [each, untilMs] of this.#busyUntilMs) if (untilMs <= nowMs) this.#busyUntilMs.delete(each);
    return this.#busyUntilMs.has(node);
  }

  /** A node that joins is owed more replicas than travel at once, so most of them are postponed first. That is no failure. */
  #notSent(group: GroupId, node: NodeId, error: unknown): void {
    if (isBusyError(error)) {
      this.counters.postponed++;
      this.#parts.onPostponed(group, node, error);
    } else {
      this.counters.failed++;
      this.#parts.onFailed(group, node, error);
    }
  }

  #incoming(header: unknown, from: NodeId): BulkSink | CremaError {
    const { group, leaderTerm, metadata } = decodeHeader(header);
    const isCopy = leaderTerm === COPY_TERM;
    const replica = isCopy ? (this.#parts.groups.get(group) ?? null) : this.#parts.admit(group, leaderTerm);
    const keepsLog = !isCopy && this.#parts.groups.splits.keepsLog(group);
    if (replica === null || keepsLog || (isCopy && (!replica.isHalted || replica.hasCopy))) {
      return new CremaError(
        "CREMA_NOT_READY",
        `group ${group} on this node does not accept a snapshot from ${from}`,
        {
          retryable: true,
        },
      );
    }
    const restore: SnapshotSink = replica.machine.beginRestore();
    const writer = isCopy ? null : this.#parts.groups.keepSnapshot(group);
    let aborted = false;
    const arrived: Promise<void>[] = [];
    let backlog: Promise<void> | undefined;
    const slices: Uint8Array<ArrayBuffer>[] = [];
    const joiner = new SliceJoiner((received) => {
      slices.push(received);
      const taken = this.#inBackground(this.#parts.isUrgent(metadata.configuration.voters, null), () => {
        // Steps overtake each other when a transfer becomes urgent, so each takes the oldest slice.
        const slice = slices.shift();
        if (aborted || slice === undefined) return;
        restore.write(slice);
        // What is kept must not change; the slice is filled again.
        const kept = writer?.write(new Uint8Array(slice));
        joiner.giveBack(slice);
        return kept;
      });
      arrived.push(taken);
    });
    return {
      write: (piece) => {
        joiner.write(piece);
        if (arrived.length > 0) backlog = Promise.all(arrived.splice(0)).then(() => {});
        // A piece that completes no slice waits too. Otherwise the window would limit only the last piece of each slice.
        return backlog;
      },
      finish: async () => {
        joiner.finish();
        restore.finish();
        const kept = writer === null ? null : await finished(writer);
        if (isCopy) replica.offerCopy(restore, metadata);
        else if (!this.#parts.groups.installSnapshot(replica, from, leaderTerm, metadata, restore, kept))
          throw new CremaError(
            "CREMA_NOT_READY",
            `the replica of group ${group} was closed during the transfer`,
            {
              retryable: true,
            },
          );
        this.counters.received++;
        return null;
      },
      abort: () => {
        aborted = true;
        writer?.abandon();
      },
    };
  }

  /** Does `work` as a step in the background. */
  #inBackground(isUrgent: boolean, work: () => void | Promise<void>): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#parts.background[isUrgent ? "queueUrgent" : "queue"]("snapshot received", () => {
        try {
          resolve(work());
        } catch (error) {
          reject(error);
        }
      });
    });
  }
}

function isBusyError(error: unknown): error is CremaError {
  return error instanceof CremaError && error.code === "CREMA_BUSY";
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

type Header = readonly [
  group: number,
  leaderTerm: number,
  index: number,
  term: number,
  configuration: Configuration,
];

function encodeHeader(group: GroupId, leaderTerm: number, at: SnapshotMetadata): Header {
  return [group, leaderTerm, at.index, at.term, at.configuration];
}

/** Throws `WireError` or `InvariantError` when the header is not what `encodeHeader` makes. */
function decodeHeader(header: unknown): { group: GroupId; leaderTerm: number; metadata: SnapshotMetadata } {
  if (!Array.isArray(header) || header.length !== 5)
    throw new WireError("malformed snapshot header: expected 5 fields", 0);
  const [group, leaderTerm, index, at, configuration] = header as [
    number,
    number,
    number,
    number,
    Configuration,
  ];
  const ids = (list: readonly string[]): NodeId[] => list.map((id) => nodeId(id));
  return {
    group: groupId(group),
    leaderTerm: term(leaderTerm),
    metadata: {
      index: logIndex(index),
      term: term(at),
      configuration: {
        voters: ids(configuration.voters),
        votersOutgoing: ids(configuration.votersOutgoing),
        learners: ids(configuration.learners),
        learnersNext: ids(configuration.learnersNext),
        autoLeave: configuration.autoLeave === true,
      },
    },
  };
}
