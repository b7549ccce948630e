/**
 * Sends the entries that are committed during a snapshot transfer to its receiver, which buffers them. The leader can then drop them,
 * and needs its memory only for the former values of the snapshot. Entries that are not accepted simply stay in the leader's log.
 *
 * After the snapshot, each further call makes the receiver replay a part of its buffer, until that is empty.
 * @see backlog-buffer.ts
 */
import { RETRY_MS } from "../../../foundation/base/backoff.ts";
import { CremaError } from "../../../foundation/base/errors.ts";
import { type LogIndex, logIndex, type NodeId, type Term } from "../../../foundation/base/ids.ts";
import { ByteWriter } from "../../../foundation/encoding/byte-writer.ts";
import { STRUCTURED_VALUE_BYTES_MAX } from "../../../foundation/encoding/value-codec.ts";
import * as wire from "../../../foundation/encoding/wire.ts";
import { type Clock, sleep } from "../../../foundation/ports/clock.ts";
import type { Urgency } from "../../../foundation/scheduler/background.ts";
import { defineCall, noResponse } from "../../../network/transport/call.ts";
import type { Rpc } from "../../../network/transport/rpc.ts";
import { encodeRaftMessage } from "../../raft-codec/raft-codec.ts";
import type { RaftGroup } from "../raft-group.ts";
import { type CatchUp, offsetOf } from "./catch-up.ts";

/** The response is null if the receiver has no such snapshot. */
export const BACKLOG = defineCall("raft.backlog", {
  isRepeatable: true,
  isTransfer: true,
  timeoutMs: 5_000,
  request: wire.record({
    group: wire.groupId,
    leaderTerm: wire.natural,
    snapshotIndex: wire.natural,
    /** The urgency with which the snapshot is sent, and should be loaded. */
    urgency: wire.oneOf<Urgency>(["ordinary", "urgent", "pressing"]),
    /** An encoded append request with the entries above `after`, up to `last`. */
    part: wire.nullable(wire.record({ after: wire.natural, last: wire.natural, bytes: wire.bytes })),
  }),
  response: wire.nullable(
    wire.record({ bufferedTo: wire.natural, replayedTo: wire.natural, isFull: wire.boolean }),
  ),
});

export type BacklogRequest = wire.ValueOf<typeof BACKLOG.request>;
export type BacklogPart = NonNullable<BacklogRequest["part"]>;
export type BacklogState = NonNullable<wire.ValueOf<typeof BACKLOG.response>>;

const PART_BYTES = 1024 * 1024;
/** A single entry above this size, and all after it, are left to Raft. It would not fit into a call, beside the other fields. */
const ENTRY_BYTES_MAX = STRUCTURED_VALUE_BYTES_MAX - 64 * 1024;
/** The pause while the receiver is still applying the parts that it has replayed. */
const PAUSE_MS = 20;

export interface BacklogSenderDeps {
  readonly clock: Clock;
  readonly calls: Pick<Rpc, "call">;
  readonly replica: RaftGroup<unknown>;
  readonly node: NodeId;
  readonly catchUp: CatchUp;
  readonly urgency: () => Urgency;
  /** A shorter backlog, or the urgency of a shorter snapshot, is not worth a call. */
  readonly bytesMin: number;
}

export class BacklogSender {
  readonly #deps: BacklogSenderDeps;
  readonly #leaderTerm: Term;
  readonly #snapshotIndex: LogIndex;
  /** The ends of the parts that the receiver has buffered and not replayed, oldest first. */
  readonly #buffered: { readonly index: number; readonly offset: number }[] = [];
  #isReceiverFull = false;
  #sentUrgency: Urgency = "ordinary";
  /** The call that is in flight during the snapshot. */
  #call: Promise<unknown> | null = null;

  constructor(deps: BacklogSenderDeps) {
    this.#deps = deps;
    this.#leaderTerm = deps.replica.raft.term;
    this.#snapshotIndex = deps.catchUp.position;
  }

  /** Sends what is due, unless a call is in flight. It is called with each piece of the snapshot. */
  pump(): void {
    const { catchUp, clock, replica, urgency, bytesMin } = this.#deps;
    // The catch-up of a deposed leader ends only with its next turn.
    if (!replica.isLeader) return;
    if (this.#call !== null || catchUp.phase !== "snapshot" || catchUp.signal.aborted) return;
    const part = this.#nextPart();
    if (part === null && (catchUp.sentBytes <= bytesMin || urgency() === this.#sentUrgency)) return;
    this.#call = this.#send(part).then(async (state) => {
      if (state == null) await sleep(clock, RETRY_MS.link);
      this.#call = null;
      this.pump();
    });
  }

  /** Resolves when the receiver, which has installed the snapshot, has replayed its buffer. Rejects if it has lost that. */
  async replay(): Promise<void> {
    const { catchUp, clock } = this.#deps;
    await this.#call;
    for (let left = this.#buffered.length; left > 0; left = this.#buffered.length) {
      catchUp.signal.throwIfAborted();
      const state = await this.#send(null);
      if (state === null)
        throw new CremaError("CREMA_NOT_READY", "the receiver has lost its buffered entries");
      if (this.#buffered.length === left) await sleep(clock, state === undefined ? RETRY_MS.link : PAUSE_MS);
    }
  }

  #nextPart(): BacklogPart | null {
    const { replica, node, catchUp, bytesMin } = this.#deps;
    const { raft } = replica;
    const after = catchUp.position;
    const bytesUpTo = (index: number): number => raft.bytesThrough(index) - raft.bytesThrough(after);
    if (this.#isReceiverFull || bytesUpTo(raft.commit) <= bytesMin || bytesUpTo(after + 1) > ENTRY_BYTES_MAX)
      return null;
    const entries = raft.committedAfter(after, PART_BYTES);
    const last = logIndex(after + entries.length);
    const writer = new ByteWriter(bytesUpTo(last) + 64);
    encodeRaftMessage(writer, {
      type: "append-request",
      from: raft.self,
      to: node,
      term: this.#leaderTerm,
      session: 0,
      previousIndex: after,
      previousTerm: raft.termAt(after) as Term,
      entries,
      commit: last,
    });
    return { after, last, bytes: writer.view() };
  }

  /** Makes one call, and records its response. Resolves with undefined if there is none. */
  async #send(part: BacklogPart | null): Promise<BacklogState | null | undefined> {
    const { calls, replica, node, catchUp } = this.#deps;
    const urgency = this.#deps.urgency();
    const snapshot = { group: replica.id, leaderTerm: this.#leaderTerm, snapshotIndex: this.#snapshotIndex };
    const state = await calls.call(node, BACKLOG, { ...snapshot, urgency, part }).catch(noResponse);
    if (state == null || catchUp.signal.aborted) return state;
    this.#sentUrgency = urgency;
    this.#isReceiverFull = state.isFull;
    if (state.bufferedTo > catchUp.position) {
      catchUp.position = logIndex(state.bufferedTo);
      this.#buffered.push({ index: state.bufferedTo, offset: offsetOf(replica.raft, state.bufferedTo) });
    }
    for (
      let [first] = this.#buffered;
      first !== undefined && first.index <= state.replayedTo;
      [first] = this.#buffered
    ) {
      catchUp.replayedTo(first.offset);
      this.#buffered.shift();
    }
    return state;
  }
}
