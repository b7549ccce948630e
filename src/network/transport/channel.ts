/**
 * A handshaken connection: frames between two nodes that know each other. Pings, pongs and the goodbye are dealt with
 * here; every other frame goes to the owner.
 */

import { CremaError } from "../../foundation/base/errors.ts";
import { ByteReader } from "../../foundation/encoding/byte-reader.ts";
import type { ByteWriter } from "../../foundation/encoding/byte-writer.ts";
import type { TransitBudget } from "../../foundation/scheduler/transit-budget.ts";
import { FRAME_GOODBYE, FRAME_PING, FRAME_PONG } from "./format/frame-types.ts";
import type { Identity, Purpose } from "./format/handshake-codec.ts";
import { type FrameManner, type FrameStream, RECEIPT_BYTES } from "./frame-stream.ts";
import type { Login } from "./logins.ts";

/** A ping between members carries the time at which it was sent. */
const PING_TIME_BYTES = 8;
/** The size of a pong's body: the time of the ping, and the wall clock of the pong's sender. */
const PONG_TIMES_BYTES = 16;

/** What the handshake agreed on. */
export interface ChannelTerms {
  readonly purpose: Purpose;
  /** The other end dialled. */
  readonly incoming: boolean;
  /** The version of the link protocol that both ends speak. */
  readonly protocol: number;
  /** Who this node was when it shook hands. */
  readonly local: Identity;
  readonly remote: Identity;
  /** What the other end runs, for people; empty when it does not say. */
  readonly release: string;
  /** Set if the other end has only the rights of a user. */
  readonly login?: Login;
}

/** One handshaken connection. Its owner sets the callbacks right after it gets the channel. */
export class Channel {
  readonly terms: ChannelTerms;
  readonly remote: Identity;
  readonly #frames: FrameStream;
  #farewell = false;
  #isGivenUp = false;
  /** `body` is a view that is valid during the call only. A `WireError` thrown from here closes the channel. */
  onFrame: (type: number, body: Uint8Array) => void = () => {};
  /** @see FrameStream.onDrain */
  onDrain: () => void = () => {};
  /** A ping of this end has returned. `peerWallMs` is null if the other end does not report its clock. */
  onRoundTrip: (roundTripMs: number, peerWallMs: number) => void = () => {};
  /** Called once. Null: this end or the other said goodbye. An error: the other end may be dead. */
  onClose: (error: Error | null) => void = () => {};

  /** For the registry that counts channels; called right before `onClose`. */
  onRelease: () => void = () => {};

  constructor(frames: FrameStream, terms: ChannelTerms) {
    this.#frames = frames;
    this.terms = terms;
    this.remote = terms.remote;
    frames.trust();
    frames.onFrame = this.#receive;
    frames.onDrain = () => this.onDrain();
    frames.onClose = (error) => this.#closed(error);
  }

  /** Where the connection comes from, which a client does not tell. */
  get remoteHost(): string {
    return this.#frames.remoteHost;
  }

  get isOpen(): boolean {
    return this.#frames.isOpen;
  }

  /** Why a closed channel has ended: either end said goodbye, this end gave it up, or the connection broke. */
  get ending(): "goodbye" | "given-up" | "broken" {
    return this.#farewell ? "goodbye" : this.#isGivenUp ? "given-up" : "broken";
  }

  /** The remote end is this very process. */
  get isSelf(): boolean {
    const { local, remote } = this.terms;
    return local.node === remote.node && local.boot === remote.boot;
  }

  /** Bytes written and not yet handed to the network. */
  get bufferedBytes(): number {
    return this.#frames.bufferedBytes;
  }

  /** What is written now has to wait, unless it goes ahead. */
  get isHeldUp(): boolean {
    return this.#frames.isHeldUp;
  }

  /** @see FrameStream.limitBy */
  limitBy(transit: TransitBudget, onTooSlow: () => void): void {
    this.#frames.limitBy(transit, onTooSlow);
  }

  /** @see FrameStream.admits */
  admits(bytes: number): boolean {
    return this.#frames.admits(bytes);
  }

  /** A pen for a frame's body; null when the frame cannot be sent. @see FrameStream.beginFrame */
  beginFrame(type: number, manner: FrameManner = "usual"): ByteWriter | null {
    return this.#frames.beginFrame(type, manner);
  }

