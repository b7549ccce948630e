/**
 * What a load can do again and again, each time with the key of another number: one request, or several that belong together.
 */
import { randomBytes } from "node:crypto";
import { type DeedName, keyText, type RespWork, valueText } from "../job.ts";
import type { ExpectedReply } from "./reply-counter.ts";

export interface Deed {
  readonly requests: (number: number) => readonly (readonly string[])[];
  readonly replies: readonly ExpectedReply[];
}

const ELEMENTS = Array.from({ length: 100 }, (_, at) => `element:${at}`);
/** So many in a time, whoever asks: what limiters of requests do. */
export const LIMITER =
  "local n = redis.call('INCR', KEYS[1]) if n == 1 then redis.call('PEXPIRE', KEYS[1], ARGV[1]) end return {n, redis.call('PTTL', KEYS[1])}";
export const CHANNEL = "news";

export function deedOf(command: DeedName, { mayMiss, data }: RespWork): Deed {
  const value = (number: number): string =>
    data.isRandom
      ? randomBytes(data.valueBytes).toString("base64").slice(0, data.valueBytes)
      : valueText(number, data.valueBytes);
  switch (command) {
    case "SET":
      return one("status", (number) => ["SET", keyText(number), value(number)]);
    case "GET":
      return one({ bulkBytes: data.valueBytes, mayMiss: mayMiss ?? false }, (number) => [
        "GET",
        keyText(number),
      ]);
    case "HSET":
      return one("any", (number) => ["HSET", keyText(number, "hash"), "field", value(number)]);
    case "LPUSH":
      return one("any", (number) => ["LPUSH", keyText(number, "list"), value(number)]);
    // Requests come round again, and must change something each time: else Redis tells its replicas nothing, and WAIT is free.
    case "SADD and SREM":
      return {
        requests: (number) => ["SADD", "SREM"].map((name) => [name, keyText(number, "sadd"), value(number)]),
        replies: ["any", "any"],
      };
    case "ZADD INCR":
      return one("any", (number) => ["ZADD", keyText(number, "zadd"), "INCR", "1", value(number)]);
    case "XADD":
      return one("any", (number) => ["XADD", keyText(number, "xadd"), "*", "field", value(number)]);
    case "RPUSH 100":
      return one("any", (number) => ["RPUSH", keyText(number, "many"), ...ELEMENTS]);
    case "LRANGE 100":
      return one("any", (number) => ["LRANGE", keyText(number, "many"), "0", "99"]);
    case "ZADD 100":
      return one("any", (number) => [
        "ZADD",
        keyText(number, "rank"),
        ...ELEMENTS.flatMap((name, at) => [String(at), name]),
      ]);
    case "ZRANGE 100":
      return one("any", (number) => ["ZRANGE", keyText(number, "rank"), "0", "99"]);
    case "EVAL":
      return one("any", (number) => ["EVAL", LIMITER, "1", keyText(number, "eval"), "60000"]);
    case "PUBLISH":
      return one("any", (number) => ["PUBLISH", CHANNEL, value(number)]);
    case "three SET":
      return { requests: threeWrites(value), replies: ["status", "status", "status"] };
    case "MULTI of three SET":
      return together(3, threeWrites(value));
    case "MULTI of two shards":
      return together(2, (number) => [
        ["INCR", keyText(number, "from")],
        ["INCR", keyText(number, "into")],
      ]);
  }
}

function one(reply: ExpectedReply, request: (number: number) => readonly string[]): Deed {
  return { requests: (number) => [request(number)], replies: [reply] };
}

function together(count: number, requests: Deed["requests"]): Deed {
  const queued = Array.from({ length: count }, () => "status" as const);
  return {
    requests: (number) => [["MULTI"], ...requests(number), ["EXEC"]],
    replies: ["status", ...queued, "any"],
  };
}

/** To one shard. */
function threeWrites(value: (number: number) => string): Deed["requests"] {
  return (number) =>
    ["a", "b", "c"].map((name) => ["SET", `{${keyText(number, "many")}}${name}`, value(number)]);
}
