/**
 * Memory by key prefix. A request visits a bounded number of keys, a few thousand per query, and extrapolates where a shard has more. It counts
 * only keys that its user may read.
 */
import { setImmediate } from "node:timers/promises";
import { replyArray, replyNumber } from "../../../execution/commands/replies/reply-forms.ts";
import type { ShardId } from "../../../foundation/base/ids.ts";
import { binaryFromText, textFromBinary } from "../../../storage/shard-codec/binary-text.ts";
import { badRequest } from "../http-failure.ts";
import type { HttpRequest } from "../http-request.ts";
import type { Route } from "../http-route.ts";
import type { HttpServices } from "../http-services.ts";
import type { MemoryUse, PrefixUse } from "../key-answers.ts";
import { databaseIn } from "../key-location.ts";
import { KeyRequests } from "../key-requests.ts";

/** Keys that one request visits, divided evenly among the shards. */
export const SAMPLED_KEYS_MAX = 100_000;
const SHARDS_AT_ONCE = 4;
const PREFIXES_MAX = 50;
const PREFIX_BYTES_MAX = 256;

interface Use {
  keys: number;
  bytes: number;
}

export function memoryRoutes(services: HttpServices): readonly Route[] {
  return [
    {
      method: "GET",
      path: "/memory",
      right: "scan",
      run: async (request) => ({ body: await new MemorySurvey(services, request).run() }),
    },
  ];
}

class MemorySurvey {
  readonly #services: HttpServices;
  readonly #request: HttpRequest;
  readonly #database: number;
  /** The requested prefix. Like the keys of `#uses`, it is a binary string. */
  readonly #prefix: string;
  readonly #uses = new Map<string, Use>();
  #sampledKeys = 0;
  #isSample = false;

  constructor(services: HttpServices, request: HttpRequest) {
    request.caller.check("memory|usage", "");
    this.#services = services;
    this.#request = request;
    this.#database = databaseIn(request);
    this.#prefix = binaryFromText(request.query("prefix") ?? "");
    if (this.#prefix.length > PREFIX_BYTES_MAX)
      throw badRequest(`prefix must have at most ${PREFIX_BYTES_MAX} bytes`);
  }

  async run(): Promise<MemoryUse> {
    const { shardApi } = this.#services;
    const { shardMap } = shardApi;
    const waiting = [...shardMap.ids];
    const work = async (): Promise<void> => {
      for (let shard = waiting.pop(); shard !== undefined; shard = waiting.pop())
        await this.#sample(shard, Math.ceil(SAMPLED_KEYS_MAX / shardMap.count));
    };
    await Promise.all(Array.from({ length: SHARDS_AT_ONCE }, work)).finally(() => waiting.splice(0));
    const all = [...this.#uses].sort(([, left], [, right]) => right.bytes - left.bytes);
    const prefixes = all
      .filter(([prefix]) => prefix !== this.#prefix && binaryFromText(textFromBinary(prefix)) === prefix)
      .slice(0, PREFIXES_MAX)
      .map(([prefix, use]): PrefixUse => ({ prefix: textFromBinary(prefix), ...sumOf([use]) }));
    const total = sumOf(all.map(([, use]) => use));
    return { ...total, prefixes, isSample: this.#isSample, sampledKeys: this.#sampledKeys };
  }

  async #sample(shard: ShardId, keysMax: number): Promise<void> {
    const requests = new KeyRequests(this.#services);
    const found = new Map<string, Use>();
    let [position, size, visited] = [0, 0, 0];
    do {
      const query = { database: this.#database, prefix: this.#prefix, position, count: keysMax - visited };
      const reply = await requests.readShard(shard, { type: "key-sample", ...query }, "local");
      const [next, keysInShard, keysVisited, keys = [], sizes = []] = replyArray(reply);
      [position, size] = [replyNumber(next), replyNumber(keysInShard)];
      visited += replyNumber(keysVisited);
      for (const [at, key] of (keys as readonly string[]).entries()) {
        if (!this.#request.caller.mayRead(key)) continue;
        add(found, this.#groupOf(key), 1, replyNumber(replyArray(sizes)[at]));
        this.#sampledKeys++;
      }
      // A local replica responds at once: let other requests run between two queries.
      await setImmediate();
    } while (position > 0);
    const weight = position === 0 ? 1 : size / Math.max(1, visited);
    this.#isSample ||= position !== 0;
    for (const [prefix, { keys, bytes }] of found) add(this.#uses, prefix, keys * weight, bytes * weight);
  }

  /** `key` up to the first separator after the requested prefix, or that prefix if there is none. */
  #groupOf(key: string): string {
    const end = key.slice(this.#prefix.length, PREFIX_BYTES_MAX).search(/[:/]/);
    return key.slice(0, this.#prefix.length + end + 1);
  }
}

function add(uses: Map<string, Use>, prefix: string, keys: number, bytes: number): void {
  const use = uses.get(prefix) ?? { keys: 0, bytes: 0 };
  uses.set(prefix, { keys: use.keys + keys, bytes: use.bytes + bytes });
}

function sumOf(uses: readonly Use[]): Use {
  return {
    keys: Math.round(uses.reduce((sum, { keys }) => sum + keys, 0)),
    bytes: Math.round(uses.reduce((sum, { bytes }) => sum + bytes, 0)),
  };
}
