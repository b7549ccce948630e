/** The sockets of a flat node. Each gathers the output of a turn, and sends it in one write. */
import type { Socket } from "node:net";
import { readLatin1 } from "../../../src/foundation/base/latin1.ts";
import { ByteWriter } from "../../../src/foundation/encoding/byte-writer.ts";
import { SharedInput } from "../../../src/network/net/shared-input.ts";
import { ByteBuffer, PADDING_BYTES } from "./byte-buffer.ts";

const input = new SharedInput();

/** Reads `socket`, and returns the socket to write to. `parse` returns how many bytes it has used, and gets the rest again. */
function readInput(socket: Socket, parse: (bytes: Buffer) => number): Socket {
  const rest = new ByteBuffer();
  return input.read(socket, (chunk) => {
    const isDirect = rest.length === 0 && chunk.length + PADDING_BYTES <= chunk.buffer.byteLength;
    if (!isDirect) rest.appendAll(chunk);
    const bytes = isDirect ? chunk : rest.contents;
    const used = parse(bytes);
    if (used === 0 && !isDirect) return;
    rest.length = 0;
    if (used < bytes.length) rest.appendAll(bytes.subarray(used));
  });
}

/** A frame begins with its length (u32), its shard and its type (u8 each). */
export const FRAME_HEADER_BYTES = 6;
export const BATCH_FRAME = 0;
export const REPLICATION_FRAME = 1;

/** The connection to another node. */
export class Link {
  readonly #socket: Socket;
  readonly #writer = new ByteWriter();
  #frameStart = 0;

  constructor(socket: Socket, onFrame: (bytes: Buffer, start: number, end: number) => void) {
    this.#socket = readInput(socket, (bytes) => {
      let at = 0;
      while (at + FRAME_HEADER_BYTES <= bytes.length) {
        const end = at + bytes.readUInt32BE(at);
        if (end > bytes.length) break;
        onFrame(bytes, at, end);
        at = end;
      }
      return at;
    });
  }

  beginFrame(shard: number, type: number): ByteWriter {
    this.#frameStart = this.#writer.length;
    this.#writer.u32(0);
    this.#writer.u16((shard << 8) | type);
    return this.#writer;
  }

  endFrame(): void {
    this.#writer.patchU32(this.#frameStart, this.#writer.length - this.#frameStart);
  }

  flush(): void {
    if (this.#writer.length === 0) return;
    this.#socket.write(this.#writer.view());
    // The socket keeps referring to bytes that the kernel has not taken.
    if (this.#socket.writableLength === 0) this.#writer.reset();
    else this.#writer.take();
  }

  close(): void {
    this.#socket.destroy();
  }
}

/** The connection of a client. Its requests are numbered by tickets, because several shards answer them in any order. */
export class Client {
  /** The number of unanswered requests in each shard. */
  readonly waiting: Int32Array;
  /** The ticket of the next request. */
  nextTicket = 0;
  readonly #socket: Socket;
  readonly #unflushed: Client[];
  readonly #output = new ByteBuffer();
  /** The ticket whose reply comes next in the output. */
  #dueTicket = 0;
  /** The replies that were written before their turn. `#ranges` has the start and end of each, at twice its ticket. */
  readonly #early = new ByteBuffer();
  readonly #ranges: number[] = [];
  #isUnflushed = false;

  /** The client adds itself to `unflushed` when it has output. */
  constructor(socket: Socket, shards: number, unflushed: Client[], parse: (bytes: Buffer) => number) {
    this.waiting = new Int32Array(shards);
    this.#unflushed = unflushed;
    // A load ends by resetting its connections.
    this.#socket = readInput(socket, parse).on("error", () => this.#socket.destroy());
  }

  /** Returns the buffer to which the reply with `ticket` must be appended. */
  beginReply(ticket: number): ByteBuffer {
    if (ticket === this.#dueTicket) return this.#output;
    while (this.#ranges.length < 2 * ticket + 2) this.#ranges.push(0);
    this.#ranges[2 * ticket] = this.#early.length;
    return this.#early;
  }

  endReply(ticket: number): void {
    const ranges = this.#ranges;
    if (ticket !== this.#dueTicket) {
      ranges[2 * ticket + 1] = this.#early.length;
      return;
    }
    for (let at = 2 * ++this.#dueTicket; at < ranges.length && ranges[at + 1] !== 0; at += 2) {
      this.#output.append(this.#early.view, ranges[at], ranges[at + 1] - ranges[at]);
      ranges[at + 1] = 0;
      this.#dueTicket++;
    }
    if (this.#dueTicket === this.nextTicket) {
      this.#dueTicket = 0;
      this.nextTicket = 0;
      this.#early.length = 0;
    }
    if (!this.#isUnflushed) this.#unflushed.push(this);
    this.#isUnflushed = true;
  }

  flush(): void {
    const output = this.#output;
    if (!this.#socket.destroyed) this.#socket.write(readLatin1(output.buffer, 0, output.length), "latin1");
    output.length = 0;
    this.#isUnflushed = false;
  }
}
