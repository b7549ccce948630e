/**
 * Spill queues in unlinked temporary files, encrypted under a key that is never stored. A piece stays in memory until it is written.
 * All queues share the files, and a file is closed when its last piece has been removed.
 */
// @public
import { createCipheriv, createDecipheriv, randomBytes } from "node:crypto";
import type { FileHandle } from "node:fs/promises";
import type { SpillQueue } from "../../foundation/ports/spill-queue.ts";
import { expectTemporarySpace, FREE_SPACE_MIN, openUnlinkedFile } from "./temporary-files.ts";

const MEBIBYTE = 1_024 ** 2;
const CIPHER = "aes-256-gcm";
/** A write of this size is encrypted within a few milliseconds. */
const WRITE_BYTES_MAX = 8 * MEBIBYTE;

const DEFAULT_LIMITS = {
  /** The queues overflow while more than this is in memory. */
  memoryBytes: 64 * MEBIBYTE,
  fileBytes: 64 * MEBIBYTE,
  /** The room to leave on the disk. With null, the files may fill it. */
  free: FREE_SPACE_MIN as typeof FREE_SPACE_MIN | null,
};

interface SpillFile {
  readonly handle: FileHandle;
  bytes: number;
  /** The number of pieces in the file, and of reads and writes in progress. */
  users: number;
}

interface Piece {
  readonly length: number;
  /** The contents, or null once they are written or the piece is removed. */
  plain: Uint8Array | null;
  stored: {
    readonly file: SpillFile;
    readonly offset: number;
    readonly nonce: Buffer;
    readonly tag: Buffer;
  } | null;
}

export class SpillFiles {
  readonly #limits: typeof DEFAULT_LIMITS;
  readonly #key = randomBytes(32);
  readonly #unwritten = new Set<Piece>();
  #memoryBytes = 0;
  #current: SpillFile | null = null;
  #isWriting = false;
  #writing = Promise.resolve();
  #failure: Error | null = null;

  constructor(limits: Partial<typeof DEFAULT_LIMITS> = {}) {
    this.#limits = { ...DEFAULT_LIMITS, ...limits };
  }

  /** Opens an empty queue. */
  readonly open = (): SpillQueue => {
    const pieces: Piece[] = [];
    const overflow = (): Error | null => this.#overflow();
    const remove = (count: number): void => {
      for (const piece of pieces.splice(0, count)) {
        queue.bytes -= piece.length;
        this.#dropPlain(piece);
        if (piece.stored !== null) this.#release(piece.stored.file);
      }
    };
    const queue = {
      bytes: 0,
      get overflow() {
        return overflow();
      },
      push: (plain: Uint8Array): void => {
        queue.bytes += plain.length;
        pieces.push(this.#add(plain));
      },
      read: (index: number) => this.#read(pieces[index] as Piece),
      shift: () => remove(1),
      clear: () => remove(pieces.length),
    };
    return queue;
  };

  /** Resolves when all pieces are in files, and rejects if one could not be written. */
  async flush(): Promise<void> {
    await this.#writing;
    if (this.#failure !== null) throw this.#failure;
  }

  #overflow(): Error | null {
    if (this.#memoryBytes <= this.#limits.memoryBytes) return null;
    const reason = this.#failure?.message ?? "the disk is too slow";
    return new Error(
      `cannot buffer changes in a temporary file (set TMPDIR to use another directory): ${reason}`,
    );
  }

  #add(plain: Uint8Array): Piece {
    const piece = { length: plain.length, plain, stored: null };
    this.#memoryBytes += piece.length;
    this.#unwritten.add(piece);
    if (!this.#isWriting) this.#writing = this.#writeAll();
    return piece;
  }

  async #read({ length, plain, stored }: Piece): Promise<Uint8Array> {
    if (stored === null) return plain as Uint8Array;
    const { file, offset, nonce, tag } = stored;
    file.users++;
    try {
      const { buffer } = await file.handle.read(Buffer.allocUnsafe(length), 0, length, offset);
      const decipher = createDecipheriv(CIPHER, this.#key, nonce).setAuthTag(tag);
      const bytes = decipher.update(buffer);
      decipher.final();
      return bytes;
    } finally {
      this.#release(file);
    }
  }

  /** Writes until nothing is left or a write fails. The next piece then causes another attempt. */
  async #writeAll(): Promise<void> {
    this.#isWriting = true;
    try {
      while (this.#unwritten.size > 0) {
        if (this.#current === null || this.#current.bytes >= this.#limits.fileBytes)
          this.#current = await this.#openFile();
        const file = this.#current;
        file.users++;
        await this.#writeSome(file).finally(() => this.#release(file));
        this.#failure = null;
      }
    } catch (error) {
      this.#failure = error as Error;
      this.#current = null;
    }
    this.#isWriting = false;
  }

  async #writeSome(file: SpillFile): Promise<void> {
    const start = file.bytes;
    const places = new Map<Piece, Piece["stored"]>();
    const buffers: Buffer[] = [];
    for (const piece of this.#unwritten) {
      const nonce = randomBytes(12);
      const cipher = createCipheriv(CIPHER, this.#key, nonce);
      buffers.push(cipher.update(piece.plain as Uint8Array));
      cipher.final();
      places.set(piece, { file, offset: file.bytes, nonce, tag: cipher.getAuthTag() });
      file.bytes += piece.length;
      if (file.bytes - start >= WRITE_BYTES_MAX) break;
    }
    const { bytesWritten } = await file.handle.writev(buffers, start);
    if (bytesWritten < file.bytes - start) throw new Error("the disk is full");
    for (const [piece, stored] of places) {
      if (piece.plain === null) continue;
      piece.stored = stored;
      file.users++;
      this.#dropPlain(piece);
    }
  }

  async #openFile(): Promise<SpillFile> {
    const { fileBytes, free } = this.#limits;
    if (free !== null) await expectTemporarySpace(fileBytes, free);
    return { handle: await openUnlinkedFile(), bytes: 0, users: 0 };
  }

  #dropPlain(piece: Piece): void {
    if (this.#unwritten.delete(piece)) this.#memoryBytes -= piece.length;
    piece.plain = null;
  }

  #release(file: SpillFile): void {
    if (--file.users > 0) return;
    if (this.#current === file) this.#current = null;
    file.handle.close().catch((error: Error) => {
      this.#failure = error;
    });
  }
}
