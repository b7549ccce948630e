/**
 * Limits the bytes of large writes that one node or client has sent, to all shards, and that are not answered yet. More would only lengthen
 * the queues of the leaders, in front of everybody else's requests, and leave a slower follower far behind. Further large writes wait in
 * their lanes, where they can still be refused without ambiguity.
 *
 * Any number of senders share the leaders, so the window halves while responses are slow, and grows again with each prompt one.
 * @see docs/decisions/0081-overload.md
 */
import { LARGE_WRITE_BYTES_MIN } from "../../foundation/scheduler/transit-budget.ts";

const MIB = 1024 * 1024;
/** The largest window is what a leader sends to a follower at once. */
const WINDOW_BYTES = Object.freeze({ min: MIB / 4, max: 8 * MIB });
/** A prompt response adds this share of its write to the window. */
const GROWTH_SHARE = 1 / 4;
/** A response is slow after this time, which exceeds the round trips between continents. */
const SLOW_MS = 500;
/** Smaller writes do not wait in their lanes. On a node, they would wait there in front of the requests of other connections. */
const WAITING_BYTES_MIN = Object.freeze({ node: 64 * 1024, client: LARGE_WRITE_BYTES_MIN });
/** A write counts only for this long, because its shard may be down, or it may wait for a key lock whose release is queued behind it. */
const COUNTED_MS_MAX = 1_000;

interface CountedWrite {
  readonly bytes: number;
  /** The time of the first sweep that has seen the write. */
  sinceMs: number | null;
  isSlow: boolean;
}

export class WriteWindow {
  /** The age of the oldest counted write at the last sweep, which estimates what a further one would take. */
  roundTripMs = 0;
  readonly waitingBytesMin: number;
  readonly #writes = new Map<object, CountedWrite>();
  #bytes = 0;
  #bytesMax: number = WINDOW_BYTES.max;

  constructor(sender: keyof typeof WAITING_BYTES_MIN) {
    this.waitingBytesMin = WAITING_BYTES_MIN[sender];
  }

  get isFull(): boolean {
    return this.#bytes >= this.#bytesMax;
  }

  /** Whether several writes fill the window. A single one does so by its size alone. */
  get isCrowded(): boolean {
    return this.isFull && this.#writes.size > 1;
  }

  /** Counts a write or a batch of them, which is being sent for the first time. */
  add(write: object, bytes: number): void {
    this.#writes.set(write, { bytes, sinceMs: null, isSlow: false });
    this.#bytes += bytes;
  }

  /** Ends the count of `write`, if it has one. */
  remove(write: object): void {
    const counted = this.#bytes === 0 ? undefined : this.#writes.get(write);
    if (counted === undefined) return;
    this.#writes.delete(write);
    this.#bytes -= counted.bytes;
    if (!counted.isSlow)
      this.#bytesMax = Math.min(WINDOW_BYTES.max, this.#bytesMax + GROWTH_SHARE * counted.bytes);
  }

  sweep(nowMs: number): void {
    this.roundTripMs = 0;
    let hasBecomeSlow = false;
    for (const [write, counted] of this.#writes) {
      counted.sinceMs ??= nowMs;
      const ageMs = nowMs - counted.sinceMs;
      this.roundTripMs = Math.max(this.roundTripMs, ageMs);
      hasBecomeSlow ||= ageMs >= SLOW_MS && !counted.isSlow;
      counted.isSlow = ageMs >= SLOW_MS;
      if (ageMs >= COUNTED_MS_MAX) this.remove(write);
    }
    if (hasBecomeSlow) this.#bytesMax = Math.max(WINDOW_BYTES.min, this.#bytesMax / 2);
  }
}
