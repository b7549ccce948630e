/**
 * Looks through the keys of the cluster, for people: some at a time. A response names only keys that its user may read.
 */

import { setImmediate } from "node:timers/promises";
import { replyArray, replyNumber } from "../../../execution/commands/replies/reply-forms.ts";
import { nameIn } from "../../../foundation/base/databases.ts";
import { CremaError } from "../../../foundation/base/errors.ts";
import { Glob, splitGlob } from "../../../foundation/base/glob.ts";
import { type ShardId, shardId } from "../../../foundation/base/ids.ts";
import { askEveryShard } from "../../../requests/contracts/every-shard.ts";
import { IndexedRange, type ShardReads } from "../../../requests/contracts/indexed-range.ts";
import { UNSURE } from "../../../storage/shard/queries/range-replies.ts";
import { binaryFromText, textFromBinary } from "../../../storage/shard-codec/binary-text.ts";
import { badRequest } from "../http-failure.ts";
import type { HttpRequest } from "../http-request.ts";
import type { Route } from "../http-route.ts";
import type { HttpServices } from "../http-services.ts";
import type { DatabaseList, KeyList, ListedKey } from "../key-answers.ts";
import { databaseIn } from "../key-location.ts";
import { KeyRequests } from "../key-requests.ts";
import { shown } from "../shown-text.ts";

/** Keys after which an answer is long enough. */
const KEYS_WANTED = 100;
/** Keys looked at in one question to a shard, and questions for one answer. */
const LOOKED_AT_ONCE = 500;
const QUESTIONS_MAX = 128;
/** The running searches of a node advance together, so with many more all of them would end late. Further ones wait in order. */
const SEARCHES = Object.freeze({ runningMax: 8, waitMsMax: 3_000 });
/** The cursor of a search in the index is this, and the last key in base64url. */
const KEY_CURSOR = "k.";
const START = "0.0";
/** This node compares the keys from the index with the pattern behind its prefix. These bound that work for one answer. */
const FILTER = Object.freeze({
  patternBytesMax: 64,
  stepsMax: 2 * 1024 * 1024,
  pagesMax: 16,
  pageKeys: 4_000,
});

export function keyBrowserRoutes(services: HttpServices): readonly Route[] {
  const browser = new KeyBrowser(services);
  return [
    {
      method: "GET",
      path: "/databases",
      right: "scan",
      run: async (request) => ({ body: await browser.databases(request) }),
    },
    {
      method: "GET",
      path: "/keys",
      right: "scan",
      run: async (request) => ({ body: await browser.list(request) }),
    },
  ];
}

class KeyBrowser {
  readonly #services: HttpServices;
  readonly #keys: KeyRequests;
  #searches = 0;
  readonly #waiting: (() => void)[] = [];

  constructor(services: HttpServices) {
    this.#services = services;
    this.#keys = new KeyRequests(services);
  }

