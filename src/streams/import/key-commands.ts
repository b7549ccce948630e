/** The commands that write a key of an RDB file to Crema, part by part. */
import type { CollectionType, Member } from "../../storage/rdb/collection-layouts.ts";
import { dumpOf } from "../../storage/rdb/dump-payload.ts";
import type { KeyRecord } from "../../storage/rdb/rdb-records.ts";
import { streamCommands } from "../../storage/rdb/stream-commands.ts";
import type { Command } from "./resp/connection.ts";

/** A larger stream is rebuilt entry by entry. */
const RESTORED_STREAM_BYTES_MAX = 512 * 1024;
const ADD_COMMANDS: Readonly<Record<CollectionType, string>> = {
  list: "RPUSH",
  set: "SADD",
  hash: "HSET",
  zset: "ZADD",
};

/** Yields the commands for one part of a key; the first replaces any existing key. `storedTime` maps an expiry to the stored one. */
export function* keyCommands(
  { key: { name, expiresAtMs }, part, isFirst, isLast }: KeyRecord,
  storedTime: (atMs: number) => number,
): Generator<Command, void> {
  const expiry = expiresAtMs === null ? null : `${storedTime(expiresAtMs)}`;
  if (part.type === "string" && isFirst && isLast) {
    yield expiry === null ? ["SET", name, part.value] : ["SET", name, part.value, "PXAT", expiry];
    return;
  }
  if (part.type === "unsupported") {
    if (!isFirst) yield ["DEL", name];
    return;
  }
  if (isFirst) yield ["DEL", name];
  if (part.type === "string") yield ["APPEND", name, part.value];
  else if (part.type !== "stream") yield* memberCommands(name, part.type, part.members, storedTime);
  else {
    const dump = part.value.bytes <= RESTORED_STREAM_BYTES_MAX ? dumpOf(part.value) : null;
    if (dump !== null && dump.length <= 4 * RESTORED_STREAM_BYTES_MAX)
      yield ["RESTORE", name, "0", dump, "REPLACE"];
    else yield* streamCommands(name, part.value);
  }
  if (isLast && expiry !== null) yield ["PEXPIREAT", name, expiry];
}

function* memberCommands(
  key: string,
  type: CollectionType,
  members: readonly Member[],
  storedTime: (atMs: number) => number,
): Generator<Command, void> {
  if (members.length === 0) return;
  const args = [ADD_COMMANDS[type], key];
  for (const { name, value, score } of members) {
    if (score !== undefined) args.push(scoreText(score));
    args.push(name);
    if (value !== undefined) args.push(value);
  }
  yield args;
  for (const { name, expiresAtMs } of members)
    if (expiresAtMs !== undefined)
      yield ["HPEXPIREAT", key, `${storedTime(expiresAtMs)}`, "FIELDS", "1", name];
}

function scoreText(score: number): string {
  return Object.is(score, -0) ? "-0" : String(score).replace("Infinity", "inf");
}
