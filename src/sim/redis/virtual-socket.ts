/**
 * The connection between a simulated Redis client and a node, as the server's socket. Requests arrive in order but split anywhere, in a
 * buffer that is overwritten afterwards. A slow client leaves replies in the send buffer, so the server has to apply backpressure.
 */
import { Buffer } from "node:buffer";
import { readLatin1 } from "../../foundation/base/latin1.ts";
import type { Random } from "../../foundation/base/random.ts";
import type { Clock } from "../../foundation/ports/clock.ts";
import type { ClientSocket } from "../../servers/redis/client-socket.ts";
import { ENTRY, type VirtualProcess } from "../virtual-process.ts";

const DELAY_MS_MAX = 0.5;
const SLOW_READ_MS_MAX = 15;

/** The client's end of a {@link VirtualSocket}. */
export interface SocketPeer {
  onData(text: string): void;
  onClose(): void;
}

export class VirtualSocket implements ClientSocket {
  /** Set by the server when it accepts the socket. */
  onChunk: (chunk: Buffer) => void = () => {};
  readonly #world: Clock;
  readonly #server: VirtualProcess;
  readonly #random: Random;
  readonly #peer: SocketPeer;
  readonly #readMsMax: number;
  readonly #listeners = new Map<string, () => void>();
  #input = "";
  #output = "";
  /** The writes behind `#output`. They are read only when they are due, so that a buffer that is released too early shows its poison. */
  readonly #writes: { readonly data: string | Uint8Array; readonly onWritten: (() => void) | undefined }[] =
    [];
  #writesBytes = 0;
  #isInputDue = false;
  #isPaused = false;
  #state: "open" | "ending" | "closed" = "open";

  constructor(world: Clock, server: VirtualProcess, random: Random, peer: SocketPeer) {
    this.#world = world;
    this.#server = server;
    this.#random = random;
    this.#peer = peer;
    this.#readMsMax = random.nextBelow(4) === 0 ? SLOW_READ_MS_MAX : DELAY_MS_MAX;
  }

  get writableLength(): number {
    return this.#output.length + this.#writesBytes;
  }

  /** Queues `text` from the client for delivery to the server. */
  receive(text: string): void {
    this.#input += text;
    this.#scheduleInput();
  }

  on(event: string, listener: () => void): void {
    this.#listeners.set(event, listener);
  }

  write(data: string | Uint8Array, _encoding: "latin1", onWritten?: () => void): void {
    if (this.writableLength === 0) this.#scheduleOutput();
    this.#writes.push({ data, onWritten });
    this.#writesBytes += data.length;
  }

  /** Does nothing, because the writes of one turn are sent together anyway. */
  cork(): void {}

  uncork(): void {}

  pause(): void {
    this.#isPaused = true;
  }

  resume(): void {
    this.#isPaused = false;
    this.#scheduleInput();
  }

  end(): void {
    if (this.#state === "open") this.#state = "ending";
    if (this.writableLength === 0) this.destroy();
  }

  /** Resets the connection, from either side. Bytes in transit are lost. */
  destroy(): void {
    if (this.#state === "closed") return;
    this.#state = "closed";
    this.#world.defer(() => {
      this.#emit("close", ENTRY.closed);
      this.#peer.onClose();
    });
  }

  #scheduleInput(): void {
    if (this.#isInputDue || this.#input === "") return;
    this.#isInputDue = true;
    this.#world.setTimer(this.#random.nextFloat() * DELAY_MS_MAX, () =>
      this.#server.enter(ENTRY.bytes, this.#input.length, () => this.#deliverInput()),
    );
  }

  #deliverInput(): void {
    this.#isInputDue = false;
    if (this.#isPaused || this.#state === "closed") return;
    const chunk = Buffer.from(this.#fragmentOf(this.#input), "latin1");
    this.#input = this.#input.slice(chunk.length);
    this.onChunk(chunk);
    chunk.fill(0);
    this.#scheduleInput();
  }

  #scheduleOutput(): void {
    this.#world.setTimer(this.#random.nextFloat() * this.#readMsMax, () => {
      if (this.#state === "closed") return;
      this.#readWrites();
      const text = this.#fragmentOf(this.#output);
      this.#output = this.#output.slice(text.length);
      this.#peer.onData(text);
      if (this.writableLength > 0) this.#scheduleOutput();
      else if (this.#state === "ending") this.destroy();
      else this.#emit("drain", ENTRY.drained);
    });
  }

  #readWrites(): void {
    for (const { data, onWritten } of this.#writes.splice(0)) {
      this.#output += typeof data === "string" ? data : readLatin1(data, 0, data.length);
      onWritten?.();
    }
    this.#writesBytes = 0;
  }

  #fragmentOf(text: string): string {
    return this.#random.nextBelow(3) === 0
      ? text.slice(0, 1 + this.#random.nextBelow(text.length + 1))
      : text;
  }

  #emit(event: string, entry: number): void {
    this.#server.enter(entry, 0, () => this.#listeners.get(event)?.());
  }
}
