/**
 * Remembers the keys that a leader has evicted under `lfu`, and learns from those that return: they pass probation, and they show whether
 * probation is too short or too long.
 *
 * The table is direct-mapped, so a new ghost displaces a random older one. A slot has a fingerprint (16 bits), the hand that chose the key
 * (1 bit) and that hand's count of victims at the time (15 bits, in coarse units). A false match only keeps a key longer.
 * @see Megiddo and Modha, "ARC: A Self-Tuning, Low Overhead Replacement Cache", FAST 2003
 */
import { hashText } from "../../store/collections/table-hash.ts";

export const PROBATION_HAND = 0;
export const MAIN_HAND = 1;
export type HandKind = typeof PROBATION_HAND | typeof MAIN_HAND;

/** The table is replaced when it has fewer than one or more than two slots per key, so it takes at most 8 bytes per key. */
const SLOTS_PER_KEY = 1.5;
/** Smaller shards count as this large, or their table would be replaced all the time. */
const KEYS_MIN = 16;
const TIME_BITS = 15;
const TIME_MASK = (1 << TIME_BITS) - 1;
/** The number of time units in which a hand evicts as many keys as the shard holds. */
const TURNOVER = 256;
/** A key that returns within this time would have stayed if its hand had somewhat more of the shard. */
const NEAR_MISS = 0.3 * TURNOVER;
const PROBATION_SHARE_START = 0.1;
const PROBATION_SHARE_MIN = 0.05;
const PROBATION_SHARE_MAX = 0.9;
const NO_SLOTS = new Int32Array(0);

export class Ghosts {
  /** The newest keys that are on probation, as a share of the shard. */
  probationShare = PROBATION_SHARE_START;
  #slots = NO_SLOTS;
  #keys = KEYS_MIN;
  /** The clock of each hand, which advances with its victims. */
  readonly #times: [number, number] = [0, 0];

  /** Records that `hand` has evicted `key` from a shard with `keys` keys. */
  add(key: string, hand: HandKind, keys: number): void {
    this.#keys = Math.max(KEYS_MIN, keys);
    if (this.#slots.length < this.#keys) this.#slots = new Int32Array(Math.ceil(SLOTS_PER_KEY * this.#keys));
    this.#times[hand] += TURNOVER / this.#keys;
    const hash = hashText(key, 0);
    this.#slots[(hash >>> 1) % this.#slots.length] =
      (fingerprintOf(hash) << 16) | (hand << TIME_BITS) | (this.#times[hand] & TIME_MASK);
  }

  /** Notes that `key` is being created. Returns whether it was evicted lately. */
  readmit(key: string): boolean {
    const slots = this.#slots;
    if (slots.length === 0) return false;
    const hash = hashText(key, 0);
    const at = (hash >>> 1) % slots.length;
    const ghost = slots[at] as number;
    if (ghost >>> 16 !== fingerprintOf(hash)) return false;
    slots[at] = 0;
    const hand = ((ghost >>> TIME_BITS) & 1) as HandKind;
    const age = (this.#times[hand] - (ghost & TIME_MASK)) & TIME_MASK;
    if (age < NEAR_MISS) {
      const share = this.probationShare + (hand === PROBATION_HAND ? 1 : -1) / this.#keys;
      this.probationShare = Math.min(PROBATION_SHARE_MAX, Math.max(PROBATION_SHARE_MIN, share));
    }
    return true;
  }

  /** Frees the table if it is too large for a shard of `keys`. */
  trim(keys: number): void {
    if (this.#slots.length > 2 * Math.max(KEYS_MIN, keys)) this.clear();
  }

  clear(): void {
    this.#slots = NO_SLOTS;
  }
}

/** Returns the fingerprint of a hash. It is never 0, which marks an empty slot. */
function fingerprintOf(hash: number): number {
  return hash >>> 16 || 1;
}
