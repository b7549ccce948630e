/**
 * Frames over one connection, handshaken or not: cutting what comes in, gathering what goes out into one write per
 * turn, and the bound on what may wait. What the frames mean is not known here.
 */

import { assert, brokenInvariant } from "../../foundation/base/assert.ts";
import { release } from "../../foundation/base/buffers/buffer-pool.ts";
import type { ClusterVersion } from "../../foundation/base/cluster-version.ts";
import { FRAME_BYTES_MAX } from "../../foundation/base/limits.ts";
import type { ByteReader } from "../../foundation/encoding/byte-reader.ts";
import { ByteWriter } from "../../foundation/encoding/byte-writer.ts";
import { WireError } from "../../foundation/encoding/wire-error.ts";
import type { Clock, Timer } from "../../foundation/ports/clock.ts";
import {
  type TransitBudget,
  type TransitClaim,
  UNCLAIMED_BYTES_MAX,
} from "../../foundation/scheduler/transit-budget.ts";
import type { FlushQueue } from "./flush-queue.ts";
import { beginFrame, endFrame, type FrameHandler, FrameReader } from "./format/frame.ts";
import {
  FRAME_CALL,
  FRAME_PING,
  FRAME_PONG,
  FRAME_RAFT,
  FRAME_REQUESTS,
  FRAME_WATCH,
} from "./format/frame-types.ts";
import type { Proof } from "./format/handshake-codec.ts";
import type { LinkCounters } from "./link-counters.ts";
import type { LinkOptions } from "./link-options.ts";
import type { Connection } from "./network.ts";

/** First allocation of the outgoing writer, and the size below which copying beats handing a buffer over. */
const WRITER_BYTES = 4 * 1024;
/** A buffer of more is not kept for the next frames; one of less is while they are large, too: a node may have a thousand links. */
const REUSED_BYTES_MAX = 128 * 1024;
/** One up to this size is kept for so many small writes in a row: under load the next larger one comes soon. */
const KEPT_BYTES_MAX = 32 * 1024;
const SMALL_WRITES_MAX = 32;
/** The network gets no more frames while it has so much before it: what goes ahead of them would come too late. */
const NETWORK_BYTES_MAX = 256 * 1024;
/** An owner waits for a drain only behind at least this many bytes, or after a refusal. Other drains are not reported. */
const AWAITED_BYTES_MIN = 64 * 1024;
/** How long an orderly close may take before it is cut short. */
const LINGER_MS = 5_000;
/**
 * A ping waits behind whatever the network holds already, so the receiver of a long transfer sends receipts unasked: at this interval, while
 * one frame takes longer than that, or while this many bytes arrive and nothing is sent back.
 */
const RECEIPT = Object.freeze({ everyMs: 250, bytesMin: 16 * 1024 });
/** A receipt is a pong with a count of bytes and a flag for a slow frame. */
export const RECEIPT_BYTES = 5;

/**
 * How a frame travels. `usual`: in order, and not at all while much waits, if it is of a type that can be repeated. `light`: it is short, and is
 * taken for longer. `ahead`: likewise, and nothing in it depends on what was written before, so it overtakes what waits here.
 */
export type FrameManner = "usual" | "light" | "ahead";

/** What all connections of one node share. */
export interface LinkContext {
  readonly clock: Clock;
  readonly options: LinkOptions;
  readonly counters: LinkCounters;
  readonly flushes: FlushQueue;
  readonly version: ClusterVersion;
  /** The release of this program, for people. */
  readonly release: string;
  /** As what peers are dialled. */
  readonly purpose: "link" | "client";
  /** Sent in every hello. Default: none. */
  readonly proof?: Proof | undefined;
}