  async list(request: HttpRequest): Promise<KeyList> {
    const arrivedMs = performance.now();
    if (this.#searches < SEARCHES.runningMax) this.#searches++;
    else await new Promise<void>((resolve) => this.#waiting.push(resolve));
    try {
      if (performance.now() - arrivedMs <= SEARCHES.waitMsMax) return await this.#search(request);
      throw new CremaError("CREMA_BUSY", "too many searches for keys are waiting", { retryable: true });
    } finally {
      const next = this.#waiting.shift();
      if (next === undefined) this.#searches--;
      else next();
    }
  }

  async #search(request: HttpRequest): Promise<KeyList> {
    const cursor = request.query("cursor") ?? START;
    if (cursor !== START && !cursor.startsWith(KEY_CURSOR)) return await this.#scan(request, cursor);
    const after =
      cursor === START ? null : Buffer.from(cursor.slice(KEY_CURSOR.length), "base64url").toString("latin1");
    return (await this.#searchIndex(request, after)) ?? (await this.#scan(request, START));
  }

  /**
   * Lists keys in byte order. Returns null if the pattern has no prefix to look up, or if there is no index. A cursor names the last key that
   * was looked at, so the user must be allowed to read the whole prefix.
   */
  async #searchIndex(request: HttpRequest, after: string | null): Promise<KeyList | null> {
    const database = databaseIn(request);
    const { prefix, rest } = splitGlob(binaryFromText(request.query("match") ?? "*"));
    const isSuited = rest === "*" || (prefix !== "" && rest.length <= FILTER.patternBytesMax);
    if (!isSuited || !request.caller.mayReadPrefix(prefix)) return null;
    const reads: ShardReads = {
      router: this.#services.shardApi,
      read: (shard, query) => this.#keys.readShard(shard, query),
      pause: () => setImmediate(),
    };
    const range = new IndexedRange(reads, { content: "keys", database, prefix, after, reverse: false });
    const glob = new Glob(rest);
    const found: string[] = [];
    const answer = async (last: string | null): Promise<KeyList> => ({
      keys: await Promise.all(found.map((key) => this.#listed(key, database, request))),
      cursor: last === null ? null : KEY_CURSOR + Buffer.from(last, "latin1").toString("base64url"),
      searched: last === null ? 1 : null,
    });
    let looked = 0;
    for (let pages = 0; pages < FILTER.pagesMax && !range.isDone; pages++) {
      // A page has as many keys as the missing matches need at the rate so far.
      const needed = Math.ceil(((KEYS_WANTED - found.length) * (looked + 1)) / (found.length || 1));
      const rows = await range.next(Math.min(FILTER.pageKeys, Math.max(KEYS_WANTED + 1, needed)));
      if (rows === null) return null;
      looked += rows.length;
      for (const [at, { key, version }] of rows.entries()) {
        const matches = rest === "*" || glob.matches(key.slice(prefix.length));
        if (matches && (version !== UNSURE || (await this.#keys.version(nameIn(database, key))) !== null))
          found.push(key);
        if (found.length === KEYS_WANTED || glob.steps > FILTER.stepsMax)
          return await answer(range.isDone && at === rows.length - 1 ? null : key);
      }
    }
    return await answer(range.isDone ? null : range.after);
  }

  /** Goes through the shards one after the other until it has enough keys, or has asked often enough. */
  async #scan(request: HttpRequest, cursor: string): Promise<KeyList> {
    const { shardMap } = this.#services.shardApi;
    const database = databaseIn(request);
    const match = request.query("match") ?? "*";
    const pattern = match === "*" ? null : binaryFromText(match);
    const { caller } = request;
    const listsAll = pattern === null && caller.mayReadPrefix("");
    const found: string[] = [];
    const { halvings = 0 } = shardMap.layout;
    const [start, startPosition] = cursorIn(cursor, halvings);
    let shard: ShardId | null = shardMap.has(start) ? start : null;
    let position = startPosition;
    for (let asked = 0; asked < QUESTIONS_MAX && shard !== null && found.length < KEYS_WANTED; asked++) {
      const count = listsAll ? KEYS_WANTED - found.length : LOOKED_AT_ONCE;
      const query = { type: "scan", position, count, pattern } as const;
      const reply = await this.#keys.readShard(
        shard,
        database === 0 ? query : { type: "of-database", database, query },
      );
      const [next, keys] = replyArray(reply);
      found.push(...(replyArray(keys ?? []) as readonly string[]).filter((key) => caller.mayRead(key)));
      position = replyNumber(next);
      // The cursor is then outdated, and leads to the start.
      if (this.#services.shardApi.shardMap.hasMergedSince(shardMap)) break;
      if (position === 0) shard = this.#services.shardApi.shardMap.next(shard);
    }
    return {
      keys: await Promise.all(found.map((key) => this.#listed(key, database, request))),
      cursor: shard === null ? null : `${shard}.${position}${halvings === 0 ? "" : `.${halvings}`}`,
      searched: shard === null ? 1 : shardMap.rankOf(shardId(shard % shardMap.count)) / shardMap.count,
    };
  }

  /** The counts come from any replica, so they are there without a majority too. */
  async databases({ caller }: HttpRequest): Promise<DatabaseList> {
    const { shardApi } = this.#services;
    const query = { type: "key-counts" } as const;
    const replies = await askEveryShard(shardApi, (shard) => this.#keys.readShard(shard, query, "stale"));
    const sums: number[] = [];
    for (const reply of replies)
      for (const [database, keys] of [reply].flat().entries())
        sums[database] = (sums[database] ?? 0) + Number(keys);
    const mayCount = caller.mayReadPrefix("") || caller.may("dbsize", "");
    return sums
      .map((keys, database) => ({ database, keys: mayCount ? keys : null }))
      .filter(({ database }) => database === 0 || caller.may(`select|${database}`, ""));
  }

  async #listed(listed: string, database: number, { caller }: HttpRequest): Promise<ListedKey> {
    const text = textFromBinary(listed);
    const hasName = binaryFromText(text) === listed;
    const mayKnow = caller.may("type", text) && caller.may("ttl", text);
    if (!mayKnow) return { key: shown(listed), hasName, type: null, ttlMs: null };
    const key = nameIn(database, listed);
    const [type, ttl] = await Promise.all([
      this.#keys.read(key, { type: "type-of", key }),
      this.#keys.read(key, { type: "ttl", key }),
    ]);
    return { key: shown(listed), hasName, type: String(type), ttlMs: Number(ttl) < 0 ? null : Number(ttl) };
  }
}

/** A cursor from before the last of `halvings` leads to the start. */
function cursorIn(text: string, halvings: number): [shard: number, position: number] {
  const [, shard, position, since = 0] = /^(\d{1,9})\.(\d{1,15})(?:\.(\d{1,9}))?$/.exec(text) ?? [];
  if (shard === undefined) throw badRequest("cursor must be the value from the previous response");
  return Number(since) === halvings ? [Number(shard), Number(position)] : [0, 0];
}
