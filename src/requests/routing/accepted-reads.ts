/**
 * The forwarded reads that a replica has queued because they take long, at both ends of their links. The replica reports that it has accepted
 * such a read. The requester then sends the time that it has left, and later 0 if its caller gives up. Short reads pay nothing for this.
 * @see src/requests/replica/incremental-queries.ts
 */
import type { Clock } from "../../foundation/ports/clock.ts";
import type { Channel } from "../../network/transport/channel.ts";
import { FRAME_REQUESTS, FRAME_RESPONSES } from "../../network/transport/format/frame-types.ts";
import type { PendingRequest } from "./pending-request.ts";

/** The status byte of a response that announces a later one. */
export const ACCEPTED = 0x42;
/** The kind byte of a frame that has the remaining milliseconds of an earlier request. */
export const TIME_LEFT = 0x0f;
const TIME_LEFT_MS_MAX = 2 ** 31;

interface ServedRead {
  readonly number: number;
  deadlineMs: number | undefined;
}

interface SentRead {
  readonly channel: Channel;
  readonly number: number;
  readonly request: PendingRequest;
}

export class AcceptedReads {
  readonly #clock: Pick<Clock, "nowMs">;
  readonly #served = new WeakMap<Channel, Map<number, ServedRead>>();
  readonly #sent = new Set<SentRead>();

  constructor(clock: Pick<Clock, "nowMs">) {
    this.#clock = clock;
  }

  /** Reports to the requester that `read` is queued here. Its deadline follows the requester's until {@link forget}. */
  accept(channel: Channel, read: ServedRead): void {
    const writer = channel.beginFrame(FRAME_RESPONSES, "ahead");
    if (writer === null) return;
    writer.varint(read.number);
    writer.u8(ACCEPTED);
    channel.endFrame();
    this.#served.set(channel, (this.#served.get(channel) ?? new Map()).set(read.number, read));
  }

  forget(channel: Channel, number: number): void {
    this.#served.get(channel)?.delete(number);
  }

  onTimeLeft(channel: Channel, number: number, leftMs: number): void {
    const read = this.#served.get(channel)?.get(number);
    if (read !== undefined) read.deadlineMs = this.#clock.nowMs() + leftMs;
  }

  /** Handles the report of a replica. `request` is null if it has ended meanwhile. */
  onAccepted(channel: Channel, number: number, request: PendingRequest | null): void {
    if (request === null || request.isAbandoned()) {
      sendTimeLeft(channel, number, 0);
      return;
    }
    request.accepted(channel.remote.node);
    this.#sent.add({ channel, number, request });
    sendTimeLeft(channel, number, request.deadlineMs - this.#clock.nowMs());
  }

  /** Cancels the reads of this process whose callers have given up, or have a reply from another replica. */
  sweep(): void {
    for (const sent of this.#sent) {
      const { channel, number, request } = sent;
      if (request.inFlight > 0 && !request.isAbandoned()) continue;
      this.#sent.delete(sent);
      if (request.inFlight > 0) sendTimeLeft(channel, number, 0);
    }
  }
}

/** A full link drops the message. The replica then keeps the deadline that it has. */
function sendTimeLeft(channel: Channel, number: number, leftMs: number): void {
  const writer = channel.beginFrame(FRAME_REQUESTS, "ahead");
  if (writer === null) return;
  writer.varint(number);
  writer.u8(TIME_LEFT);
  writer.varint(Math.min(TIME_LEFT_MS_MAX, Math.max(0, Math.ceil(leftMs))));
  channel.endFrame();
}