/** One connection as frames. Its owner sets the callbacks right after construction. */
export class FrameStream {
  readonly #context: LinkContext;
  readonly #connection: Connection;
  readonly #reader: FrameReader;
  readonly #writer = new ByteWriter(WRITER_BYTES, "borrowing");
  /** Written before what {@link #writer} has, and not given to the network. */
  readonly #held = new HeldFrames();
  /** The bytes that the connection has been given so far. */
  #givenBytes = 0;
  /** Groups of pieces that the connection may still read, oldest first, each with the value of {@link #givenBytes} behind it. */
  readonly #inFlight: { readonly pieces: readonly Uint8Array[]; readonly end: number }[] = [];
  /** Something was left here by the last flush. */
  #isBehind = false;
  /** Frames that leave before all others; null: there never were any. */
  #ahead: ByteWriter | null = null;
  /** Who has the frame that is being written. */
  #pen: ByteWriter = this.#writer;
  #frameStart = -1;
  /** In a row. */
  #smallWrites = 0;
  #queued = false;
  /** False once the connection is ending or closed. Only this class sets it. */
  isOpen = true;
  #isClosed = false;
  #closeReported = false;
  #linger: Timer | null = null;
  /** The claims for the frame that is arriving and for the frames that wait to leave. Only connections of clients have them. */
  #claims: { readonly incoming: TransitClaim; readonly outgoing: TransitClaim } | null = null;
  #isPaused = false;
  /** Whether the owner may be waiting for {@link onDrain}. */
  #isDrainAwaited = false;
  #lastHeardMs: number;
  #lastSentMs: number;
  #isTrusted = false;
  /** When the first bytes of the incomplete incoming frame arrived. */
  #frameBeganMs = 0;
  #receiptSentMs = 0;
  /** The bytes that have arrived since this end last sent anything. */
  #unconfirmedBytes = 0;
  /** The bytes that the other end has confirmed by receipts. */
  #confirmedBytes = 0;
  /** When a frame that is slow to cross the network last advanced, in either direction. */
  movedAtMs = Number.NEGATIVE_INFINITY;
  /** Nothing waits any more, after much has waited or a frame was refused. */
  onDrain: () => void = () => {};
  /** Called once, never from within a call to this object. */
  onClose: (error: Error | null) => void = () => {};

  constructor(context: LinkContext, connection: Connection, frameBytesMax: number) {
    this.#context = context;
    this.#connection = connection;
    this.#lastHeardMs = context.clock.nowMs();
    this.#lastSentMs = this.#lastHeardMs;
    this.#reader = new FrameReader(() => {}, frameBytesMax);
    connection.onData = this.#receive;
    connection.onDrain = () => this.#onConnectionDrain();
    connection.onClose = (error) => this.#closed(error);
  }

  /** `body` is a view that is valid during the call only. A `WireError` thrown from the handler closes the connection. */
  set onFrame(handler: FrameHandler) {
    this.#reader.onFrame = handler;
  }

  get remoteHost(): string {
    return this.#connection.remote.host;
  }

  /** Bytes that are written here and not yet handed to the network. */
  get bufferedBytes(): number {
    return this.#connection.bufferedBytes + this.#held.bytes + this.#writer.length;
  }

  /** What is written now has to wait, unless it goes ahead. */
  get isHeldUp(): boolean {
    return this.#held.bytes > 0 || this.#connection.bufferedBytes >= NETWORK_BYTES_MAX;
  }

  get nowMs(): number {
    return this.#context.clock.nowMs();
  }

  get wallMs(): number {
    return this.#context.clock.wallMs();
  }

  /** When bytes last came, in monotonic milliseconds. */
  get lastHeardMs(): number {
    // The other end is not silent while this one does not read.
    return this.#isPaused ? this.nowMs : this.#lastHeardMs;
  }

  /** When a frame last left. */
  get lastSentMs(): number {
    return this.#lastSentMs;
  }

  /** Forgives silence up to now: it was ours, not the peer's. */
  forgiveSilence(): void {
    this.#lastHeardMs = this.#context.clock.nowMs();
  }

