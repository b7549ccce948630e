/**
 * Tags, by which computed values are removed together. A load registers its key in the record of each tag before it reads its source, so an
 * invalidation finds loads in flight as it finds values. A tag that the loader adds is registered afterwards; the tag's mark then shows
 * whether it was invalidated meanwhile. @see docs/decisions/0046-computed-values.md
 */

import { nameArgument } from "../../../foundation/base/arguments.ts";
import { RETRY_MS } from "../../../foundation/base/backoff.ts";
import {
  guardedKeyOf,
  indexMemberOf,
  TAG_MARK_MS,
  TAG_MARK_PREFIX,
  TAG_RECORD_PREFIX,
  TAG_SCORE_MAX,
  TAG_SCORE_MIN,
  tagScoreOf,
} from "../../../foundation/base/computed-keys.ts";
import { CremaError, isOutOfSpace } from "../../../foundation/base/errors.ts";
import { afterWrites } from "../../../foundation/base/partial-writes.ts";
import { sleep } from "../../../foundation/ports/clock.ts";
import { tagIndexOf } from "../../../foundation/sharding/tag-indexes.ts";
import {
  CALL_OPTIONS,
  type CallOptions,
  checkOptions,
  NO_OPTIONS,
} from "../../../requests/contracts/call-options.ts";
import { promisedReply } from "../../../requests/contracts/promised-reply.ts";
import { binaryFromText, textFromBinary } from "../../../storage/shard-codec/binary-text.ts";
import { foundOrNull } from "../cache-values.ts";
import type { DataSource } from "../data-source.ts";
import { foreignKeyError, namingCollision } from "../foreign-keys.ts";
import { checkTags } from "./computed-options.ts";
import { type LoadRequests, type Located, type LocatedStep, routedStep, stepAt } from "./load-requests.ts";

/** Keys that are removed in one transaction. */
const AT_ONCE = 100;
/** Members that are read to tell a record from an application's sorted set. */
const SAMPLE = 10;
const RECORD = "the record of a tag";
const MARK = "the mark of a tag";
/** The clock of a shard may run faster than that of a program by this factor. */
const CLOCK_RATE_MAX = 1.0025;
/** The clock of a shard counts whole milliseconds, so the age of a mark may be too high by almost this much. */
const CLOCK_RESOLUTION_MS = 1;

/** The tags of one load. */
export class LoadTags {
  readonly #requests: LoadRequests;
  readonly #key: string;
  readonly #tags = new Set<string>();

  /** `key` is binary. Its guard must exist from here on, or the registrations are swept away. */
  constructor(requests: LoadRequests, key: string) {
    this.#requests = requests;
    this.#key = key;
  }

