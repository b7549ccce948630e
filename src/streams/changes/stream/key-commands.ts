/** Turns what a write sends to Redis replicas into commands that each name one key, so that records are independent of other keys. */
import { databaseOf, keyOf, nameIn } from "../../../foundation/base/databases.ts";
import { STRING_COMMANDS } from "../../../storage/shard/changes/apply-record.ts";
import type { Effect } from "../../../storage/shard/effects/effect.ts";
import { keyPositions } from "../../../storage/shard/execution/command-metadata.ts";
import type { ShardCommands } from "../../../storage/shard/execution/command-table.ts";
import { asPageRead, STREAM_PAGE } from "../../../storage/shard/execution/stream-reads.ts";
import { type Reply, replyBytes } from "../../../storage/shard/reply.ts";

export type KeyCommands = ReadonlyMap<string, readonly (readonly string[])[]>;

/** Commands that are recorded as called and replayed at their original time, because their Redis form loses consumers' idle times. */
const TIMED_COMMANDS: ReadonlySet<string> = new Set(["xautoclaim", "xclaim", "xreadgroup"]);

/** The second highest stream id. With the highest, XREADGROUP would read new entries. */
const BEFORE_LAST_ID = "18446744073709551615-18446744073709551614";

/** The commands by key, or null if one of them needs several keys or cannot be replayed. `call`: the original arguments, if the write was a Redis command. */
export function commandsByKey(
  table: ShardCommands,
  effects: readonly Effect[],
  call: readonly string[] | null,
  reply: Reply,
): KeyCommands | null {
  const isGroupRead = call?.[0]?.toLowerCase() === "xreadgroup";
  if (isGroupRead && exceedsPage(reply)) return null;
  const original = call === null ? null : timedCommand(table, asPageRead(call));
  if (original !== null) return original;
  const byKey = new Map<string, (readonly string[])[]>();
  for (const { database, args: whole } of effects) {
    for (const args of splitMove(whole, reply) ?? [isGroupRead ? asGroupRead(whole) : whole]) {
      const key = onlyKeyOf(table, args);
      if (key === null) return null;
      const name = nameIn(database, key);
      const known = byKey.get(name);
      if (known === undefined) byKey.set(name, [args]);
      else known.push(args);
    }
  }
  return byKey;
}

/** Consumers replay an XREADGROUP as a page, which would deliver fewer entries than this reply has. */
function exceedsPage(reply: Reply): boolean {
  if (!Array.isArray(reply)) return false;
  const entries = reply.reduce((sum: number, part) => sum + (Array.isArray(part) ? part.length : 0), 0);
  return entries > STREAM_PAGE.entriesMax || replyBytes(reply) > STREAM_PAGE.bytesMax;
}

function timedCommand(table: ShardCommands, call: readonly string[]): KeyCommands | null {
  const spec = table.find(call[0] ?? "");
  if (spec === undefined || !TIMED_COMMANDS.has(spec.name)) return null;
  const [at, ...others] = keyPositions(spec, call);
  if (at === undefined || others.length > 0) return null;
  const name = call[at] as string;
  return new Map([[name, [databaseOf(name) === 0 ? call : call.with(at, keyOf(name))]]]);
}

/** Replaces XGROUP by a read of the history after all ids, which touches the consumer as the original, empty read did. */
function asGroupRead(args: readonly string[]): readonly string[] {
  const [name, , key = "", group = "", consumer = ""] = args;
  return name === "XGROUP" ? ["XREADGROUP", "GROUP", group, consumer, "STREAMS", key, BEFORE_LAST_ID] : args;
}

/** A move between two collections as a removal and an insertion. */
function splitMove(args: readonly string[], reply: Reply): readonly (readonly string[])[] | null {
  const [name = "", from = "", to = "", third = "", fourth = ""] = args;
  const command = name.toUpperCase();
  if (from === to) return null;
  if (command === "SMOVE")
    return [
      ["SREM", from, third],
      ["SADD", to, third],
    ];
  if (command !== "LMOVE" && command !== "RPOPLPUSH") return null;
  const popsLeft = third.toUpperCase() === "LEFT";
  const pushesRight = fourth.toUpperCase() === "RIGHT";
  return [
    [popsLeft ? "LPOP" : "RPOP", from],
    [pushesRight ? "RPUSH" : "LPUSH", to, reply as string],
  ];
}

function onlyKeyOf(table: ShardCommands, args: readonly string[]): string | null {
  const name = args[0] ?? "";
  if (STRING_COMMANDS.has(name)) return args[1] ?? null;
  const spec = table.find(name);
  // A stored result is a new collection, even if it is computed from the key itself.
  if (spec === undefined || spec.name.endsWith("store")) return null;
  const [first, ...others] = keyPositions(spec, args).map((at) => args[at]);
  return first !== undefined && others.every((key) => key === first) ? first : null;
}
