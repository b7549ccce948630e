/** Overwrites keys with values that cannot be compressed, as fast as one pipelined Redis connection allows. */
import { randomBytes } from "node:crypto";
import { connect, type Socket } from "node:net";
import { ReplyCounter } from "../load/reply-counter.ts";

const BATCH_BYTES = 1024 * 1024;
const BATCH_KEYS_MAX = 256;
/** Values are cut from a pool that is much larger than the window of LZ4. */
const POOL_BYTES = 8 * 1024 * 1024;
const LINE_END = Buffer.from("\r\n");

export class Overwriter {
  readonly #socket: Socket;
  readonly #valueBytes: number;
  readonly #pool: Buffer;
  #poolOffset = 0;
  #batch = { missing: 0, resolve: (): void => {}, reject: (_error: Error): void => {} };

  constructor(port: number, valueBytes: number) {
    this.#valueBytes = valueBytes;
    this.#pool = randomBytes(POOL_BYTES + valueBytes);
    const replies = new ReplyCounter(["status"], (text) => this.#batch.reject(new Error(text)));
    this.#socket = connect({ host: "127.0.0.1", port, noDelay: true })
      .on("data", (chunk: Buffer) => {
        this.#batch.missing -= replies.push(chunk, chunk.length);
        if (this.#batch.missing === 0) this.#batch.resolve();
      })
      .on("error", (error) => this.#batch.reject(error))
      .on("close", () => this.#batch.reject(new Error("the node closed the connection")));
  }

  /** Writes the keys `key:0` to `key:<keys - 1>` once. Rejects if a write is refused. `onBatch` gets the number written so far. */
  async round(keys: number, onBatch: (written: number) => void = () => {}): Promise<void> {
    const batchKeys = Math.min(BATCH_KEYS_MAX, Math.ceil(BATCH_BYTES / this.#valueBytes));
    for (let first = 0; first < keys; first += batchKeys) {
      const count = Math.min(batchKeys, keys - first);
      const requests = Array.from({ length: count }, (_, at) => this.#request(`key:${first + at}`));
      await new Promise<void>((resolve, reject) => {
        this.#batch = { missing: count, resolve, reject };
        this.#socket.write(Buffer.concat(requests.flat()));
      });
      onBatch(first + count);
    }
  }

  close(): void {
    this.#socket.destroy();
  }

  #request(key: string): readonly Buffer[] {
    this.#poolOffset = (this.#poolOffset + this.#valueBytes) % POOL_BYTES;
    return [
      Buffer.from(`*3\r\n$3\r\nSET\r\n$${key.length}\r\n${key}\r\n$${this.#valueBytes}\r\n`),
      this.#pool.subarray(this.#poolOffset, this.#poolOffset + this.#valueBytes),
      LINE_END,
    ];
  }
}
