/**
 * Values by HTTP: raw bytes under `/kv/<key>`. The key is percent-encoded UTF-8 and may contain slashes.
 */

import { replyArray } from "../../../execution/commands/replies/reply-forms.ts";
import { knownShard } from "../../../execution/commands/shared/scatter-gather.ts";
import { CremaError } from "../../../foundation/base/errors.ts";
import { KEY_BYTES_MAX, STRING_BYTES_MAX } from "../../../foundation/base/limits.ts";
import { NO_TTL } from "../../../storage/shard/log-op.ts";
import type { Reply } from "../../../storage/shard/reply.ts";
import type { Consistency } from "../../../storage/shard/shard-api.ts";
import { binaryFromText } from "../../../storage/shard-codec/binary-text.ts";
import { isString } from "../../../storage/store/value-table.ts";
import { badRequest, HttpFailure } from "../http-failure.ts";
import type { HttpRequest } from "../http-request.ts";
import type { HttpAnswer, Route } from "../http-route.ts";
import type { HttpServices } from "../http-services.ts";
import { entityTag, KeyConditions, preconditionFailed } from "../key-conditions.ts";
import { KeyRequests } from "../key-requests.ts";
import { awaitFreshness } from "./replica-routes.ts";

/** A range of bytes. As in GETRANGE, both ends are included, and negative positions count from the end. */
interface ByteRange {
  readonly first: number;
  readonly last: number;
}

/** A range that selects nothing, because it begins after the end of any string. */
const EMPTY_RANGE: ByteRange = Object.freeze({ first: 2 ** 32, last: 2 ** 32 });

/**
 * Parses the `Range` header of a request for a value. @see RFC 9110 §14
 *
 * Returns null for a header that a server may ignore: a malformed one, or one with another unit or several ranges.
 */
function parseRange(header: string | undefined): ByteRange | null {
  const [, from = "", to = ""] = /^bytes=\s*(\d*)-(\d*)\s*$/i.exec(header ?? "") ?? [];
  const first = Math.min(Number(from), EMPTY_RANGE.first);
  const last = Math.min(Number(to), EMPTY_RANGE.last);
  if (to === "") return from === "" ? null : { first, last: -1 };
  if (from === "") return last === 0 ? EMPTY_RANGE : { first: -last, last: -1 };
  return first <= last ? { first, last } : null;
}

/** The positions of `range` in a value of `length` bytes, or null if it selects none. */
function resolveRange({ first, last }: ByteRange, length: number): ByteRange | null {
  const start = first < 0 ? Math.max(0, length + first) : first;
  return start >= length ? null : { first: start, last: last < 0 ? length - 1 : Math.min(last, length - 1) };
}

/** Response headers: the version that compare-and-set compares, and what remains of the time to live. */
const VERSION_HEADER = "crema-version";
const TTL_HEADER = "crema-ttl-ms";

export function keyRoutes(services: HttpServices): readonly Route[] {
  const values = new Values(services);
  const shardOf = ({ parameter }: HttpRequest) => knownShard(services.shardApi, [binaryFromText(parameter)]);
  const route = { path: "/kv/*", shardOf, keyOf };
  return [
    { ...route, method: "GET", right: "get", run: (request) => values.get(request) },
    {
      ...route,
      method: "PUT",
      right: "set",
      bodyBytesMax: STRING_BYTES_MAX,
      takesLongValue: true,
      run: (request) => values.put(request),
    },
    { ...route, method: "DELETE", right: "del", run: (request) => values.delete(request) },
  ];
}

class Values {
  readonly #services: HttpServices;
  readonly #keys: KeyRequests;

  constructor(services: HttpServices) {
    this.#services = services;
    this.#keys = new KeyRequests(services);
  }

