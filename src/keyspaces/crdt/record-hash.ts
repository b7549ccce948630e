/**
 * Hashes keys, and versions of them, for comparing replicas: every write needs the one of its key once and of two versions. Its 64 bits detect
 * accidents, not attacks. Replicas compare them, so they must never change.
 */
import type { BootNonce } from "../../foundation/base/ids.ts";
import type { LwwRecord } from "./lww-map.ts";

const FIRST = 0x9747b28c | 0;
const SECOND = 0x3c6ef372 | 0;
const MS_HIGH = 2 ** 32;

export class RecordHash {
  /** Of the key alone. */
  lane = 0;
  /** Of the key and a version of it. */
  first = 0;
  second = 0;
  #keyFirst = FIRST;
  #keySecond = SECOND;
  /** Most records that are hashed one after the other are of one writer. */
  #writer: BootNonce | null = null;
  #writerHigh = 0;
  #writerLow = 0;

  key(key: string): void {
    let first = FIRST ^ key.length;
    let second = SECOND ^ key.length;
    for (let at = 0; at < key.length; at++) {
      const unit = key.charCodeAt(at) + 1;
      first = Math.imul(first ^ unit, 0x01000193);
      first ^= first >>> 15;
      second = Math.imul(second ^ unit, 0x85ebca6b);
      second = (second << 13) | (second >>> 19);
    }
    this.#keyFirst = first;
    this.#keySecond = second;
    this.lane = finish(first);
  }

  /** Of the key that was hashed last. */
  version({ value, stamp }: LwwRecord): void {
    if (stamp.writer !== this.#writer) {
      this.#writer = stamp.writer;
      this.#writerHigh = Number.parseInt(stamp.writer.slice(0, 8), 16) | 0;
      this.#writerLow = Number.parseInt(stamp.writer.slice(8), 16) | 0;
    }
    const count = 2 * stamp.count + (value === null ? 1 : 0);
    const high = Math.floor(stamp.ms / MS_HIGH);
    const low = stamp.ms | 0;
    this.first = finish(mix(mix(mix(this.#keyFirst, low), high ^ (count << 8)), this.#writerHigh));
    this.second = finish(mix(mix(mix(this.#keySecond, count), low), this.#writerLow));
  }
}

function mix(lane: number, word: number): number {
  const mixed = Math.imul(lane ^ word, 0x85ebca6b);
  return (mixed ^ (mixed >>> 13)) | 0;
}

function finish(lane: number): number {
  let mixed = Math.imul(lane ^ (lane >>> 16), 0x85ebca6b);
  mixed = Math.imul(mixed ^ (mixed >>> 13), 0xc2b2ae35);
  return (mixed ^ (mixed >>> 16)) >>> 0;
}
