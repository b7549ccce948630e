/**
 * Strings too long to copy for each reader. Responses that wait for a slow client, sessions and scripts all share the stored string, so a
 * thousand reads of one value cost a thousand references.
 *
 * Node.js places a decoded string of about a megabyte or more outside V8's heap. Shorter ones wait on the heap until they are that long together,
 * and are then joined into one such chunk; a value is a slice of it. Chunks are immutable, and freed by the garbage collector when the last
 * reader has finished. When a fifth of their bytes is garbage, the live values of the emptiest chunk are joined anew.
 */
import { readLatin1, writeLatin1 } from "../../../foundation/base/latin1.ts";
import { detached } from "../flat-string.ts";
import { heapBytesOf, OUTSIDE_HEAP_BYTES_MIN } from "../memory-cost.ts";

interface Chunk {
  readonly values: Set<LargeString>;
  readonly bytes: number;
  liveBytes: number;
}

export class LargeString {
  text: string;
  /** The chunk that holds the text, or null while the text is on the heap. */
  chunk: Chunk | null = null;

  constructor(text: string) {
    this.text = text;
  }
}

/** The buffer in which all keyspaces assemble their chunks, unless a chunk is longer. */
let staging: Uint8Array | null = null;
const STAGING_BYTES = 3 * OUTSIDE_HEAP_BYTES_MIN;

export class LargeStrings {
  readonly #chunks = new Set<Chunk>();
  readonly #waiting = new Set<LargeString>();
  #waitingBytes = 0;
  #heapBytes = 0;
  #chunkBytes = 0;
  #garbageBytes = 0;

  get heapBytes(): number {
    return this.#heapBytes;
  }

  get allocatedBytes(): number {
    return this.#chunkBytes;
  }

  /** Stores a string. The newest one always stays on the heap. If it is overwritten next, as by a series of APPENDs, it is never copied. */
  add(text: string): LargeString {
    if (this.#waitingBytes >= OUTSIDE_HEAP_BYTES_MIN) this.#join();
    const value = new LargeString(text);
    this.#wait(value);
    return value;
  }

  /** Makes `value` a chunk of its own without a copy. Its text must be outside the heap already. */
  adopt(value: LargeString): void {
    if (value.chunk !== null) return;
    this.#stopWaiting(value);
    this.#addChunk(new Set([value]), value.text.length);
  }

  /** Whether the text of `value` is a whole chunk. */
  isWholeChunk({ chunk, text }: LargeString): boolean {
    return chunk !== null && chunk.bytes === text.length;
  }

  remove(value: LargeString): void {
    const { chunk, text } = value;
    if (chunk === null) {
      this.#stopWaiting(value);
      return;
    }
    chunk.values.delete(value);
    chunk.liveBytes -= text.length;
    this.#garbageBytes += text.length;
    if (chunk.liveBytes === 0) this.#drop(chunk);
    // One removal may leave more garbage than dissolving one chunk frees.
    while (this.#hasTooMuchGarbage) this.#dissolve(this.#emptiest());
  }

  get #hasTooMuchGarbage(): boolean {
    return this.#garbageBytes >= OUTSIDE_HEAP_BYTES_MIN && 5 * this.#garbageBytes > this.#chunkBytes;
  }

  #wait(value: LargeString): void {
    value.chunk = null;
    this.#waiting.add(value);
    this.#waitingBytes += value.text.length;
    this.#heapBytes += heapBytesOf(value.text.length);
  }

  #stopWaiting(value: LargeString): void {
    this.#waiting.delete(value);
    this.#waitingBytes -= value.text.length;
    this.#heapBytes -= heapBytesOf(value.text.length);
  }

  #join(): void {
    const values = new Set(this.#waiting);
    const bytes = this.#waitingBytes;
    staging ??= new Uint8Array(STAGING_BYTES);
    const buffer = bytes <= STAGING_BYTES ? staging : new Uint8Array(bytes);
    let at = 0;
    for (const { text } of values) {
      writeLatin1(buffer, at, text);
      at += text.length;
    }
    const joined = readLatin1(buffer, 0, bytes);
    at = 0;
    for (const value of values) {
      this.#stopWaiting(value);
      value.text = joined.slice(at, at + value.text.length);
      at += value.text.length;
    }
    this.#addChunk(values, bytes);
  }

  #addChunk(values: Set<LargeString>, bytes: number): void {
    const chunk: Chunk = { values, bytes, liveBytes: bytes };
    for (const value of values) value.chunk = chunk;
    this.#chunks.add(chunk);
    this.#chunkBytes += bytes;
  }

  #emptiest(): Chunk {
    let emptiest: Chunk | null = null;
    for (const chunk of this.#chunks)
      if (emptiest === null || chunk.liveBytes / chunk.bytes < emptiest.liveBytes / emptiest.bytes)
        emptiest = chunk;
    return emptiest as Chunk;
  }

  #dissolve(chunk: Chunk): void {
    this.#drop(chunk);
    for (const value of chunk.values) {
      // A waiting slice would keep the whole chunk in memory.
      value.text = detached(value.text);
      this.#wait(value);
      if (this.#waitingBytes >= OUTSIDE_HEAP_BYTES_MIN) this.#join();
    }
  }

  #drop(chunk: Chunk): void {
    this.#chunks.delete(chunk);
    this.#chunkBytes -= chunk.bytes;
    this.#garbageBytes -= chunk.bytes - chunk.liveBytes;
  }
}
