/** Temporary storage for the changes that wait while a large copy is made, which can be more than memory holds. */

/** A first-in, first-out queue of byte arrays. Its contents do not survive the process. */
export interface SpillQueue {
  /** The total size of the queued pieces. */
  readonly bytes: number;
  /** Why nothing more should be added at present, or null. The queued pieces stay readable. */
  readonly overflow: Error | null;
  /** Appends a piece, which the caller must not change afterwards. Never throws. */
  push(piece: Uint8Array): void;
  /** Returns the piece at `index` from the front, even if it is removed before the promise resolves. */
  read(index: number): Promise<Uint8Array>;
  /** Removes the first piece. */
  shift(): void;
  /** Removes all pieces. An empty queue holds no resources. */
  clear(): void;
}

/** The queue of a node without a file system, as in the simulator. */
export class MemorySpillQueue implements SpillQueue {
  bytes = 0;
  readonly overflow = null;
  readonly #pieces: Uint8Array[] = [];

  push(piece: Uint8Array): void {
    this.#pieces.push(piece);
    this.bytes += piece.length;
  }

  read(index: number): Promise<Uint8Array> {
    return Promise.resolve(this.#pieces[index] as Uint8Array);
  }

  shift(): void {
    this.bytes -= this.#pieces.shift()?.length ?? 0;
  }

  clear(): void {
    this.#pieces.length = 0;
    this.bytes = 0;
  }
}
