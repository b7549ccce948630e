/**
 * Records the use of a shard's keys in their heat. It belongs to one replica.
 *
 * A counter of uses cannot tell the hottest key from one that was used long ago, if no hand has passed either since. So each use also stores
 * the current epoch. An epoch ends when an eighth of the keys have been used in it, which makes it a coarse rank in LRU order at any request rate.
 */
import { EPOCH_MAX, epochOf, type HeatMeter, usesOf } from "../../store/heat.ts";
import { Ghosts } from "./ghosts.ts";

const EPOCHS_PER_KEYSPACE = 8;
/** A key whose age is below this is among the most recently used half. */
export const RECENT_EPOCHS = 4;

export class KeyUsage {
  readonly ghosts = new Ghosts();
  epoch = 1;
  #keysInEpoch = 0;

  /** Returns the heat of a new key. `keys` is the number of keys in the shard. */
  created(meter: HeatMeter, key: string, keys: number): number {
    this.#countKey(keys);
    return meter.used(this.epoch, this.ghosts.readmit(key) ? 1 : 0);
  }

  /** Returns `heat` after one more use, without allocating. `keys` is the number of keys in the shard. */
  touched(meter: HeatMeter, heat: number, keys: number): number {
    if (epochOf(heat) !== this.epoch) this.#countKey(keys);
    return meter.used(this.epoch, usesOf(heat) + 1);
  }

  /** Returns the epochs since the last use. They wrap around, so an old key can look young for a while, but never the reverse. */
  ageOf(heat: number): number {
    const epoch = epochOf(heat);
    return epoch === 0 ? EPOCH_MAX : (this.epoch - epoch + EPOCH_MAX) % EPOCH_MAX;
  }

  /** Makes all keys one epoch older. */
  endEpoch(): void {
    this.epoch = (this.epoch % EPOCH_MAX) + 1;
    this.#keysInEpoch = 0;
  }

  #countKey(keys: number): void {
    if (this.#keysInEpoch * EPOCHS_PER_KEYSPACE >= keys) this.endEpoch();
    this.#keysInEpoch++;
  }
}
