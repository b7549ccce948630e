/**
 * Looks through the keys of the cluster, for people: some at a time, and of each value only the beginning.
 */

import { setImmediate } from "node:timers/promises";
import { replyArray, replyNumber } from "../../../execution/commands/replies/reply-forms.ts";
import { SINCE } from "../../../foundation/base/cluster-version.ts";
import { nameIn } from "../../../foundation/base/databases.ts";
import { CremaError } from "../../../foundation/base/errors.ts";
import { Glob, splitGlob } from "../../../foundation/base/glob.ts";
import { type ShardId, shardId } from "../../../foundation/base/ids.ts";
import { askEveryShard } from "../../../requests/contracts/every-shard.ts";
import { IndexedRange, type ShardReads } from "../../../requests/contracts/indexed-range.ts";
import { UNSURE } from "../../../storage/shard/queries/key-range.ts";
import type { Reply } from "../../../storage/shard/reply.ts";
import { binaryFromText, textFromBinary } from "../../../storage/shard-codec/binary-text.ts";
import { badRequest, HttpFailure } from "../http-failure.ts";
import type { HttpRequest } from "../http-request.ts";
import type { Route } from "../http-route.ts";
import type { HttpServices } from "../http-services.ts";
import type { DatabaseList, KeyList, KeyValue, ListedKey } from "../key-answers.ts";
import { databaseIn, storedName } from "../key-location.ts";
import { KeyRequests } from "../key-requests.ts";
import { packedText } from "../packed-text.ts";
import { EDITED_BY } from "./key-editor.ts";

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
const TEXT_BYTES_MAX = 64 * 1024;
const MEMBERS_SHOWN_MAX = 100;
const MEMBER_BYTES_MAX = 1_024;

const TOO_LARGE = `the value is larger than ${TEXT_BYTES_MAX / 1024} KiB`;
const NOT_TEXT = "the value is binary or has control characters";

