/**
 * The format of an encrypted backup: a whole backup, unchanged, in chunks that cannot be read, forged or reordered without the key.
 *
 *   file   = header chunk* last-chunk
 *   header = that of all backups, with format 2, and in it: salt 32 | check 16
 *   chunk  = u8 last (0 or 1) | u32 length | nonce 12 | that many bytes, encrypted | tag 16
 *
 * Each file has its own key, derived from the salt and a key of the key file. The check value identifies the right key. Each chunk is
 * AES-256-GCM, bound to its head and its number. So a chunk that is changed, missing, swapped or from another file fails
 * authentication, and a file without its last chunk is truncated. @see docs/decisions/0013-backups.md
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

/** The maximum plaintext size of one chunk. */
export const CHUNK_BYTES_MAX = 64 * 1024;
export const CHUNK_HEAD_BYTES = NONCE_AT + NONCE_BYTES;
/** The size of a chunk without its content. */
export const CHUNK_OVERHEAD_BYTES = CHUNK_HEAD_BYTES + TAG_BYTES;
export const HEADER_BODY_BYTES = SALT_BYTES + CHECK_BYTES;

/** The decoded first {@link CHUNK_HEAD_BYTES} bytes of a chunk. */
export interface ChunkHead {
  readonly last: boolean;
  /** The size of the ciphertext and tag that follow the head. */
  readonly sealedBytes: number;
}

/** Decodes the head of a chunk. Returns null if it is invalid. */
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
  /** The nonce counter. It never repeats. */
  #nextNonce = 0;

  constructor(key: Buffer) {
    const salt = randomBytes(SALT_BYTES);
    const own = fileKey(key, salt);
    this.#key = own.key;
    this.header = encodeHeaderOf(ENCRYPTED_BACKUP_FORMAT, Buffer.concat([salt, own.check]));
  }

  /** Encrypts `content` as the chunk with this `number`, counted from 0. */
  seal(content: Uint8Array, number: number, last: boolean): Uint8Array {
    const head = Buffer.alloc(CHUNK_HEAD_BYTES);
    head.writeUInt8(last ? 1 : 0, 0);
    head.writeUInt32BE(content.length, LENGTH_AT);
    head.writeUIntBE(this.#nextNonce++, CHUNK_HEAD_BYTES - 6, 6);
    const cipher = createCipheriv(ALGORITHM, this.#key, head.subarray(NONCE_AT)).setAAD(
      associatedData(head, number),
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

  /** Returns an opener for the file whose header has `body`; null if it was encrypted with none of `keys`. */
  static find(body: Uint8Array, keys: readonly Buffer[]): ChunkOpener | null {
    for (const each of keys) {
      const { key, check } = fileKey(each, body.subarray(0, SALT_BYTES));
      if (timingSafeEqual(check, body.subarray(SALT_BYTES))) return new ChunkOpener(key);
    }
    return null;
  }

  /** Decrypts the chunk with this `number`. Returns null if it was modified or moved. */
  open(head: Buffer, sealed: Uint8Array, number: number): Uint8Array | null {
    const tagAt = sealed.length - TAG_BYTES;
    const decipher = createDecipheriv(ALGORITHM, this.#key, head.subarray(NONCE_AT))
      .setAAD(associatedData(head, number))
      .setAuthTag(sealed.subarray(tagAt));
    const content = decipher.update(sealed.subarray(0, tagAt));
    try {
      decipher.final();
    } catch {
      // Node.js reports a wrong authentication tag only with a generic error.
      return null;
    }
    return content;
  }
}

function fileKey(key: Buffer, salt: Uint8Array): { readonly key: Buffer; readonly check: Buffer } {
  const derived = Buffer.from(hkdfSync("sha256", key, salt, PURPOSE, KEY_BYTES + CHECK_BYTES));
  return { key: derived.subarray(0, KEY_BYTES), check: derived.subarray(KEY_BYTES) };
}

function associatedData(head: Buffer, number: number): Buffer {
  const bound = Buffer.alloc(8 + NONCE_AT);
  bound.writeBigUInt64BE(BigInt(number));
  head.copy(bound, 8, 0, NONCE_AT);
  return bound;
}
