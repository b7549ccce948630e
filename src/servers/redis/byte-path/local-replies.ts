/** Encodes the replies to consecutive local GETs straight from the store's bytes, and passes them to a connection's writer as one piece. */
import { Buffer } from "node:buffer";
import type { RespWriter } from "../../../execution/resp/resp-writer.ts";
import { copyBytes } from "../../../foundation/base/argument-bytes.ts";
import { readLatin1 } from "../../../foundation/base/latin1.ts";
import type { LocalStringSink } from "../../../storage/shard/shard-api.ts";

const CAPACITY_BYTES = 16 * 1024;
const VALUE_BYTES_MAX = 999;
const FRAMING_BYTES_MAX = "$999\r\n\r\n".length;
const DOLLAR = 36;
const ZERO = 48;
const CRLF = 0x0d0a;

/** All connections share this buffer, which is empty whenever control returns to the event loop. */
const gathered = Buffer.allocUnsafeSlow(CAPACITY_BYTES);
const view = new DataView(gathered.buffer, gathered.byteOffset, CAPACITY_BYTES);

export class LocalReplies implements LocalStringSink {
  readonly #writer: RespWriter;
  #length = 0;

  constructor(writer: RespWriter) {
    this.#writer = writer;
  }

  bytes(from: DataView, start: number, length: number): void {
    if (length > VALUE_BYTES_MAX) {
      this.text(readLatin1(new Uint8Array(from.buffer, from.byteOffset), start, length));
      return;
    }
    if (this.#length + length + FRAMING_BYTES_MAX > CAPACITY_BYTES) this.flush();
    let at = this.#length;
    view.setUint8(at++, DOLLAR);
    if (length >= 100) view.setUint8(at++, ZERO + ((length / 100) | 0));
    if (length >= 10) view.setUint8(at++, ZERO + (((length / 10) | 0) % 10));
    view.setUint8(at++, ZERO + (length % 10));
    view.setUint16(at, CRLF);
    copyBytes(from, start, view, at + 2, length);
    view.setUint16(at + 2 + length, CRLF);
    this.#length = at + length + 4;
  }

  text(value: string): void {
    this.flush();
    this.#writer.bulk(value);
  }

  absent(): void {
    this.flush();
    this.#writer.null();
  }

  /** Must be called before anything else is written to this connection or to another one. */
  flush(): void {
    if (this.#length === 0) return;
    this.#writer.encoded(readLatin1(gathered, 0, this.#length));
    this.#length = 0;
  }
}