/** By the kind of a value: the commands that tell its size and its first members, and how many texts each member is. */
const COLLECTIONS = Object.freeze({
  hash: { size: "hlen", read: "hscan", args: ["0", "COUNT", String(MEMBERS_SHOWN_MAX)], width: 2 },
  list: { size: "llen", read: "lrange", args: ["0", String(MEMBERS_SHOWN_MAX - 1)], width: 1 },
  set: { size: "scard", read: "sscan", args: ["0", "COUNT", String(MEMBERS_SHOWN_MAX)], width: 1 },
  zset: { size: "zcard", read: "zrange", args: ["0", String(MEMBERS_SHOWN_MAX - 1), "WITHSCORES"], width: 2 },
  stream: { size: "xlen", read: "xrange", args: ["-", "+", "COUNT", String(MEMBERS_SHOWN_MAX)], width: 1 },
} as const);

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
    {
      method: "GET",
      path: "/keys/*",
      keyOf: (request) => storedName(request),
      right: "type",
      run: async (request) => ({ body: await browser.show(request) }),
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

  /** Lists keys in byte order. Returns null if the pattern has no prefix to look up, or if there is no index. */
  async #searchIndex(request: HttpRequest, after: string | null): Promise<KeyList | null> {
    const database = databaseIn(request);
    const { prefix, rest } = splitGlob(binaryFromText(request.query("match") ?? "*"));
    const isSuited = rest === "*" || (prefix !== "" && rest.length <= FILTER.patternBytesMax);
    if (!isSuited || this.#services.admin.clusterVersion < SINCE.keyRanges) return null;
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
    for (let pages = 0; pages < FILTER.pagesMax && !range.isDone; pages++) {
      const rows = await range.next(pages === 0 ? KEYS_WANTED + 1 : FILTER.pageKeys);
      if (rows === null) return null;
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
    const found: string[] = [];
    const { halvings = 0 } = shardMap.layout;
    const [start, startPosition] = cursorIn(cursor, halvings);
    let shard: ShardId | null = shardMap.has(start) ? start : null;
    let position = startPosition;
    for (let asked = 0; asked < QUESTIONS_MAX && shard !== null && found.length < KEYS_WANTED; asked++) {
      const count = pattern === null ? KEYS_WANTED - found.length : LOOKED_AT_ONCE;
      const query = { type: "scan", position, count, pattern } as const;
      const reply = await this.#keys.readShard(
        shard,
        database === 0 ? query : { type: "of-database", database, query },
      );
      const [next, keys] = replyArray(reply);
      found.push(...(replyArray(keys ?? []) as readonly string[]));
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
    return sums
      .map((keys, database) => ({ database, keys }))
      .filter(({ database }) => database === 0 || caller.may(`select|${database}`, ""));
  }

  async show(request: HttpRequest): Promise<KeyValue> {
    const { parameter, caller } = request;
    const key = storedName(request);
    const version = await this.#keys.version(key);
    const type = String(await this.#keys.read(key, { type: "type-of", key }));
    const remainingMs = replyNumber(await this.#keys.read(key, { type: "ttl", key }));
    if (version === null || type === "none") throw new HttpFailure(404, "KEY_NOT_FOUND", "no such key");
    const command = EDITED_BY[type];
    const facts = {
      key: parameter,
      type,
      ttlMs: remainingMs < 0 ? null : remainingMs,
      version,
      editRefusal:
        command === undefined ? `a ${type} cannot be edited here` : caller.refusalOf(command, parameter),
      deleteRefusal: caller.refusalOf("del", parameter),
      text: null,
      members: [],
      editable: [],
    };
    if (type === "string") {
      caller.check("get", parameter);
      const size = replyNumber(await this.#keys.inspect(key, { type: "length", key }));
      const value = String(
        await this.#keys.inspect(key, { type: "get-range", key, first: 0, last: TEXT_BYTES_MAX - 1 }),
      );
      const isShortened = size > TEXT_BYTES_MAX;
      const editRefusal =
        facts.editRefusal ?? (isShortened ? TOO_LARGE : isPlainText(value) ? null : NOT_TEXT);
      const packed = shownPacked(value);
      if (packed === null) return { ...facts, size, text: shown(value), isShortened, editRefusal };
      return { ...facts, size, text: packed, isPacked: true, isShortened, editRefusal };
    }
    if (!isCollection(type)) return { ...facts, size: 0, isShortened: true };
    const kind = COLLECTIONS[type];
    caller.check(kind.read, parameter);
    const size = replyNumber(await this.#keys.inspect(key, { type: "call", args: [kind.size, key] }));
    const reply = await this.#keys.inspect(key, { type: "call", args: [kind.read, key, ...kind.args] });
    const items = replyArray(kind.read.endsWith("scan") ? (replyArray(reply)[1] ?? null) : reply);
    const members = membersIn(items, kind.width).slice(0, MEMBERS_SHOWN_MAX);
    return {
      ...facts,
      size,
      members: members.map((member) => member.map(shownMember)),
      editable: members.map((member) =>
        member.every((part) => part.length <= MEMBER_BYTES_MAX && isPlainText(part)),
      ),
      isShortened: size > members.length,
    };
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

function isCollection(type: string): type is keyof typeof COLLECTIONS {
  return Object.hasOwn(COLLECTIONS, type);
}

function membersIn(items: readonly Reply[], width: number): readonly (readonly string[])[] {
  const members: string[][] = [];
  for (let at = 0; at < items.length; at += width) members.push(items.slice(at, at + width).flatMap(texts));
  return members;
}

/** An entry of a stream is its id and its fields. */
function texts(value: Reply): readonly string[] {
  return Array.isArray(value) ? value.flatMap(texts) : [String(value)];
}

function shownMember(text: string): string {
  const more = text.length - MEMBER_BYTES_MAX;
  return more > 0 ? `${shown(text.slice(0, MEMBER_BYTES_MAX))}… (${more} more bytes)` : shown(text);
}

/** Whether a browser's text field returns these bytes unchanged. It would turn a carriage return into a line feed. */
function isPlainText(binary: string): boolean {
  const text = shown(binary);
  return binaryFromText(text) === binary && !/[^\P{Cc}\n\t]/u.test(text);
}

function shownPacked(binary: string): string | null {
  return packedText(Buffer.from(binary, "latin1"), { depth: 8, maxArrayLength: MEMBERS_SHOWN_MAX });
}

/** UTF-8 as text, what programs have packed as they would write it, and anything else with its bytes as `\xff`. */
function shown(binary: string): string {
  const packed = shownPacked(binary);
  if (packed !== null) return packed;
  const text = textFromBinary(binary);
  if (binaryFromText(text) === binary) return text;
  return binary.replace(/[^ -~]/g, (byte) => `\\x${byte.charCodeAt(0).toString(16).padStart(2, "0")}`);
}
