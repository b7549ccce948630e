/**
 * Snapshots between replicas: the leader's machine is read slice by slice while it goes on applying.
 *
 * The snapshot stands at the sender's applied index at the moment it begins. Every later entry is sent beside it or kept in the log,
 * so that the follower can go on from there. @see snapshot-receiver.ts, catch-up/catch-up.ts
 */

import type { Address } from "../../foundation/base/address.ts";
import { CremaError } from "../../foundation/base/errors.ts";
import type { GroupId, NodeId } from "../../foundation/base/ids.ts";
import type { Urgency } from "../../foundation/scheduler/background.ts";
import type { Bulk } from "../../network/transport/bulk.ts";
import type { BulkSource } from "../../network/transport/bulk-stream.ts";
import type { Rpc } from "../../network/transport/rpc.ts";
import { BACKLOG, BacklogSender } from "./catch-up/backlog-sender.ts";
import type { CatchUp } from "./catch-up/catch-up.ts";
import type { RaftGroup } from "./raft-group.ts";
import { SliceCutter } from "./slice-stream.ts";
import { COPY_TERM, decodeHeader, encodeHeader } from "./snapshot-header.ts";
import { SnapshotReceiver, type SnapshotReceiverDeps } from "./snapshot-receiver.ts";
import type { SnapshotSource } from "./state-machine.ts";

/** A receiver that had no room for a large snapshot is not asked again for this long, unless a transfer to it ends. Each attempt takes a connection. */
const BUSY_WAIT_MS = 500;
/** Smaller snapshots free their place at the receiver before such a wait would end. */
const LARGE_BYTES = 1024 * 1024;

export interface SnapshotTransferParts extends SnapshotReceiverDeps {
  readonly bulk: Bulk;
  readonly calls: Pick<Rpc, "call" | "handle">;
  /** Where `node` listens; null when it is no peer. */
  readonly addressOf: (node: NodeId) => Address | null;
  /** Told about transfers that failed, for the log; they are tried again by raft. */
  readonly onFailed: (group: GroupId, node: NodeId, error: unknown) => void;
  /** Told about transfers that wait for their turn: one of the two nodes has as many bulk streams as it takes. */
  readonly onPostponed: (group: GroupId, node: NodeId, error: CremaError) => void;
}

export class SnapshotTransfer {
  readonly #parts: SnapshotTransferParts;
  readonly #receiver: SnapshotReceiver;
  /** `group/node` of the copies for halted replicas that are under way from here. */
  readonly #sending = new Set<string>();
  /** Receivers that have refused a large snapshot for lack of room, and the time from which they may be asked again. */
  readonly #busyUntilMs = new Map<NodeId, number>();
  readonly counters = { started: 0, sent: 0, received: 0, postponed: 0, failed: 0 };

  constructor(parts: SnapshotTransferParts) {
    this.#parts = parts;
    this.#receiver = new SnapshotReceiver(parts, () => this.counters.received++);
    parts.bulk.onIncoming = (header, from) => this.#receiver.open(decodeHeader(header), from.node);
    parts.calls.handle(BACKLOG, (request) => this.#receiver.onBacklog(request));
  }

  /** @see SnapshotReceiver.arriving */
  arriving(): ReadonlyMap<GroupId, number> {
    return this.#receiver.arriving();
  }

  close(): void {
    this.#receiver.close();
  }

  /** Sends `node` the present state of `group`, unless that is under way. */
  send(group: GroupId, node: NodeId): void {
    const { groups } = this.#parts;
    const replica = groups.get(group);
    const address = this.#parts.addressOf(node);
    if (replica === undefined || address === null) return;
    const { raft, lagging } = replica;
    // Raft asks again during a transfer if it has begun anew with the member, as when that has discarded its old state.
    raft.snapshotStarted(node, raft.snapshotMetadata(raft.applied));
    if ((lagging.catchUps.get(node)?.phase ?? "log") !== "log") return;
    const isLarge = replica.machine.sizeBytes >= LARGE_BYTES;
    const mustWait = lagging.isBackingOff(node) || (isLarge && this.#isBusy(node));
    if (!replica.guard.canSnapshot || groups.splits.awaitsChild(group) || mustWait) {
      // Reported as failed, so that Raft asks again.
      replica.snapshotFinished(node, false);
      return;
    }
    this.counters.started++;
    const source = replica.machine.beginSnapshot();
    const catchUp = lagging.begin(node, raft.applied, source);
    this.#transfer(replica, { node, address }, source, catchUp).then(
      () => {
        if (!catchUp.signal.aborted) replica.snapshotFinished(node, true);
      },
      (error: unknown) => {
        if (catchUp.signal.aborted) return;
        replica.snapshotFinished(node, false);
        if (isLarge && isBusyError(error))
          this.#busyUntilMs.set(node, this.#parts.clock.nowMs() + BUSY_WAIT_MS);
        this.#notSent(group, node, error);
      },
    );
  }

  /** Resolves when the receiver has the snapshot, and the entries that were sent beside it, in its log. */
  async #transfer(
    replica: RaftGroup<unknown>,
    { node, address }: { readonly node: NodeId; readonly address: Address },
    source: SnapshotSource,
    catchUp: CatchUp,
  ): Promise<void> {
    const { clock, calls, bulk, groups, isUrgent } = this.#parts;
    const { raft } = replica;
    const urgency = (): Urgency => {
      if (catchUp.isPressing) return "pressing";
      return isUrgent(raft.configuration.voters, node) ? "urgent" : "ordinary";
    };
    const bytesMin = groups.options.logBytesMin;
    const backlog = new BacklogSender({ clock, calls, replica, node, catchUp, urgency, bytesMin });
    const header = encodeHeader({
      group: replica.id,
      leaderTerm: raft.term,
      metadata: raft.snapshotMetadata(catchUp.position),
      sizeBytes: catchUp.snapshotBytes,
    });
    const cutter = new SliceCutter(source);
    const pieces: BulkSource = {
      urgency,
      next: (bytesMax) => {
        backlog.pump();
        const piece = cutter.next(bytesMax);
        catchUp.sentBytes += piece?.length ?? 0;
        return piece;
      },
    };
    try {
      await bulk.send(node, address, header, pieces, { signal: catchUp.signal });
    } finally {
      source.close();
    }
    this.counters.sent++;
    this.#busyUntilMs.delete(node);
    catchUp.phase = "buffer";
    await backlog.replay();
  }

  /** Sends the present state of `group` to the halted replica on `node`, which keeps its log. Any replica may; Raft takes no part. */
  sendCopy(group: GroupId, node: NodeId): void {
    const key = `${group}/${node}`;
    const replica = this.#parts.groups.get(group);
    const address = this.#parts.addressOf(node);
    if (replica === undefined || address === null || this.#sending.has(key)) return;
    if (!replica.guard.canSnapshot || replica.isRestoring || this.#parts.groups.splits.awaitsChild(group))
      return;
    this.#sending.add(key);
    this.counters.started++;
    const metadata = replica.raft.snapshotMetadata(replica.raft.applied);
    const header = encodeHeader({ group, leaderTerm: COPY_TERM, metadata, sizeBytes: null });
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
}

function isBusyError(error: unknown): error is CremaError {
  return error instanceof CremaError && error.code === "CREMA_BUSY";
}