  /** Registers the tags that are known before the load. */
  async register(tags: readonly string[]): Promise<void> {
    const added = this.#added(tags);
    await Promise.all([...added.map((tag) => this.#record(tag)), this.#index(added)]);
  }

  /** Registers tags after a load that began at `begunMs`. Returns false if one of them may have been invalidated since. */
  async registerLate(tags: readonly string[], begunMs: number): Promise<boolean> {
    const { clock } = this.#requests.source;
    const areOlder = await Promise.all(
      this.#added(tags).map(async (tag) => {
        await Promise.all([this.#record(tag), this.#index([tag])]);
        const ageMs = await this.#ageOf(tag);
        return ageMs - CLOCK_RESOLUTION_MS > (clock.nowMs() - begunMs) * CLOCK_RATE_MAX;
      }),
    );
    return areOlder.every(Boolean);
  }

  /** Also lists the tags on the value's own shard, from where a lost tag record is rebuilt. */
  async #index(tags: readonly string[]): Promise<void> {
    const { router } = this.#requests.source;
    const members = tags.flatMap((tag) => [
      tagScoreOf(router.randomU32(), router.randomU32()),
      indexMemberOf(this.#locate(TAG_RECORD_PREFIX, tag).key, this.#key),
    ]);
    if (tags.length > 0) await this.#requests.transact([indexStep(router, "ZADD", this.#key, members)]);
  }

  #added(tags: readonly string[]): string[] {
    return tags.filter((tag) => !this.#tags.has(tag) && this.#tags.add(tag));
  }

  async #record(tag: string): Promise<void> {
    const { router } = this.#requests.source;
    const record = this.#locate(TAG_RECORD_PREFIX, tag);
    const sample = { type: "call", args: ["ZSCAN", record.key, "0", "COUNT", String(SAMPLE)] } as const;
    const reading = this.#requests.read(record, { type: "uncounted", query: sample }, "linearizable", true);
    const [, scored] = (await namingCollision(reading, TAG_RECORD_PREFIX + tag, RECORD)) as [
      string,
      string[],
    ];
    if (scored.length > 0 && ownMembers(scored).length === 0)
      throw foreignKeyError(TAG_RECORD_PREFIX + tag, RECORD);
    const score = tagScoreOf(router.randomU32(), router.randomU32());
    await this.#requests.transact([
      stepAt(record, { type: "call", args: ["ZADD", record.key, score, this.#key] }),
    ]);
  }

  /** For how long `tag` has not been invalidated. */
  async #ageOf(tag: string): Promise<number> {
    const mark = this.#locate(TAG_MARK_PREFIX, tag);
    return (await this.#requests.read(mark, { type: "tag-age", key: mark.key })) as number;
  }

  #locate(prefix: string, tag: string): Located {
    return this.#requests.locate(binaryFromText(prefix + tag));
  }
}

/** Removes every value and remembered miss with `tag`, and cancels the storing of loads in flight. Returns the number of values. */
export async function invalidateTag(
  source: DataSource,
  givenTag: string,
  given: CallOptions = NO_OPTIONS,
): Promise<number> {
  // The text of an array is no tag that any of its items names.
  if (Array.isArray(givenTag) && givenTag.length > 1) throw new TypeError("invalidateTag takes one tag");
  const tag = nameArgument("a tag", givenTag);
  if (tag !== "") checkTags([tag]);
  const options = checkOptions(given, CALL_OPTIONS);
  const { cache, router } = source;
  if (cache.connecting !== null)
    return cache.connecting.run(options, (timeoutMs) =>
      invalidateTag(source, tag, { ...options, timeoutMs }),
    );
  await checkMark(source, TAG_MARK_PREFIX + tag, options);
  await markInvalidation(source, tag, options);
  const record = binaryFromText(TAG_RECORD_PREFIX + tag);
  let removed = 0;
  let cursor = "0";
  let hasForeignMembers = false;
  try {
    do {
      const scan = ["ZSCAN", TAG_RECORD_PREFIX + tag, cursor, "COUNT", String(AT_ONCE)];
      const [next, scored] = (await namingCollision(
        scanRecord(source, scan, options),
        TAG_RECORD_PREFIX + tag,
        RECORD,
      )) as [string, string[]];
      const members = ownMembers(scored);
      hasForeignMembers ||= 2 * members.length < scored.length;
      cursor = next;
      if (members.length === 0) continue;
      const command = { type: "call", args: ["ZREM", record, ...members] } as const;
      const unlisted = { shard: router.shardOf(record), command, query: null };
      const deletes = members.map((key) => ({ type: "delete", key: textFromBinary(key) }) as const);
      const unindexed = members.map((key) =>
        routedStep(indexStep(router, "ZREM", key, [indexMemberOf(record, key)])),
      );
      const existed = await cache.transactionWith(deletes, [unlisted, ...unindexed], options);
      removed += members.filter((key, at) => existed?.[at] && guardedKeyOf(key) === null).length;
    } while (cursor !== "0");
    if (hasForeignMembers) throw foreignKeyError(TAG_RECORD_PREFIX + tag, RECORD);
  } catch (error) {
    throw afterWrites(error);
  }
  return removed;
}

/** Returns the members of a page of ZSCAN that a load has registered. The others are an application's. */
function ownMembers(scored: readonly string[]): string[] {
  const scores = scored.filter((_, at) => at % 2 === 1);
  const isRegistered = (score = ""): boolean =>
    Number(score) >= TAG_SCORE_MIN && Number(score) < TAG_SCORE_MAX;
  // Records of cluster version 2 list a value without expiry under an infinite score.
  const areAllOwn = scores.every((score) => isRegistered(score) || score === "inf");
  return scored.filter((_, at) => at % 2 === 0 && (areAllOwn || isRegistered(scored[at + 1])));
}

/** Throws unless `name` is free or holds a mark, which is an empty string that expires. */
async function checkMark({ cache }: DataSource, name: string, options: CallOptions): Promise<void> {
  const key = binaryFromText(name);
  const query = { type: "uncounted", query: { type: "get-versioned", key } } as const;
  const timeoutMs = options.timeoutMs ?? cache.requestTimeoutMs;
  const reading = promisedReply(
    (sink) => cache.requests.read(cache.shardOf(key), query, "linearizable", timeoutMs, sink),
    options.signal,
  );
  const found = await namingCollision(reading.then(foundOrNull), name, MARK);
  if (found !== null && (found.stored !== "" || found.ttlMs === null)) throw foreignKeyError(name, MARK);
}

/** Records the time of an invalidation, for loads in flight that add `tag` later. */
async function markInvalidation({ cache }: DataSource, tag: string, options: CallOptions): Promise<void> {
  const key = TAG_MARK_PREFIX + tag;
  try {
    await cache.transaction([{ type: "put", key, value: "", ttlMs: TAG_MARK_MS }], options);
  } catch (error) {
    // A shard with all the keys that it can hold reports that it is busy.
    const isFull = isOutOfSpace(error) || (error instanceof CremaError && error.code === "CREMA_BUSY");
    if (!isFull) throw error;
    // A deletion always fits, and makes the shard report a new invalidation for every tag without a mark.
    await cache.transaction([{ type: "delete", key }], options);
  }
}

/** Changes the tag index on the shard of `key`. */
function indexStep(
  router: DataSource["router"],
  name: "ZADD" | "ZREM",
  key: string,
  args: readonly string[],
): LocatedStep {
  const index = tagIndexOf(router.shardMap, router.shardOf(key));
  return stepAt({ shard: router.shardOf(index), key: index }, { type: "call", args: [name, index, ...args] });
}

/** A recovered shard is busy until its tag records are complete. */
async function scanRecord(
  { cache, clock }: DataSource,
  scan: string[],
  options: CallOptions,
): Promise<unknown> {
  const deadlineMs = clock.nowMs() + (options.timeoutMs ?? cache.requestTimeoutMs);
  for (;;) {
    try {
      return await cache.collections.ask(scan, options);
    } catch (error) {
      if (!(error instanceof CremaError) || error.code !== "CREMA_BUSY" || clock.nowMs() >= deadlineMs)
        throw error;
      await sleep(clock, RETRY_MS.request);
    }
  }
}