  async get(request: HttpRequest, range = parseRange(request.headers.range)): Promise<HttpAnswer> {
    const key = keyOf(request);
    const conditions = new KeyConditions(request.headers);
    if (this.#services.admin.replica !== undefined) await awaitFreshness(this.#services, request);
    const isHead = request.method === "HEAD";
    const found = await this.#read(key, isHead ? EMPTY_RANGE : range, consistencyOf(request));
    if (found === null) throw conditions.allow(null) ? keyNotFound() : preconditionFailed();
    const [value, version, remainingMs, length] = found;
    if (!isString(value))
      throw new CremaError("CREMA_WRONG_TYPE", "the key holds a collection, not a string");
    const headers = {
      "accept-ranges": "bytes",
      ...versionHeaders(Number(version)),
      ...(Number(remainingMs) >= 0 ? { [TTL_HEADER]: String(remainingMs) } : {}),
    };
    if (conditions.isKnown(Number(version))) return { status: 304, headers };
    if (!conditions.allow(Number(version))) throw preconditionFailed();
    if (isHead)
      return {
        status: 200,
        headers: { ...headers, "content-type": "application/octet-stream", "content-length": String(length) },
      };
    if (range === null) return { headers, value };
    // The client's other parts are of another version, so it needs the whole value.
    const tag = entityTag(Number(version));
    if ((request.headers["if-range"] ?? tag) !== tag) return this.get(request, null);
    const part = resolveRange(range, Number(length));
    if (part !== null)
      return {
        status: 206,
        headers: { ...headers, "content-range": `bytes ${part.first}-${part.last}/${length}` },
        value,
      };
    request.response.setHeader("content-range", `bytes */${length}`);
    throw new HttpFailure(
      416,
      "RANGE_NOT_SATISFIABLE",
      `the range lies outside the value, which has ${length} bytes`,
    );
  }

  /** The reply of `get-versioned-range`, or that of `get-versioned` if `range` is null. */
  async #read(
    key: string,
    range: ByteRange | null,
    consistency: Consistency,
  ): Promise<readonly Reply[] | null> {
    const found = await this.#keys.read(
      key,
      range === null ? { type: "get-versioned", key } : { type: "get-versioned-range", key, ...range },
      consistency,
    );
    return found === null ? null : replyArray(found);
  }

  async put(request: HttpRequest): Promise<HttpAnswer> {
    const key = keyOf(request);
    if (request.headers["content-range"] !== undefined)
      throw badRequest("partial writes are not supported: send the whole value without Content-Range");
    const ttlMs = ttlOf(request);
    const value = request.longValue ?? request.body.toString("latin1");
    const conditions = new KeyConditions(request.headers);
    const set = { type: "set", key, value, ttlMs, expectedVersion: 0, returnOld: false } as const;
    const deadlineMs = performance.now() + this.#services.requestTimeoutMs;
    for (;;) {
      const expected = await this.#expected(key, conditions);
      const version = await this.#keys.write(key, { ...set, ...conditionOf(expected) });
      if (version !== null) return stored(expected === "absent", version);
      // Another client came between. Without conditions that must stop nobody, and tells what the key was just now.
      if (conditions.isEmpty)
        return stored(expected !== "absent", await this.#keys.write(key, { ...set, condition: "always" }));
      if (conditions.simple !== null) throw preconditionFailed();
      if (performance.now() > deadlineMs)
        throw new HttpFailure(409, "CONFLICT", "the key keeps being modified concurrently; try again");
    }
  }

  async delete(request: HttpRequest): Promise<HttpAnswer> {
    const key = keyOf(request);
    const conditions = new KeyConditions(request.headers);
    const version = conditions.isEmpty ? null : await this.#keys.version(key);
    if (!conditions.allow(version)) throw preconditionFailed();
    const removed = await this.#keys.write(
      key,
      version === null
        ? { type: "delete", keys: [key] }
        : { type: "delete-if-version", key, expectedVersion: version },
    );
    if (removed !== 0) return { status: 204 };
    throw version === null ? keyNotFound() : preconditionFailed();
  }

  /** What the key has to be for the write to be what was asked for, and for its answer to say whether it made the key. */
  async #expected(key: string, conditions: KeyConditions): Promise<"absent" | "present" | number> {
    if (conditions.simple !== null) return conditions.simple;
    if (conditions.isEmpty) {
      const found = await this.#keys.read(key, { type: "type-of", key });
      return found === "none" ? "absent" : "present";
    }
    const version = await this.#keys.version(key);
    if (!conditions.allow(version)) throw preconditionFailed();
    return version ?? "absent";
  }
}

function conditionOf(expected: "absent" | "present" | number) {
  if (expected === "absent") return { condition: "if-absent" } as const;
  if (expected === "present") return { condition: "if-present" } as const;
  return { condition: "if-version", expectedVersion: expected } as const;
}

function stored(isNew: boolean, version: Reply): HttpAnswer {
  return { status: isNew ? 201 : 204, headers: versionHeaders(Number(version)) };
}

function versionHeaders(version: number): Readonly<Record<string, string>> {
  return { [VERSION_HEADER]: String(version), etag: entityTag(version) };
}

function keyOf(request: HttpRequest): string {
  const key = binaryFromText(request.parameter);
  if (key.length >= 1 && key.length <= KEY_BYTES_MAX) return key;
  throw badRequest(`a key must have 1 .. ${KEY_BYTES_MAX} bytes, got ${key.length}`);
}

function consistencyOf(request: HttpRequest): Consistency {
  const wanted = request.query("consistency");
  // A linearizable read of a member includes every position.
  if (wanted === "local" || wanted === "stale")
    return request.query("after") === undefined ? wanted : "linearizable";
  if (wanted === undefined || wanted === "linearizable") return "linearizable";
  throw badRequest(`consistency must be linearizable, local or stale, got ${wanted}`);
}

function ttlOf(request: HttpRequest): number {
  const wanted = request.query("ttlMs");
  if (wanted === undefined) return NO_TTL;
  const ttlMs = Number(wanted);
  if (/^[0-9]+$/.test(wanted) && Number.isSafeInteger(ttlMs) && ttlMs >= 1) return ttlMs;
  throw badRequest(`ttlMs must be an integer >= 1, got ${wanted}`);
}

function keyNotFound(): HttpFailure {
  return new HttpFailure(404, "KEY_NOT_FOUND", "no such key");
}
