/**
 * Records when the tags of Next.js were revalidated, so that no revalidation is lost although any key can be evicted or expire.
 *
 * All records of a site are members of one sorted set, which disappears as a whole or not at all. The set has a random epoch, and an entry
 * is valid only in the epoch in which it was rendered. The set also has a clock, which each revalidation advances; an entry carries the
 * clock's value from before its rendering began. The clock never falls behind the wall time of a revalidation, so files of a build can be
 * placed on it too.
 */
import { createHash, randomInt } from "node:crypto";
import { isOutOfSpace } from "../../foundation/base/errors.ts";
import type { SortedSet } from "../api/collections/sorted-set.ts";
import type { CremaCache } from "../api/crema-cache.ts";
import { foreignKeyError } from "../api/foreign-keys.ts";

/** `stale`: an entry may be served while a new one is rendered. `expired`: it may not be served. */
export type TagState = "fresh" | "stale" | "expired";

/** A moment in the history of a site's tags. */
export interface Stamp {
  readonly epoch: number;
  readonly clock: number;
}

/** The second argument of a revalidation: entries become stale, and expire after `expire` seconds. */
export interface Durations {
  readonly expire?: number | undefined;
}

/** What a set of tags says about an entry. */
export interface TagReading {
  readonly now: Stamp;
  /** `since`: the stamp of the entry, which is optional in the stored format. */
  stateSince(since: Stamp | undefined): TagState;
  /** The state of a page that the build wrote at the wall time `builtMs`. */
  stateOfBuilt(builtMs: number): TagState;
}

/** How much older than its wall time data is assumed to be: this covers the duration of a build, and clocks that differ. */
export const WALL_MARGIN_MS = 3_600_000;
/** Tags share this many records, which bounds the set. A collision costs one needless rendering. */
const SLOTS = 2 ** 18;
const EPOCH = "epoch";
const CLOCK = "clock";
/** When a server noticed that the previous set was lost. */
const LOST = "lost";
const MEMBER = /^(?:epoch|clock|lost|[esup][0-9a-z]{1,4})$/;
/** Members that are read to tell a set without an epoch from an application's. */
const SAMPLE = 100;
const ATTEMPTS_MAX = 5;
const NEVER = Number.NEGATIVE_INFINITY;

/** The members of a tag: the clock at its last expiring and last staling revalidation, and the wall time at which stale entries expire. */
function membersOf(tag: string): readonly [expired: string, stale: string, until: string] {
  const slot = slotOf(tag);
  return [`e${slot}`, `s${slot}`, `u${slot}`];
}

function slotOf(name: string): string {
  return (createHash("sha256").update(name).digest().readUInt32BE(0) % SLOTS).toString(36);
}

export class NextTags {
  readonly #cache: CremaCache;
  readonly #records: SortedSet<string>;
  /** The epoch that this process saw last. */
  #epoch: number | null = null;

  constructor(cache: CremaCache, prefix: string) {
    this.#cache = cache;
    this.#records = cache.sortedSet(`${prefix}:tags`);
  }

  /** `page`: also finds out whether this page was rendered after its build. */
  async read(tags: readonly string[], page = ""): Promise<TagReading> {
    const unique = [...new Set(tags)];
    const members = [CLOCK, LOST, `p${slotOf(page)}`, ...unique.flatMap(membersOf)];
    const { epoch, scores } = await this.#scores(members);
    const [clock = NEVER, lostMs = NEVER, renderedMs = NEVER, ...ofTags] = scores;
    const stateAt = (since: number): TagState => {
      let state: TagState = "fresh";
      for (let at = 0; at < ofTags.length; at += 3) {
        const [expired = NEVER, stale = NEVER, untilMs = NEVER] = ofTags.slice(at, at + 3);
        if (expired > since || (stale > since && untilMs <= Date.now())) return "expired";
        if (stale > since) state = "stale";
      }
      return state;
    };
    return {
      now: { epoch, clock: Math.max(0, clock) },
      stateSince: (since) => (since?.epoch === epoch ? stateAt(since.clock) : "expired"),
      stateOfBuilt: (builtMs) => {
        const since = builtMs - WALL_MARGIN_MS;
        return lostMs > since || renderedMs > since ? "expired" : stateAt(since);
      },
    };
  }

  /** Records that `page` was rendered, so that its older file from the build is not served if the new entry is evicted. */
  async supersede(page: string): Promise<void> {
    await this.#records.raise([[`p${slotOf(page)}`, Date.now()]]);
  }

  async revalidate(tags: readonly string[], durations: Durations | undefined): Promise<void> {
    if (tags.length === 0) return;
    try {
      await this.#record(tags, durations);
    } catch (error) {
      if (!isOutOfSpace(error)) throw error;
      // Ending the epoch needs no memory, and expires every entry of the site.
      await this.#cache.delete(this.#records.key);
    }
  }

  async #record(tags: readonly string[], durations: Durations | undefined): Promise<void> {
    // The first read of a process checks that the key is no application's.
    if (this.#epoch === null) await this.#scores([]);
    const members = [...new Set(tags)].map(membersOf);
    const nowMs = Date.now();
    const [{ scores }] = await Promise.all([
      this.#scores(members.flatMap(([, stale, until]) => [stale, until])),
      this.#records.raise([[CLOCK, nowMs]]),
    ]);
    const clock = Math.max(nowMs, await this.#records.increment(CLOCK));
    // The set may have been lost since the increment, and no record may be ahead of the clock.
    const raised: [string, number][] = [[CLOCK, clock]];
    const staleMs = durations === undefined ? 0 : (durations.expire ?? Number.POSITIVE_INFINITY) * 1_000;
    for (const [at, [expired, stale]] of members.entries()) {
      const [wasStale = NEVER, untilMs = NEVER] = scores.slice(2 * at, 2 * at + 2);
      raised.push([staleMs > 0 ? stale : expired, clock]);
      // Entries whose stale period is over must not get a new one.
      if (wasStale !== NEVER && untilMs <= nowMs) raised.push([expired, wasStale]);
    }
    await Promise.all([
      ...(staleMs > 0 ? members.map(([, , until]) => this.#records.add(until, nowMs + staleMs)) : []),
      this.#records.raise(raised),
    ]);
  }

  /** Reads `members` together with the epoch, and begins an epoch if there is none. */
  async #scores(members: readonly string[]): Promise<{ epoch: number; scores: readonly number[] }> {
    for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
      const [epoch = null, ...scores] = await this.#records.scores([EPOCH, ...members]);
      const isLost = this.#epoch !== null && this.#epoch !== epoch;
      if (epoch !== null && !isLost) {
        this.#epoch = epoch;
        return { epoch, scores: scores.map((score) => score ?? NEVER) };
      }
      if (epoch === null && !(await this.#records.slice(0, SAMPLE)).every(({ value }) => MEMBER.test(value)))
        throw foreignKeyError(this.#records.key, "the tags of a site");
      if (isLost) await this.#records.raise([[LOST, Date.now()]]);
      if (epoch === null) await this.#records.addIfAbsent(EPOCH, randomInt(1, 2 ** 48));
      this.#epoch = epoch;
    }
    throw new Error(
      `the key '${this.#records.key}' was removed right after it was written; the cluster may be short of memory`,
    );
  }
}