  /** The frame leaves with all others of this turn. */
  endFrame(): void {
    this.#frames.endFrame();
  }

  /** Takes back the frame that was begun. */
  cancelFrame(): void {
    this.#frames.cancelFrame();
  }

  /** A frame without a body; false when it cannot be sent. */
  send(type: number): boolean {
    if (this.#frames.beginFrame(type) === null) return false;
    this.#frames.endFrame();
    return true;
  }

  flush(): void {
    this.#frames.flush();
  }

  /** Tells the other end that this is on purpose, sends what is written, and closes. Idempotent. */
  close(): void {
    if (!this.#frames.isOpen) return;
    this.#farewell = true;
    this.send(FRAME_GOODBYE);
    this.#frames.end();
  }

  /** Closes at once; `onClose` will report `error`. Idempotent. */
  destroy(error: Error): void {
    this.#isGivenUp ||= this.isOpen;
    this.#frames.destroy(error);
  }

  /**
   * Keeps a quiet channel honest, called every ping interval: closes it after `silenceTimeoutMs` without a byte (and
   * answers true); one that was idle for `pingIntervalMs` in either direction is pinged by its keeper: the dialling end
   * of a link, the accepting end of a call or bulk stream.
   */
  keepAlive(nowMs: number, pingIntervalMs: number, silenceTimeoutMs: number): boolean {
    const silentMs = nowMs - this.#frames.lastHeardMs;
    if (silentMs >= silenceTimeoutMs) {
      this.destroy(
        new CremaError(
          "CREMA_UNREACHABLE",
          `node ${this.remote.node} sent nothing for ${Math.round(silentMs)} ms`,
          {
            retryable: true,
          },
        ),
      );
      return true;
    }
    const idle = silentMs >= pingIntervalMs || nowMs - this.#frames.lastSentMs >= pingIntervalMs;
    const keeper = this.terms.incoming !== (this.terms.purpose === "link");
    if (keeper && idle) this.ping();
    return false;
  }

  /** When the last byte came, in monotonic milliseconds. */
  get lastHeardMs(): number {
    return this.#frames.lastHeardMs;
  }

  /** @see FrameStream.movedAtMs */
  get movedAtMs(): number {
    return this.#frames.movedAtMs;
  }

  /** Asks the other end for a sign of life. */
  ping(): void {
    const writer = this.#frames.beginFrame(FRAME_PING);
    if (writer === null) return;
    if (this.terms.purpose === "link") writer.f64(this.#frames.nowMs);
    this.#frames.endFrame();
  }

  /** Forgets silence up to now: this process did not listen. */
  forgiveSilence(): void {
    this.#frames.forgiveSilence();
  }

  readonly #receive = (type: number, body: Uint8Array): void => {
    switch (type) {
      case FRAME_PING:
        this.#pong(body);
        return;
      case FRAME_PONG:
        if (body.length === PONG_TIMES_BYTES) this.#timeRoundTrip(new ByteReader(body));
        else if (body.length === RECEIPT_BYTES) this.#frames.onReceipt(new ByteReader(body));
        return;
      case FRAME_GOODBYE:
        this.#farewell = true;
        return;
      default:
        this.onFrame(type, body);
    }
  };

  #pong(ping: Uint8Array): void {
    const writer = this.#frames.beginFrame(FRAME_PONG);
    if (writer === null) return;
    if (ping.length === PING_TIME_BYTES) {
      writer.raw(ping);
      writer.f64(this.#frames.wallMs);
    }
    this.#frames.endFrame();
  }

  #timeRoundTrip(pong: ByteReader): void {
    const roundTripMs = this.lastHeardMs - pong.f64();
    // Earlier frames may have delayed this one, so the reading is advanced to the present.
    const wallMs = pong.f64() + (this.#frames.nowMs - this.lastHeardMs);
    if (Number.isFinite(roundTripMs + wallMs) && roundTripMs >= 0) this.onRoundTrip(roundTripMs, wallMs);
  }

  #closed(error: Error | null): void {
    this.onRelease();
    if (this.#farewell) this.onClose(null);
    else this.onClose(error ?? new Error(`node ${this.remote.node} closed the connection unexpectedly`));
  }
}
