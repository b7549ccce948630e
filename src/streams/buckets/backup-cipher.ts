/**
 * The format of an encrypted backup: a whole backup, unchanged, cut into chunks that nobody can read, make or move without the key.
 *
 *   file   = header chunk* last-chunk
 *   header = that of all backups, with format 2, and in it: salt 32 | check 16
 *   chunk  = u8 last (0 or 1) | u32 length | nonce 12 | that many bytes, encrypted | tag 16
 *
 * Each file has a key of its own, from the salt and a key of the key file. The check tells whether that is the right one. Each chunk is
 * AES-256-GCM, bound to its head and its number. So a chunk that is changed, missing, swapped or of another file does not open, and a
 * file without its last one was cut. @see docs/decisions/0013-backups.md
 */
import { createCipheriv, createDecipheriv, hkdfSync, randomBytes, timingSafeEqual } from "node:crypto";
import { ENCRYPTED_BACKUP_FORMAT, encodeHeaderOf } from "../backup/format/backup-codec.ts";

const ALGORITHM = "aes-256-gcm";
const PURPOSE = "crema backup file";
const SALT_BYTES = 32;
const KEY_BYTES = 32;
const CHECK_BYTES = 16;
const LENGTH_AT = 1;
const NONCE_AT = 5;
const NONCE_BYTES = 12;
const TAG_BYTES = 16;

/** The most that one chunk holds. */
export const CHUNK_BYTES_MAX = 64 * 1024;
export const CHUNK_HEAD_BYTES = NONCE_AT + NONCE_BYTES;
/** A chunk without its content. */
export const CHUNK_OVERHEAD_BYTES = CHUNK_HEAD_BYTES + TAG_BYTES;
export const HEADER_BODY_BYTES = SALT_BYTES + CHECK_BYTES;

/** What `head` of {@link CHUNK_HEAD_BYTES} says of its chunk. */
export interface ChunkHead {
  readonly last: boolean;
  /** Of all that follows the head. */
  readonly sealedBytes: number;
}

/** null if no chunk begins like this. */
export function readChunkHead(head: Buffer): ChunkHead | null {
  const last = head.readUInt8(0);
  const length = head.readUInt32BE(LENGTH_AT);
  if (last > 1 || length > CHUNK_BYTES_MAX) return null;
  return { last: last === 1, sealedBytes: length + TAG_BYTES };
}

/** Encrypts one file. */
export class ChunkSealer {
  readonly header: Uint8Array;
  readonly #key: Buffer;
  /** Never the same twice, not even for a chunk that is written again with other content. */
  #seals = 0;

  constructor(key: Buffer) {
    const salt = randomBytes(SALT_BYTES);
    const own = fileKey(key, salt);
    this.#key = own.key;
    this.header = encodeHeaderOf(ENCRYPTED_BACKUP_FORMAT, Buffer.concat([salt, own.check]));
  }

  /** The chunk with this `number`, counted from 0. */
  seal(content: Uint8Array, number: number, last: boolean): Uint8Array {
    const head = Buffer.alloc(CHUNK_HEAD_BYTES);
    head.writeUInt8(last ? 1 : 0, 0);
    head.writeUInt32BE(content.length, LENGTH_AT);
    head.writeUIntBE(this.#seals++, CHUNK_HEAD_BYTES - 6, 6);
    const cipher = createCipheriv(ALGORITHM, this.#key, head.subarray(NONCE_AT)).setAAD(
      boundTo(head, number),
    );
    return Buffer.concat([head, cipher.update(content), cipher.final(), cipher.getAuthTag()]);
  }
}

/** Decrypts one file. */
export class ChunkOpener {
  readonly #key: Buffer;

  private constructor(key: Buffer) {
    this.#key = key;
  }

  /** For the file whose header has `body`; null if it was encrypted with none of `keys`. */
  static find(body: Uint8Array, keys: readonly Buffer[]): ChunkOpener | null {
    for (const each of keys) {
      const { key, check } = fileKey(each, body.subarray(0, SALT_BYTES));
      if (timingSafeEqual(check, body.subarray(SALT_BYTES))) return new ChunkOpener(key);
    }
    return null;
  }

  /** What is in the chunk with this `number`; null if it is not as it was written, or was not written there. */
  open(head: Buffer, sealed: Uint8Array, number: number): Uint8Array | null {
    const tagAt = sealed.length - TAG_BYTES;
    const decipher = createDecipheriv(ALGORITHM, this.#key, head.subarray(NONCE_AT))
      .setAAD(boundTo(head, number))
      .setAuthTag(sealed.subarray(tagAt));
    const content = decipher.update(sealed.subarray(0, tagAt));
    try {
      decipher.final();
    } catch {
      // Node.js has one plain error for a tag that does not fit.
      return null;
    }
    return content;
  }
}

function fileKey(key: Buffer, salt: Uint8Array): { readonly key: Buffer; readonly check: Buffer } {
  const derived = Buffer.from(hkdfSync("sha256", key, salt, PURPOSE, KEY_BYTES + CHECK_BYTES));
  return { key: derived.subarray(0, KEY_BYTES), check: derived.subarray(KEY_BYTES) };
}

function boundTo(head: Buffer, number: number): Buffer {
  const bound = Buffer.alloc(8 + NONCE_AT);
  bound.writeBigUInt64BE(BigInt(number));
  head.copy(bound, 8, 0, NONCE_AT);
  return bound;
}
