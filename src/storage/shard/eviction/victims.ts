/**
 * Which keys a leader proposes to remove: the least used ones if memory is short, and those that were not
 * used for the idle time. Choosing changes no state that replicas share.
 *
 * `lru` is CLOCK. The main hand walks over the keys. If a key was used since the last pass, its counter is lowered and it stays; otherwise
 * it is a victim. That hand never takes a recently used key, whatever its counter says.
 *
 * `lfu` is S3-FIFO with an adaptive small queue. The probation hand comes first, and takes new keys that were not used again. The main hand
 * supplies the remaining victims, with a counter of three bits.
 * @see Yang et al., "FIFO queues are all you need for cache eviction", SOSP 2023
 * @see docs/decisions/0012-eviction.md for the measurements
 */

import { guardedKeyOf, LOADING } from "../../../foundation/base/computed-keys.ts";
import type { VolatilePolicy } from "../../../foundation/base/eviction-policy.ts";
import { isCheckpointKey } from "../../../foundation/base/import-keys.ts";
import { isTagRecord } from "../../store/computed-index.ts";
import { cooled, USES_MAX, usesOf, withoutUses } from "../../store/heat.ts";
import type { Entry, ExpiryItem, KeyCursor, Keyspace } from "../../store/keyspace.ts";
import { entryBytes } from "../../store/memory-cost.ts";
import type { EvictItem } from "../ops/evict.ts";
import type { ShardState } from "../shard-state.ts";
import { MAIN_HAND, PROBATION_HAND } from "./ghosts.ts";
import { RECENT_EPOCHS } from "./key-usage.ts";

/** A prime above any number of keys: a lap visits every position once, in an order that has nothing to do with the expiries. */
const STRIDE = 2_654_435_761;
/** The keys at the top of the expiry index that are sorted for one proposal. */
const SOONEST_MAX = 2_048;

/** A clock hand over only the keys that have an expiry, so that a step costs the same however few they are. */
class ExpiringHand {
  readonly #shard: ShardState;
  #position = 0;
  /** The keys that are left to visit, the soonest last; null: the hand strides. */
  #soonest: ExpiryItem[] | null = null;
  key = "";
  entry: Entry | undefined = undefined;

  constructor(shard: ShardState) {
    this.#shard = shard;
  }

  /** Begins a choice of victims. `bySoonest`: visits keys in the order of their expiry. */
  begin(bySoonest: boolean): void {
    const { keyspace } = this.#shard;
    const length = Math.min(keyspace.expiring, SOONEST_MAX);
    this.#soonest = bySoonest
      ? Array.from({ length }, (_, at) => keyspace.expiringAt(at)).sort(
          (a, b) => b.expiresAtMs - a.expiresAtMs,
        )
      : null;
  }

  /** Moves to the next key, and sets `key` and `entry`. Returns false if there is none. */
  next(): boolean {
    const { keyspace } = this.#shard;
    if (keyspace.expiring === 0) return false;
    this.#position = (this.#position + STRIDE) % keyspace.expiring;
    const item = this.#soonest === null ? keyspace.expiringAt(this.#position) : this.#soonest.pop();
    if (item === undefined) return false;
    this.key = item.key;
    this.entry = keyspace.get(item.key);
    return true;
  }

  /** Drops its references to the keys. */
  end(): void {
    this.#soonest = null;
    this.entry = undefined;
  }
}

/** Keys that a volatile policy compares for one victim. */
const SAMPLE_KEYS_MAX = 32;
/** Laps over a small shard for one proposal: enough to age and cool any key. */
const LAPS_MAX = 32;
/** What a hand walks for one victim on average, rounded up. */
const STEPS_PER_VICTIM = 2;
/** Keys other than victims that the hands pass for one proposal, which bounds the pause. */
const SKIPS_MAX = 20_000;
/** Spared keys are evicted like others when they hold more than this many times the bytes of those. */
const SPARED_RATIO_MAX = 8;
/** Bytes of keys in one proposal: keys can be long. */
const ITEM_BYTES_MAX = 256 * 1024;

/** What is to be freed: accounted bytes and keys. */
export interface Wanted {
  readonly bytes: number;
  readonly entries: number;
}

