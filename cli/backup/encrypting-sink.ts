/**
 * Encrypts a backup on its way to where it is written, so that nothing readable reaches a disk or a pipe.
 */
import { CHUNK_BYTES_MAX, ChunkSealer } from "../../src/streams/buckets/backup-cipher.ts";
import type { BackupSink } from "./backup-sink.ts";
import type { BackupKeys } from "./key-file.ts";

export class EncryptingSink implements BackupSink {
  readonly #sink: BackupSink;
  readonly #sealer: ChunkSealer;
  /** What the next chunk will have. */
  readonly #content = Buffer.allocUnsafeSlow(CHUNK_BYTES_MAX);
  #contentBytes = 0;
  #chunks = 0;

  constructor(sink: BackupSink, { keys: [key] }: BackupKeys) {
    this.#sink = sink;
    this.#sealer = new ChunkSealer(key);
  }

  /** Encrypted bytes; up to a chunk more is on its way. */
  get length(): number {
    return this.#sink.length;
  }

  async write(bytes: Uint8Array): Promise<void> {
    for (let left = bytes; left.length > 0;) {
      if (this.#contentBytes === CHUNK_BYTES_MAX) await this.#seal(false);
      const taken = left.subarray(0, CHUNK_BYTES_MAX - this.#contentBytes);
      this.#content.set(taken, this.#contentBytes);
      this.#contentBytes += taken.length;
      left = left.subarray(taken.length);
    }
  }

  async commit(): Promise<void> {
    await this.#seal(true);
    await this.#sink.commit();
  }

  close(): Promise<void> {
    return this.#sink.close();
  }

  async #seal(last: boolean): Promise<void> {
    if (this.#sink.length === 0) await this.#sink.write(this.#sealer.header);
    const content = this.#content.subarray(0, this.#contentBytes);
    await this.#sink.write(this.#sealer.seal(content, this.#chunks, last));
    this.#chunks++;
    this.#contentBytes = 0;
  }
}
