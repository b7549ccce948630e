/**
 * One datagram of gossip under a key of the cluster. The header stays readable, and what says it is bound in:
 *
 *   header 12, with the flag for encryption | key 1 | nonce 12 | body | tag 16
 */
import { createCipheriv, createDecipheriv, randomBytes } from "node:crypto";
import { SWIM_FLAG_ENCRYPTED, SWIM_FLAGS_AT, SWIM_HEADER_BYTES } from "../../swim-codec/swim-codec.ts";
import type { ClusterKey, KeyRing } from "./key-ring.ts";

const ALGORITHM = "aes-256-gcm";
const NONCE_BYTES = 12;
const TAG_BYTES = 16;
const NONCE_AT = SWIM_HEADER_BYTES + 1;
const BODY_AT = NONCE_AT + NONCE_BYTES;

/** Whether `datagram` says that it is encrypted. */
export function isSealed(datagram: Uint8Array): boolean {
  return ((datagram[SWIM_FLAGS_AT] ?? 0) & SWIM_FLAG_ENCRYPTED) !== 0;
}

export class Sealer {
  /**
   * Counts up from a random place, so that no two datagrams have the same: two processes of a million would have to begin within some
   * billions of each other, of 2^96.
   */
  readonly #nonce = randomBytes(NONCE_BYTES);

  seal(datagram: Uint8Array, key: ClusterKey): Uint8Array {
    increment(this.#nonce);
    const header = Buffer.from(datagram.subarray(0, SWIM_HEADER_BYTES));
    header[SWIM_FLAGS_AT] = (header[SWIM_FLAGS_AT] ?? 0) | SWIM_FLAG_ENCRYPTED;
    const cipher = createCipheriv(ALGORITHM, key.gossip, this.#nonce).setAAD(header);
    return Buffer.concat([
      header,
      keyByte(key),
      this.#nonce,
      cipher.update(datagram.subarray(SWIM_HEADER_BYTES)),
      cipher.final(),
      cipher.getAuthTag(),
    ]);
  }
}

/** What was sealed; null when no key of `ring` opens it, or somebody has changed it. */
export function open(sealed: Uint8Array, ring: KeyRing): Uint8Array | null {
  if (sealed.length < BODY_AT + TAG_BYTES) return null;
  for (const key of ring.keys) {
    if (keyByte(key)[0] !== sealed[SWIM_HEADER_BYTES]) continue;
    const opened = openWith(sealed, key);
    if (opened !== null) return opened;
  }
  return null;
}

/** The nonce of a sealed datagram, as a text. */
export function nonceOf(sealed: Uint8Array): Buffer {
  return Buffer.from(sealed.subarray(NONCE_AT, BODY_AT));
}

function openWith(sealed: Uint8Array, key: ClusterKey): Uint8Array | null {
  const header = Buffer.from(sealed.subarray(0, SWIM_HEADER_BYTES));
  const tagAt = sealed.length - TAG_BYTES;
  const decipher = createDecipheriv(ALGORITHM, key.gossip, sealed.subarray(NONCE_AT, BODY_AT))
    .setAAD(header)
    .setAuthTag(sealed.subarray(tagAt));
  const body = decipher.update(sealed.subarray(BODY_AT, tagAt));
  try {
    decipher.final();
  } catch {
    // Node.js has one plain error for a tag that does not fit.
    return null;
  }
  header[SWIM_FLAGS_AT] = (header[SWIM_FLAGS_AT] ?? 0) & ~SWIM_FLAG_ENCRYPTED;
  return Buffer.concat([header, body]);
}

/** Tells the few keys of a ring apart; who has the same one tries both. */
function keyByte({ id }: ClusterKey): Buffer {
  return Buffer.from(id.slice(0, 2), "hex");
}

function increment(counter: Buffer): void {
  for (let at = counter.length - 1; at >= 0; at--) {
    counter[at] = ((counter[at] ?? 0) + 1) & 255;
    if (counter[at] !== 0) return;
  }
}