  /** Makes large frames in both directions wait for their turn in `transit`. `onTooSlow` must close the connection. */
  limitBy(transit: TransitBudget, onTooSlow: () => void): void {
    this.#reader.upfrontBytesMax = UNCLAIMED_BYTES_MAX;
    this.#claims = {
      incoming: transit.claim({ onGranted: () => this.#claimIncoming(false), onTooSlow }),
      outgoing: transit.claim({ onGranted: () => this.#offerOutgoing(), onTooSlow }),
    };
  }

  /** Returns whether a frame of `bytes` may be written now. If not, {@link onDrain} is called when it may. */
  admits(bytes: number): boolean {
    return !this.isOpen || (this.#claims?.outgoing.set(this.bufferedBytes + bytes, true) ?? true);
  }

  /** Lets the owner write what has waited, and then gives up the part of the claim that it has not used. */
  #offerOutgoing(): void {
    this.onDrain();
    const claim = this.#claims?.outgoing;
    if (claim !== undefined && claim.wantedBytes === claim.grantedBytes)
      claim.set(Math.min(claim.grantedBytes, this.bufferedBytes), true);
  }

  #onConnectionDrain(): void {
    if (this.#inFlight.length > 0) this.#releaseSent();
    if (this.#isBehind) {
      this.flush();
      // The connection reports no further drain if the remainder was small and has left at once.
      if (!this.isOpen || this.bufferedBytes > 0) return;
    }
    if (this.#isDrainAwaited || this.#claims !== null) this.#drained();
  }

  #drained(): void {
    this.#isDrainAwaited = this.bufferedBytes >= AWAITED_BYTES_MIN;
    const claim = this.#claims?.outgoing;
    if (claim !== undefined && claim.grantedBytes > 0 && this.bufferedBytes === 0) claim.release();
    this.onDrain();
  }

  #claimIncoming(isNewFrame: boolean): void {
    if (this.#claims === null || !this.isOpen) return;
    const bytes = this.#reader.announcedBytes;
    const isPaused = !this.#claims.incoming.set(bytes, true, isNewFrame ? bytes : 0);
    if (isPaused === this.#isPaused) return;
    this.#isPaused = isPaused;
    this.forgiveSilence();
    this.#connection.setReading?.(!isPaused);
  }

  /** From now on frames may have their full size. */
  trust(): void {
    this.#reader.limit(FRAME_BYTES_MAX);
    this.#isTrusted = true;
  }

  /** Records a receipt from the other end. It cannot confirm more than it was sent. */
  onReceipt(receipt: ByteReader): void {
    const bytes = Math.min(receipt.u32(), this.#givenBytes - this.#confirmedBytes);
    this.#confirmedBytes += bytes;
    if (this.#claims !== null) this.#claims.outgoing.transferredBytes += bytes;
    if (receipt.bool()) this.movedAtMs = this.#lastHeardMs;
  }

  /**
   * A pen for the body of a frame of `type`, to be followed by {@link FrameStream.endFrame} in the same turn. Null when
   * the frame cannot be sent: the connection is closed, or too much waits (counted as dropped or refused by its type).
   */
  beginFrame(type: number, manner: FrameManner = "usual"): ByteWriter | null {
    if (!this.isOpen) return null;
    if (this.#frameStart >= 0) throw brokenInvariant("one frame is written at a time", { type });
    const writtenBytes = this.#writer.length;
    const waitingBytes = this.#connection.bufferedBytes + this.#held.bytes + writtenBytes;
    if (
      waitingBytes >= this.#context.options.outgoingBytesMax &&
      waitingBytes >= this.#admitBelowBytes(type, manner)
    ) {
      this.#isDrainAwaited = true;
      if (type === FRAME_RAFT || type === FRAME_WATCH) this.#context.counters.framesDropped++;
      else this.#context.counters.framesRefused++;
      return null;
    }
    if (writtenBytes >= NETWORK_BYTES_MAX) this.#hold();
    const overtakes = manner === "ahead" || type === FRAME_PING || type === FRAME_PONG;
    this.#pen = overtakes && this.isHeldUp ? this.#aheadWriter() : this.#writer;
    this.#frameStart = beginFrame(this.#pen, type);
    return this.#pen;
  }

  /** The frame is complete; it leaves at the end of this turn. */
  endFrame(): void {
    const start = this.#frameStart;
    if (start < 0) throw brokenInvariant("a frame was begun");
    this.#frameStart = -1;
    endFrame(this.#pen, start);
    this.#context.counters.framesSent++;
    if (this.#queued) return;
    this.#queued = true;
    this.#context.flushes.add(this);
  }

  /** Takes back the frame that was begun. */
  cancelFrame(): void {
    assert(this.#frameStart >= 0, "a frame was begun");
    this.#pen.reset(this.#frameStart);
    this.#frameStart = -1;
  }

  /**
   * Hands what was written in this turn to the connection, in one write; large entries as they are, between what else was written. While the
   * network is behind, what is in order waits here.
   */
  flush(): void {
    this.#queued = false;
    if (this.#isClosed) return;
    if (this.#frameStart >= 0) throw brokenInvariant("no frame is flushed half written");
    if (this.#ahead !== null && this.#ahead.length > 0) {
      this.#count(this.#ahead.length);
      this.#connection.write(this.#ahead.copy());
      this.#ahead.reset();
    }
    const writtenBytes = this.#writer.length;
    let networkBytes = this.#connection.bufferedBytes;
    this.#isDrainAwaited ||= networkBytes + this.#held.bytes + writtenBytes >= AWAITED_BYTES_MIN;
    if (this.#held.bytes > 0) {
      this.#release(NETWORK_BYTES_MAX);
      networkBytes = this.#connection.bufferedBytes;
    }
    this.#isBehind = this.#held.bytes > 0 || (writtenBytes > 0 && networkBytes >= NETWORK_BYTES_MAX);
    if (writtenBytes > 0 && !this.#isBehind) this.#sendWritten(writtenBytes, networkBytes === 0);
  }

  /** Sends the `bytes` that are left. An idle connection usually takes them at once, and so needs no copy. */
  #sendWritten(bytes: number, isIdle: boolean): void {
    this.#count(bytes);
    if (bytes <= WRITER_BYTES) {
      const isFree = this.#connection.write(isIdle ? this.#writer.view() : this.#writer.copy()) || !isIdle;
      const keptBytesMax = ++this.#smallWrites < SMALL_WRITES_MAX ? KEPT_BYTES_MAX : WRITER_BYTES;
      this.#startOver(isFree && this.#writer.roomBytes <= keptBytesMax);
    } else if (this.#writer.isBorrowing) {
      this.#writePieces(this.#writer.takePieces());
    } else {
      this.#smallWrites = 0;
      const isFree = this.#connection.write(this.#writer.view());
      this.#startOver(isFree && bytes <= REUSED_BYTES_MAX);
    }
  }

  /** What was written has left: the next frames are written into the same bytes, or into new ones. */
  #startOver(inPlace: boolean): void {
    if (inPlace) this.#writer.reset();
    else this.#writer.take();
  }

  #hold(): void {
    this.#held.add(this.#writer.takePieces());
  }

  /** Hands over what is held as long as the network has less than `bytesMax` before it. */
  #release(bytesMax: number): void {
    while (this.#held.bytes > 0 && this.#connection.bufferedBytes < bytesMax) {
      const before = this.#held.bytes;
      const pieces = this.#held.take();
      this.#count(before - this.#held.bytes);
      this.#writePieces(pieces);
    }
  }

  /** Gives the connection pieces that have been counted. The borrowed ones among them are released when they have left. */
  #writePieces(pieces: readonly Uint8Array[]): void {
    const connection = this.#connection;
    if (connection.writeAll === undefined) for (const piece of pieces) connection.write(piece);
    else connection.writeAll(pieces);
    this.#inFlight.push({ pieces, end: this.#givenBytes });
    this.#releaseSent();
  }

  #releaseSent(): void {
    const sentBytes = this.#givenBytes - this.#connection.bufferedBytes;
    for (
      let [oldest] = this.#inFlight;
      oldest !== undefined && oldest.end <= sentBytes;
      [oldest] = this.#inFlight
    ) {
      this.#inFlight.shift();
      for (const piece of oldest.pieces) release(piece);
    }
  }

  #count(bytes: number): void {
    this.#givenBytes += bytes;
    this.#unconfirmedBytes = 0;
    this.#context.counters.writes++;
    this.#context.counters.bytesSent += bytes;
    // An earlier time only causes an earlier ping.
    const { clock } = this.#context;
    this.#lastSentMs = clock.latestMs ?? clock.nowMs();
  }

  #aheadWriter(): ByteWriter {
    this.#ahead ??= new ByteWriter();
    return this.#ahead;
  }

  /** Sends what is written, then closes. Nothing more is delivered. Idempotent. */
  end(): void {
    if (!this.isOpen) return;
    this.flush();
    this.#release(Number.POSITIVE_INFINITY);
    if (this.#writer.length > 0) this.#sendWritten(this.#writer.length, false);
    this.isOpen = false;
    this.#reader.stop();
    this.#connection.end();
    this.#linger = this.#context.clock.setTimer(LINGER_MS, () => this.#connection.destroy());
  }

  /** Closes at once; `onClose` will report `error`. Idempotent. */
  destroy(error: Error | null): void {
    if (this.#isClosed) return;
    this.isOpen = false;
    this.#isClosed = true;
    this.#reader.stop();
    this.#connection.onClose = () => this.#report(error);
    this.#connection.destroy();
  }

  /** Raft's entries, requests, calls and change streams stop at the limit; answers, pings, what is light and the rest at twice the limit. */
  #admitBelowBytes(type: number, manner: FrameManner): number {
    const limit = this.#context.options.outgoingBytesMax;
    const sheds =
      type === FRAME_RAFT || type === FRAME_REQUESTS || type === FRAME_CALL || type === FRAME_WATCH;
    return sheds && manner === "usual" ? limit : limit * 2;
  }

  readonly #receive = (bytes: Uint8Array): void => {
    if (!this.isOpen) return;
    this.#lastHeardMs = this.#context.clock.nowMs();
    this.#context.counters.bytesReceived += bytes.length;
    const framesBefore = this.#reader.frameCount;
    try {
      if (this.#claims !== null) this.#claims.incoming.transferredBytes += bytes.length;
      const wasInFrame = this.#reader.announcedBytes > 0;
      this.#reader.push(bytes);
      const hasEndedFrame = this.#reader.frameCount !== framesBefore;
      if (hasEndedFrame || !wasInFrame) this.#frameBeganMs = this.#lastHeardMs;
      this.#confirm(bytes.length);
      if (this.#claims !== null) this.#claimIncoming(hasEndedFrame);
    } catch (error) {
      if (!(error instanceof WireError)) throw error;
      this.#context.counters.malformed++;
      this.destroy(error);
    } finally {
      this.#context.counters.framesReceived += this.#reader.frameCount - framesBefore;
    }
  };

  /** Counts `bytes` that have just arrived, and sends a receipt if one is due. */
  #confirm(bytes: number): void {
    const dueMs = this.#lastHeardMs - RECEIPT.everyMs;
    const isSlowFrame = this.#frameBeganMs <= dueMs;
    if (isSlowFrame) this.movedAtMs = this.#lastHeardMs;
    this.#unconfirmedBytes += bytes;
    const isUnanswered = this.#unconfirmedBytes >= RECEIPT.bytesMin && this.#lastSentMs <= dueMs;
    if (!(isSlowFrame || isUnanswered) || this.#receiptSentMs > dueMs || !this.#isTrusted) return;
    const writer = this.beginFrame(FRAME_PONG);
    if (writer === null) return;
    writer.u32(Math.min(this.#unconfirmedBytes, FRAME_BYTES_MAX));
    writer.bool(isSlowFrame);
    this.endFrame();
    this.#receiptSentMs = this.#lastHeardMs;
  }

  #closed(error: Error | null): void {
    this.isOpen = false;
    this.#isClosed = true;
    this.#reader.stop();
    this.#report(error);
  }

  #report(error: Error | null): void {
    if (this.#closeReported) return;
    this.#closeReported = true;
    this.#linger?.cancel();
    this.#claims?.incoming.release();
    this.#claims?.outgoing.release();
    this.onClose(error);
  }
}

/**
 * Whole frames that were written and wait for the network, in order. They leave in groups, so that there is a place between them for what may go
 * ahead: what the network has been given cannot be overtaken any more.
 */
class HeldFrames {
  /** Each the bytes of some whole frames. Oldest first, from `#head` on. */
  #groups: (readonly Uint8Array[])[] = [];
  #head = 0;
  /** The size of all groups, none of which is empty. */
  bytes = 0;

  add(group: readonly Uint8Array[]): void {
    this.#groups.push(group);
    this.bytes += lengthOf(group);
  }

  /** Takes out the oldest group. Only if there is one. */
  take(): readonly Uint8Array[] {
    const group = this.#groups[this.#head++] ?? [];
    this.bytes -= lengthOf(group);
    if (this.#head === this.#groups.length) this.clear();
    return group;
  }

  clear(): void {
    this.#groups = [];
    this.#head = 0;
    this.bytes = 0;
  }
}

function lengthOf(group: readonly Uint8Array[]): number {
  let bytes = 0;
  for (const piece of group) bytes += piece.length;
  return bytes;
}
