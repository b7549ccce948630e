/**
 * Tags, by which computed values are removed together. A load registers its key in the record of each tag before it reads its source, so an
 * invalidation finds loads in flight as it finds values. A tag that the loader adds is registered afterwards; the tag's mark then shows
 * whether it was invalidated meanwhile. @see docs/decisions/0046-computed-values.md
 */
import {
  guardedKeyOf,
  TAG_MARK_MS,
  TAG_MARK_PREFIX,
  TAG_RECORD_PREFIX,
  tagScoreOf,
} from "../../base/computed-keys.ts";
import { afterWrites } from "../../base/partial-writes.ts";
import { type CallOptions, NO_OPTIONS } from "../../contracts/call-options.ts";
import type { TransactionCondition, TransactionStep } from "../../shard/shard-api.ts";
import { binaryFromText, textFromBinary } from "../../wire/binary-text.ts";
import type { DataSource } from "../data-source.ts";
import { type LoadRequests, type Located, stepAt } from "./load-requests.ts";

/** Keys that are removed in one transaction. */
const AT_ONCE = 100;
/** The clock of a shard may run faster than that of a program by this factor. */
const CLOCK_RATE_MAX = 1.0025;

/** The tags of one load. */
export class LoadTags {
  protected readonly requests: LoadRequests;
  protected readonly key: string;
  protected readonly tags = new Set<string>();
  /** What must hold when the value is stored. */
  readonly conditions: TransactionCondition[] = [];

  /** `key` is binary. Its guard must exist from here on, or the registrations are swept away. */
  constructor(requests: LoadRequests, key: string) {
    this.requests = requests;
    this.key = key;
  }

  /** Registers the tags that are known before the load. */
  async register(tags: readonly string[]): Promise<void> {
    await Promise.all(this.#added(tags).map((tag) => this.registerEarly(tag)));
  }

  /** Registers tags after a load that began at `begunMs`. Returns false if one of them may have been invalidated since. */
  async registerLate(tags: readonly string[], begunMs: number): Promise<boolean> {
    const { clock } = this.requests.source;
    const areOlder = await Promise.all(
      this.#added(tags).map(async (tag) => {
        await this.requests.transact([this.registration(tag)]);
        const ageMs = await this.ageOf(tag);
        return ageMs > (clock.nowMs() - begunMs) * CLOCK_RATE_MAX;
      }),
    );
    return areOlder.every(Boolean);
  }

  /** What has to be written together with a value, or with a remembered miss. */
  stepsFor(_isMiss: boolean): TransactionStep[] {
    return [];
  }

  #added(tags: readonly string[]): string[] {
    return tags.filter((tag) => !this.tags.has(tag) && this.tags.add(tag));
  }

  protected async registerEarly(tag: string): Promise<void> {
    await this.requests.transact([this.registration(tag)]);
  }

  protected registration(tag: string, keys = [this.key]): TransactionStep {
    const { router } = this.requests.source;
    const record = this.locate(TAG_RECORD_PREFIX, tag);
    const members = keys.flatMap((key) => [tagScoreOf(router.randomU32(), router.randomU32()), key]);
    return stepAt(record, { type: "call", args: ["ZADD", record.key, ...members] });
  }

  /** For how long `tag` has not been invalidated. */
  protected async ageOf(tag: string): Promise<number> {
    const mark = this.locate(TAG_MARK_PREFIX, tag);
    return (await this.requests.read(mark.shard, { type: "tag-age", key: mark.key })) as number;
  }

  protected locate(prefix: string, tag: string): Located {
    return this.requests.locate(binaryFromText(prefix + tag));
  }
}

/** Removes every value and remembered miss with `tag`, and cancels the storing of loads in flight. Returns the number of values. */
export async function invalidateTag(
  { cache, router }: DataSource,
  tag: string,
  options: CallOptions = NO_OPTIONS,
): Promise<number> {
  await cache.transaction(
    [{ type: "put", key: TAG_MARK_PREFIX + tag, value: "", ttlMs: TAG_MARK_MS }],
    options,
  );
  const record = binaryFromText(TAG_RECORD_PREFIX + tag);
  let removed = 0;
  let cursor = "0";
  try {
    do {
      const scan = ["ZSCAN", TAG_RECORD_PREFIX + tag, cursor, "COUNT", String(AT_ONCE)];
      const [next, scored] = (await cache.collections.ask(scan, options)) as [string, string[]];
      const members = scored.filter((_, at) => at % 2 === 0);
      cursor = next;
      if (members.length === 0) continue;
      const command = { type: "call", args: ["ZREM", record, ...members] } as const;
      const unlisted = { shard: router.shardOf(record), command, query: null };
      const deletes = members.map((key) => ({ type: "delete", key: textFromBinary(key) }) as const);
      const existed = await cache.transactionWith(deletes, [unlisted], options);
      removed += members.filter((key, at) => existed?.[at] && guardedKeyOf(key) === null).length;
    } while (cursor !== "0");
  } catch (error) {
    throw afterWrites(error);
  }
  return removed;
}