export class Victims {
  readonly #shard: ShardState;
  readonly #hand: ClockHand;
  readonly #idleHand: ClockHand;
  readonly #expiringHand: ExpiringHand;
  readonly #probationHand = new ProbationHand();
  /** Victims that were chosen here and are not known to be removed yet. */
  #chosenHere = 0;
  #skipsLeft = 0;
  /** Keys that the main hand has passed since the last evictable one that was not recent. */
  #stepsWithoutOldKey = 0;
  /** The current choice has passed keys that a later one need not pass again, or may take. */
  #hasAdvanced = false;
  /** What the hand has passed since it last decided on `#evictsSpared`, which it does once per lap. */
  #passed = { keys: 0, evictableBytes: 0, sparedBytes: 0 };
  #evictsSpared = false;

  constructor(shard: ShardState) {
    this.#shard = shard;
    this.#hand = new ClockHand(shard);
    this.#idleHand = new ClockHand(shard);
    this.#expiringHand = new ExpiringHand(shard);
  }

  /** Keys whose removal frees what is `wanted`, up to `keysMax` of them. Fewer if {@link Victims.wasInterrupted}. With a `volatile` policy, only keys that expire. */
  coldest(wanted: Wanted, keysMax: number, volatile: VolatilePolicy | null = null): EvictItem[] {
    const { keyspace, meter, usage, costs } = this.#shard;
    const countsUses = volatile !== "volatile-ttl" && volatile !== "volatile-random";
    const hasProbation = countsUses && meter?.countsUses === true;
    if (hasProbation) this.#probationHand.begin(keyspace, usage.ghosts.probationShare);
    else this.#forgetProbation();
    this.#expiringHand.begin(volatile === "volatile-ttl");
    const chosen = new Map<string, number>();
    this.#skipsLeft = Math.min(SKIPS_MAX, keyspace.size * LAPS_MAX);
    this.#hasAdvanced = false;
    let bytes = 0;
    let itemBytes = 0;
    while (bytes < wanted.bytes || chosen.size < wanted.entries) {
      if (chosen.size >= keysMax || itemBytes >= ITEM_BYTES_MAX) break;
      const unproven = this.#nextUnproven(volatile !== null);
      const key =
        unproven ?? (volatile === null ? this.#nextUnused(chosen) : this.#nextExpiring(countsUses, chosen));
      const entry = key === null ? undefined : keyspace.get(key);
      if (key === null || entry === undefined) break;
      chosen.set(key, entry.version);
      if (hasProbation) usage.ghosts.add(key, unproven === null ? MAIN_HAND : PROBATION_HAND, keyspace.size);
      bytes += entryBytes(costs, key, entry.valueBytes, entry.hasExpiry);
      itemBytes += key.length;
    }
    this.#expiringHand.end();
    this.#probationHand.end();
    this.#chosenHere += chosen.size;
    return [...chosen].map(([key, version]) => ({ key, version }));
  }

  /** Whether the last {@link Victims.coldest} stopped at its bound on the pause, and another call will get further. */
  get wasInterrupted(): boolean {
    return this.#skipsLeft <= 0 && this.#hasAdvanced;
  }

  /**
   * Keys that were not used for at least `idleMs`, among the next `stepsMax` of a hand of its own; up to
   * `keysMax`. Costs O(steps).
   */
  idle(idleMs: number, stepsMax: number, keysMax: number): EvictItem[] {
    const { meter } = this.#shard;
    if (meter === null) return [];
    const items: EvictItem[] = [];
    let itemBytes = 0;
    const steps = Math.min(stepsMax, this.#shard.keyspace.size);
    for (let step = 0; step < steps && items.length < keysMax && itemBytes < ITEM_BYTES_MAX; step++) {
      const hand = this.#idleHand;
      if (!hand.next() || hand.entry === undefined) break;
      if (meter.idleMs(hand.entry.heat) < idleMs) continue;
      if (retentionOf(this.#shard, hand.key, hand.entry) !== "evictable") continue;
      items.push({ key: hand.key, version: hand.entry.version });
      itemBytes += hand.key.length;
    }
    return items;
  }

  /**
   * This many victims were removed. If another replica chose them, this replica's hand walks as far as the
   * other's must have. So uses fade here as well, and if this replica leads one day, it knows which keys were
   * used recently.
   */
  keepPace(victims: number): void {
    const own = Math.min(this.#chosenHere, victims);
    this.#chosenHere -= own;
    if (own < victims) this.#forgetProbation();
    if (this.#shard.meter?.isNeeded !== true) return;
    const hand = this.#hand;
    for (let step = (victims - own) * STEPS_PER_VICTIM; step > 0 && hand.next(); step--) {
      const { entry } = hand;
      if (entry !== undefined && usesOf(entry.heat) > 0) entry.heat = cooled(entry.heat);
    }
  }

  /** @see ClockHand.sweep */
  sweep(): void {
    this.#hand.sweep();
    this.#idleHand.sweep();
    this.#shard.usage.ghosts.trim(this.#shard.keyspace.size);
  }

  #forgetProbation(): void {
    this.#probationHand.reset();
    this.#shard.usage.ghosts.clear();
  }

  /** The next key that ends its probation unused. The others start again without uses: a burst after a write says little about later use. */
  #nextUnproven(onlyExpiring: boolean): string | null {
    const hand = this.#probationHand;
    for (; this.#skipsLeft > 0 && hand.next(); this.#skipsLeft--) {
      const { key, entry } = hand;
      this.#hasAdvanced = true;
      if (entry === undefined || (onlyExpiring && !entry.hasExpiry)) continue;
      if (usesOf(entry.heat) > 0) entry.heat = withoutUses(entry.heat);
      else if (retentionOf(this.#shard, key, entry) === "evictable") return key;
    }
    return null;
  }

  /** The next key that is neither used nor recent. Neighbours in order of creation may all be hot, so the bound on the pause forces no victim. */
  #nextUnused(chosen: ReadonlyMap<string, number>): string | null {
    const { usage, keyspace } = this.#shard;
    const hand = this.#hand;
    for (; this.#skipsLeft > 0 && hand.next(); this.#skipsLeft--) {
      const { key, entry } = hand;
      this.#stepsWithoutOldKey++;
      if (entry === undefined || chosen.has(key) || !this.#mayEvict(key, entry)) continue;
      this.#hasAdvanced = true;
      const { heat } = entry;
      if (usage.ageOf(heat) >= RECENT_EPOCHS) {
        this.#stepsWithoutOldKey = 0;
        if (usesOf(heat) === 0) return key;
        entry.heat = cooled(heat);
      } else if (this.#stepsWithoutOldKey > keyspace.size) {
        // Only recent keys are left, so the least recent of them have to go.
        this.#stepsWithoutOldKey = 0;
        usage.endEpoch();
      }
    }
    return null;
  }

  /** Likewise among the keys that expire. The hand samples them, so the coldest of a few is not among the hottest. */
  #nextExpiring(countsUses: boolean, chosen: ReadonlyMap<string, number>): string | null {
    const hand = this.#expiringHand;
    let coldest: string | null = null;
    let coldestRank = Number.POSITIVE_INFINITY;
    for (let step = 0; step < SAMPLE_KEYS_MAX && hand.next(); step++) {
      const { key, entry } = hand;
      if (entry === undefined || chosen.has(key)) continue;
      if (!this.#mayEvict(key, entry)) {
        if (this.#skipsLeft-- > 0) step--;
        continue;
      }
      const { heat } = entry;
      const recency = Math.max(0, RECENT_EPOCHS - this.#shard.usage.ageOf(heat));
      const rank = recency * (USES_MAX.lfu + 1) + usesOf(heat);
      if (rank === 0 || !countsUses) return key;
      if (recency === 0) entry.heat = cooled(heat);
      if (rank >= coldestRank) continue;
      coldest = key;
      coldestRank = rank;
    }
    return coldest;
  }

  /** Counts a key that the hand passes, and returns whether it can be a victim. */
  #mayEvict(key: string, entry: Entry): boolean {
    const retention = retentionOf(this.#shard, key, entry);
    const passed = this.#passed;
    if (retention === "evictable")
      passed.evictableBytes += entryBytes(this.#shard.costs, key, entry.valueBytes, false);
    else if (retention === "spared")
      passed.sparedBytes += entryBytes(this.#shard.costs, key, entry.valueBytes, false);
    if (++passed.keys >= this.#shard.keyspace.size) {
      this.#evictsSpared = passed.sparedBytes > passed.evictableBytes * SPARED_RATIO_MAX;
      this.#passed = { keys: 0, evictableBytes: 0, sparedBytes: 0 };
    }
    return retention === "evictable" || (retention === "spared" && this.#evictsSpared);
  }
}

/**
 * `pinned`: never evicted. `spared`: never idle, and evicted only when little else is left in the shard; these keys all expire by themselves.
 */
export type Retention = "evictable" | "spared" | "pinned";

/** Rate limits and load guards have shorter values. */
const SPECIAL_VALUE_BYTES_MAX = 80;
/** What `take-tokens` stores: two or three numbers. */
const RATE_LIMIT_STATE = /^[\d.e+]{1,24}( [\d.e+]{1,24}){1,2}$/;

/**
 * Which keys eviction must spare, because losing them costs more than a cached value. Only the leader's choice of victims depends on this, so
 * replicas of different releases stay equal.
 */
function retentionOf({ locks }: ShardState, key: string, entry: Entry): Retention {
  if (!entry.isString) return isTagRecord(key, entry) ? "pinned" : "evictable";
  if (isCheckpointKey(key) || locks.leases.has(key, entry.version)) return "pinned";
  if (!entry.hasExpiry || entry.valueBytes > SPECIAL_VALUE_BYTES_MAX) return "evictable";
  const value = entry.value as string;
  if (key.startsWith("rate:") && RATE_LIMIT_STATE.test(value)) return "spared";
  return guardedKeyOf(key) !== null && value === LOADING ? "spared" : "evictable";
}

/** A hand without a place starts this share of the shard before the end of probation, which is enough for the first evictions. */
const START_SHARE = 1 / 32;

/**
 * Visits each key once, when it ceases to be among the newest of its shard. Keys lie in order of creation, so those ahead of this hand are the
 * small queue of S3-FIFO, and no key has to move. Its place is a revision, which stays valid through splits and flushes.
 */
class ProbationHand {
  /** Keys created up to this revision have passed; null: the hand has no place yet. */
  #passedRevision: number | null = null;
  #dueRevision = 0;
  #cursor: KeyCursor | null = null;
  key = "";
  entry: Entry | undefined = undefined;

  /** Begins a choice of victims, in which the hand stays out of the newest `share` of the keys. */
  begin(keyspace: Keyspace, share: number): void {
    this.#passedRevision ??= keyspace.revisionBeforeNewest(share + START_SHARE);
    this.#dueRevision = keyspace.revisionBeforeNewest(share);
    this.#cursor = keyspace.cursor(this.#passedRevision);
  }

  /** Moves to the next key whose probation is over, and sets `key` and `entry`. Returns false if there is none. */
  next(): boolean {
    const cursor = this.#cursor;
    if (cursor === null || !cursor.next() || cursor.entry.createdRevision > this.#dueRevision) {
      this.end();
      return false;
    }
    this.key = cursor.key;
    this.entry = cursor.entry;
    this.#passedRevision = cursor.entry.createdRevision;
    return true;
  }

  /** Drops its references to the keys. */
  end(): void {
    this.#cursor = null;
    this.entry = undefined;
  }

  /** Forgets its place, so that keys which another leader or policy has kept are not put on probation again. */
  reset(): void {
    this.#passedRevision = null;
  }
}

/**
 * A clock hand that walks around the keys of a shard in order of creation, also while they change. It keeps
 * its place between calls, so a step costs the same in a shard of any size.
 *
 * A lap ends at the keys that were created after it started. Otherwise the hand would follow the newest keys
 * and never return to the old ones.
 */
class ClockHand {
  readonly #shard: ShardState;
  #keyspace: Keyspace | null = null;
  #cursor: KeyCursor | null = null;
  #lapRevision = 0;
  key = "";
  entry: Entry | undefined = undefined;

  constructor(shard: ShardState) {
    this.#shard = shard;
  }

  /**
   * Moves to the next key, or from the last one to the first, and sets `key` and `entry`. Returns false if
   * there is none.
   */
  next(): boolean {
    const { keyspace, revision } = this.#shard;
    if (keyspace === this.#keyspace && this.#cursor !== null && this.#step(this.#cursor)) return true;
    this.#keyspace = keyspace;
    this.#lapRevision = revision;
    this.#cursor = keyspace.cursor();
    return this.#step(this.#cursor);
  }

  /** Drops the reference to a keyspace that has been replaced, so that its memory is freed. Called after an entry that has replaced it. */
  sweep(): void {
    if (this.#cursor === null || this.#shard.keyspace === this.#keyspace) return;
    this.#cursor = null;
    this.#keyspace = null;
    this.entry = undefined;
  }

  #step(cursor: KeyCursor): boolean {
    if (!cursor.next() || cursor.entry.createdRevision > this.#lapRevision) return false;
    this.key = cursor.key;
    this.entry = cursor.entry;
    return true;
  }
}
