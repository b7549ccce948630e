/**
 * One end of a byte stream that passes through a third member. It is a `Connection`, so handshakes, links and bulk streams run over it
 * unchanged. Flow control is end to end: the relay never holds more than one window per direction.
 */
import { type Address, isLoopbackHost } from "../../../foundation/base/address.ts";
import { ByteReader } from "../../../foundation/encoding/byte-reader.ts";
import { WireError } from "../../../foundation/encoding/wire-error.ts";
import type { Clock, Timer } from "../../../foundation/ports/clock.ts";
import type { Channel } from "../channel.ts";
import { FRAME_TUNNEL_CREDIT, FRAME_TUNNEL_DATA } from "../format/frame-types.ts";
import type { Connection } from "../network.ts";

/** Bytes that may be in transit in one direction. */
export const TUNNEL_WINDOW_BYTES = 1024 * 1024;
const PIECE_BYTES_MAX = 64 * 1024;

/** A connection through the member at `remote`. It opens with the first credit from the other end. */
export class Tunnel implements Connection {
  readonly remote: Address;
  readonly isLocal: boolean;
  readonly #clock: Clock;
  readonly #openDeadline: Timer;
  readonly #unsent: Uint8Array[] = [];
  #channel: Channel | null = null;
  #state: "opening" | "open" | "ending" | "closed" = "opening";
  #unsentBytes = 0;
  #creditBytes = 0;
  /** The bytes that were received and not yet returned to the sender as credit. */
  #owedBytes = TUNNEL_WINDOW_BYTES;
  onOpen: () => void = () => {};
  onData: (bytes: Uint8Array) => void = () => {};
  onDrain: () => void = () => {};
  onClose: (error: Error | null) => void = () => {};
  /** Lets the tunnel's creator clean up. It is called once, before `onClose`. */
  onRelease: () => void = () => {};

  constructor(clock: Clock, relay: Address, openTimeoutMs: number) {
    this.#clock = clock;
    this.remote = relay;
    this.isLocal = isLoopbackHost(relay.host);
    this.#openDeadline = clock.setTimer(openTimeoutMs, () =>
      this.destroy(new Error("the relayed connection timed out")),
    );
  }

  get bufferedBytes(): number {
    return this.#unsentBytes;
  }

  /** Takes over `channel`, which leads through the relay to the other end. */
  attach(channel: Channel): void {
    this.#channel = channel;
    channel.onFrame = (type, body) => this.#receive(type, body);
    channel.onClose = (error) => this.destroy(error);
    if (channel.terms.incoming) this.#grantCredit();
  }

  write(bytes: Uint8Array): boolean {
    if (this.#state !== "open") return true;
    for (let at = 0; at < bytes.length; at += PIECE_BYTES_MAX)
      this.#unsent.push(bytes.subarray(at, at + PIECE_BYTES_MAX));
    this.#unsentBytes += bytes.length;
    this.#send();
    return this.#unsentBytes === 0;
  }

  end(): void {
    if (this.#state === "closed") return;
    this.#state = "ending";
    this.#send();
  }

  destroy(error: Error | null = null): void {
    if (this.#state === "closed") return;
    this.#state = "closed";
    this.#openDeadline.cancel();
    this.#unsent.length = 0;
    this.#unsentBytes = 0;
    this.#channel?.close();
    this.onRelease();
    this.#clock.defer(() => this.onClose(error));
  }

  #send(): void {
    const channel = this.#channel;
    for (let piece = this.#unsent[0]; piece !== undefined; piece = this.#unsent[0]) {
      if (channel === null || piece.length > this.#creditBytes) break;
      const writer = channel.beginFrame(FRAME_TUNNEL_DATA);
      if (writer === null) {
        this.destroy(new Error("the connection to the relay is closed"));
        return;
      }
      writer.raw(piece);
      channel.endFrame();
      this.#unsent.shift();
      this.#unsentBytes -= piece.length;
      this.#creditBytes -= piece.length;
    }
    channel?.flush();
    if (this.#state === "ending" && this.#unsentBytes === 0) this.destroy();
  }

  #receive(type: number, body: Uint8Array): void {
    if (type === FRAME_TUNNEL_CREDIT) {
      this.#addCredit(new ByteReader(body).varint());
    } else if (type === FRAME_TUNNEL_DATA) {
      this.#owedBytes += body.length;
      if (this.#owedBytes >= TUNNEL_WINDOW_BYTES / 4) this.#grantCredit();
      this.onData(body);
    } else {
      throw new WireError(`unexpected frame ${type} in a tunnel`, 0);
    }
  }

  #addCredit(bytes: number): void {
    this.#creditBytes += bytes;
    if (this.#state === "opening") {
      this.#state = "open";
      this.#openDeadline.cancel();
      if (this.#channel?.terms.incoming === true) return;
      this.#grantCredit();
      this.onOpen();
    } else if (this.#unsentBytes > 0) {
      this.#send();
      if (this.#state === "open" && this.#unsentBytes === 0) this.onDrain();
    }
  }

  #grantCredit(): void {
    const writer = this.#channel?.beginFrame(FRAME_TUNNEL_CREDIT) ?? null;
    if (writer === null) return;
    writer.varint(this.#owedBytes);
    this.#owedBytes = 0;
    this.#channel?.endFrame();
  }
}
