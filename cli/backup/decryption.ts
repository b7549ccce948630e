/**
 * Opens an encrypted backup from pieces of any size, and hands on one that is not encrypted as it is. Nothing leaves here before it has
 * proved to be what was written. It holds one chunk at a time, so a long file needs little memory.
 */
import { unreachable } from "../../src/foundation/base/assert.ts";
import { WireError } from "../../src/foundation/encoding/wire-error.ts";
import {
  BACKUP_FORMAT,
  BACKUP_MAGIC,
  backupHeaderBytes,
  CRC_BYTES,
  checkedBackupFormat,
  ENCRYPTED_BACKUP_FORMAT,
  EXTENDED_BACKUP_FORMAT,
  HEADER_START_BYTES,
} from "../../src/streams/backup/format/backup-codec.ts";
import { BackupFault } from "../../src/streams/backup/format/backup-reader.ts";
import {
  CHUNK_BYTES_MAX,
  CHUNK_HEAD_BYTES,
  CHUNK_OVERHEAD_BYTES,
  ChunkOpener,
  HEADER_BODY_BYTES,
  readChunkHead,
} from "../../src/streams/buckets/backup-cipher.ts";
import { CommandFailed } from "../command-failed.ts";
import type { BackupKeys } from "./key-file.ts";

const HEADER_BYTES = HEADER_START_BYTES + HEADER_BODY_BYTES + CRC_BYTES;

/** What the next bytes belong to. `plain`: to a file that is not encrypted. */
type Part = "start" | "header" | "chunk-head" | "chunk" | "end" | "plain";

export class Decryption {
  readonly #path: string;
  readonly #keys: BackupKeys | null;
  readonly #buffer = Buffer.allocUnsafeSlow(CHUNK_BYTES_MAX + CHUNK_OVERHEAD_BYTES);
  #part: Part = "start";
  /** Bytes in the buffer, and how many of them make the present part whole. */
  #held = 0;
  #wanted = HEADER_START_BYTES;
  /** Of the first byte in the buffer. */
  #offset = 0;
  #opener: ChunkOpener | null = null;
  #chunks = 0;

  /** `path` is for messages; `keys` open an encrypted file, and nothing else. */
  constructor(path: string, keys: BackupKeys | null) {
    this.#path = path;
    this.#keys = keys;
  }

  get isEncrypted(): boolean {
    return this.#opener !== null;
  }

  /** Returns what `bytes` complete, in order. Throws {@link BackupFault}, or `CommandFailed` when the keys do not fit. */
  *push(bytes: Uint8Array): Generator<Uint8Array, void> {
    for (let left = bytes; left.length > 0;) {
      if (this.#part === "plain") {
        yield left;
        return;
      }
      if (this.#part === "end") throw this.#damage("unexpected data after the end");
      const taken = left.subarray(0, this.#wanted - this.#held);
      this.#buffer.set(taken, this.#held);
      this.#held += taken.length;
      left = left.subarray(taken.length);
      const opened = this.#advance(this.#part, this.#buffer.subarray(0, this.#held));
      if (opened !== null) yield opened;
    }
  }

  /** Throws {@link BackupFault} unless everything was read to its end. */
  finish(): void {
    if (this.#part !== "end" && this.#part !== "plain") throw this.#damage("unexpected end of file");
  }

  /** Returns what can be handed on now. */
  #advance(part: Exclude<Part, "end" | "plain">, held: Buffer): Uint8Array | null {
    // What does not begin as a backup is for the reader of backups to refuse, however short it is.
    if (
      part === "start" &&
      !BACKUP_MAGIC.subarray(0, held.length).equals(held.subarray(0, BACKUP_MAGIC.length))
    )
      return this.#passOn(held);
    if (held.length < this.#wanted) return null;
    switch (part) {
      case "start":
        return this.#start(held);
      case "header":
        this.#opener = this.#openerFor(held);
        this.#expect("chunk-head", CHUNK_HEAD_BYTES);
        return null;
      case "chunk-head": {
        const head = readChunkHead(held);
        if (head === null) throw this.#damage("invalid frame header");
        this.#part = "chunk";
        this.#wanted += head.sealedBytes;
        return null;
      }
      case "chunk":
        return this.#chunk(held);
      default:
        return unreachable(part);
    }
  }

  #start(held: Buffer): Uint8Array | null {
    const format = held.readUInt16BE(BACKUP_MAGIC.length);
    if ((format === BACKUP_FORMAT || format === EXTENDED_BACKUP_FORMAT) && this.#keys !== null) {
      throw new CommandFailed(
        `${this.#path} is not encrypted, so its origin cannot be verified. If you trust it, run again without --key-file and CREMA_BACKUP_KEY_FILE`,
      );
    }
    if (format !== ENCRYPTED_BACKUP_FORMAT) return this.#passOn(held);
    if (backupHeaderBytes(held) !== HEADER_BYTES) throw this.#damage("invalid header length");
    this.#part = "header";
    this.#wanted = HEADER_BYTES;
    return null;
  }

  #passOn(held: Buffer): Uint8Array {
    this.#part = "plain";
    return Buffer.from(held);
  }

  #openerFor(header: Buffer): ChunkOpener {
    try {
      checkedBackupFormat(header);
    } catch (error) {
      if (!(error instanceof WireError)) throw error;
      throw this.#damage(error.message, error);
    }
    if (this.#keys === null)
      throw new CommandFailed(`${this.#path} is encrypted: specify its key with --key-file`);
    const body = header.subarray(HEADER_START_BYTES, HEADER_START_BYTES + HEADER_BODY_BYTES);
    const opener = ChunkOpener.find(body, this.#keys.keys);
    if (opener === null)
      throw new CommandFailed(`${this.#path} was encrypted with a key that is not in ${this.#keys.path}`);
    return opener;
  }

  #chunk(held: Buffer): Uint8Array {
    const head = held.subarray(0, CHUNK_HEAD_BYTES);
    const content = this.#opener?.open(head, held.subarray(CHUNK_HEAD_BYTES), this.#chunks) ?? null;
    if (content === null) throw this.#damage("authentication failed: the data was modified or misplaced");
    this.#chunks++;
    this.#expect(readChunkHead(head)?.last === true ? "end" : "chunk-head", CHUNK_HEAD_BYTES);
    return content;
  }

  /** Goes on behind the part that is in the buffer. */
  #expect(part: Part, bytes: number): void {
    this.#part = part;
    this.#offset += this.#held;
    this.#held = 0;
    this.#wanted = bytes;
  }

  #damage(message: string, cause?: unknown): BackupFault {
    return new BackupFault("damaged", message, this.#offset, null, cause);
  }
}
