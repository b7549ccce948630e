/**
 * Keys as the engine takes them: bytes in a `DataView`, followed by zeros up to a multiple of 8, with their hash.
 */
import { Buffer } from "node:buffer";
import { types } from "node:util";
import { CremaError } from "../../../foundation/base/errors.ts";
import { LOCAL_KEY_BYTES_MAX } from "../../../foundation/base/limits.ts";
import { hasLoneSurrogate } from "../text.ts";
import type { KeyHash } from "./key-hash.ts";
import { padded } from "./layout.ts";
import { setBytes } from "./value-bytes.ts";

/** Zeros after a key. The hasher reads one word beyond it. */
const SLACK_BYTES = 16;
const STAGE_BYTES = 256;
/** Longer keys are copied by Node.js, which is faster per byte but costs a call. */
const SHORT_BYTES_MAX = 56;
const SLAB_BYTES = 8_192;

export class Key {
  readonly hasher: KeyHash;
  view: DataView;
  offset = 0;
  byteLength = 0;
  hash = 0;

  constructor(hasher: KeyHash, view: DataView) {
    this.hasher = hasher;
    this.view = view;
  }

  /** Makes this the key of `byteLength` bytes at `offset`. */
  point(view: DataView, offset: number, byteLength: number): this {
    this.view = view;
    this.offset = offset;
    this.byteLength = byteLength;
    this.hash = this.hasher.hash(view, offset, byteLength);
    return this;
  }

  /** Returns a view of the key's bytes, not a copy. */
  bytes(): Buffer {
    return Buffer.from(this.view.buffer, this.view.byteOffset + this.offset, this.byteLength);
  }
}

/** Converts the keys of callers. The result is valid until the next conversion, so no call allocates. */
export class KeyStage {
  #bytes = Buffer.alloc(STAGE_BYTES);
  #view = viewOf(this.#bytes);
  readonly #key: Key;

  constructor(hasher: KeyHash) {
    this.#key = new Key(hasher, this.#view);
  }

  /** Converts a key. Throws `TypeError` for an argument of the wrong type, and CREMA_KEY_INVALID for an invalid key. */
  load(key: unknown): Key {
    const length = copyShortKey(key, this.#bytes, this.#view, 0);
    return length === 0 ? this.#loadOther(key) : this.#key.point(this.#view, 0, length);
  }

  #loadOther(key: unknown): Key {
    if (key instanceof Key) return key.hasher === this.#key.hasher ? key : this.load(key.bytes());
    let length: number;
    if (typeof key === "string") length = this.#encode(key);
    // Not `instanceof`: under Jest, arrays may come from another realm.
    else if (types.isUint8Array(key)) length = this.#copy(key);
    else throw new TypeError("a key must be a string, a Uint8Array or a prepared key");
    padKey(this.#view, length);
    return this.#key.point(this.#view, 0, length);
  }

  #encode(key: string): number {
    const length = Buffer.byteLength(key);
    this.#reserve(length);
    if (length !== key.length && hasLoneSurrogate(key))
      throw new CremaError(
        "CREMA_KEY_INVALID",
        "a key must not contain a lone surrogate, which UTF-8 cannot encode",
      );
    return this.#bytes.write(key);
  }

  #copy(key: Uint8Array): number {
    this.#reserve(key.length);
    this.#bytes.set(key);
    return key.length;
  }

  #reserve(length: number): void {
    if (length === 0 || length > LOCAL_KEY_BYTES_MAX)
      throw new CremaError(
        "CREMA_KEY_INVALID",
        `a key must have 1 to ${LOCAL_KEY_BYTES_MAX} bytes, got ${length}`,
      );
    if (length + SLACK_BYTES <= this.#bytes.length) return;
    this.#bytes = Buffer.alloc(2 * length + SLACK_BYTES);
    this.#view = viewOf(this.#bytes);
  }
}

/** Copies a short key of bytes or ASCII, and its padding, to the memory of `bytes` and `view`. Returns its length, or 0 for any other argument. */
export function copyShortKey(key: unknown, bytes: Uint8Array, view: DataView, offset: number): number {
  if (typeof key === "string") return copyShortText(key, view, offset);
  if (!(key instanceof Uint8Array)) return 0;
  const { length } = key;
  if (length === 0 || length > SHORT_BYTES_MAX) return 0;
  setBytes.call(bytes, key, offset);
  padKey(view, offset + length);
  return length;
}

function copyShortText(key: string, view: DataView, offset: number): number {
  const { length } = key;
  if (length > SHORT_BYTES_MAX) return 0;
  let allUnits = 0;
  let at = 0;
  for (; at + 4 <= length; at += 4) {
    const first = key.charCodeAt(at);
    const second = key.charCodeAt(at + 1);
    const third = key.charCodeAt(at + 2);
    const fourth = key.charCodeAt(at + 3);
    allUnits |= first | second | third | fourth;
    view.setInt32(offset + at, first | (second << 8) | (third << 16) | (fourth << 24), true);
  }
  for (; at < length; at++) {
    const unit = key.charCodeAt(at);
    allUnits |= unit;
    view.setUint8(offset + at, unit);
  }
  padKey(view, offset + length);
  return allUnits < 0x80 ? length : 0;
}

function padKey(view: DataView, end: number): void {
  view.setInt32(end, 0);
  view.setInt32(end + 4, 0);
}

let slab = new DataView(new ArrayBuffer(0));
let slabUsed = 0;

/** Returns a copy of a key that stays valid. Copies share buffers of 8 KiB, as small `Buffer`s do. */
export function retainedKey(key: Key): Key {
  const size = padded(key.byteLength + 4);
  if (slabUsed + size > slab.byteLength) {
    slab = new DataView(new ArrayBuffer(Math.max(size, SLAB_BYTES)));
    slabUsed = 0;
  }
  copyKey(key, slab, slabUsed);
  slabUsed += size;
  return new Key(key.hasher, slab).point(slab, slabUsed - size, key.byteLength);
}

/** Copies a key with its padding. */
export function copyKey({ view, offset, byteLength }: Key, target: DataView, targetOffset: number): void {
  for (let at = 0, end = padded(byteLength); at < end; at += 4)
    target.setInt32(targetOffset + at, view.getInt32(offset + at, true), true);
}

function viewOf(bytes: Buffer): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
}
