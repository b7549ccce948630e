/** Overwrites keys with values that cannot be compressed, as fast as one pipelined Redis connection allows. */
import { randomBytes } from "node:crypto";
import { CountingClient } from "../load/counting-client.ts";

const BATCH_BYTES = 1024 * 1024;
const BATCH_KEYS_MAX = 256;
/** Values are cut from a pool that is much larger than the window of LZ4. */
const POOL_BYTES = 8 * 1024 * 1024;
const LINE_END = Buffer.from("\r\n");

export class Overwriter {
  readonly #client: CountingClient;
  readonly #valueBytes: number;
  readonly #pool: Buffer;
  #poolOffset = 0;

  constructor(port: number, valueBytes: number) {
    this.#valueBytes = valueBytes;
    this.#pool = randomBytes(POOL_BYTES + valueBytes);
    this.#client = new CountingClient(port, Number.POSITIVE_INFINITY);
  }

  /** Writes the keys `key:0` to `key:<keys - 1>` once. Rejects if a write is refused. `onBatch` gets the number written so far. */
  async round(keys: number, onBatch: (written: number) => void = () => {}): Promise<void> {
    const batchKeys = Math.min(BATCH_KEYS_MAX, Math.ceil(BATCH_BYTES / this.#valueBytes));
    for (let first = 0; first < keys; first += batchKeys) {
      const count = Math.min(batchKeys, keys - first);
      const requests = Array.from({ length: count }, (_, at) => this.#request(`key:${first + at}`));
      await this.#client.send({ parts: [Buffer.concat(requests.flat())], replies: count });
      onBatch(first + count);
    }
  }

  close(): void {
    this.#client.close();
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
