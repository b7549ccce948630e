/**
 * The effects of calls. Most do the same wherever they are made. One that waits, draws or looks at a clock is told by what
 * came of it. One that is not named here is told by the whole values of its keys: these are calls that store a result, in
 * which Redis may round or order differently.
 */
import { databaseOf, keyOf } from "../../base/databases.ts";
import { countedKeys } from "../execution/arguments.ts";
import { callSpec } from "../execution/command-table.ts";
import { keyPositions, type ShardCommand } from "../execution/shard-command.ts";
import type { Reply } from "../reply.ts";
import { type Aftermath, type Effect, onKey, onKeyWith } from "./effect.ts";
import { addingEntry, claiming, readingAsGroup, trimming } from "./stream-effects.ts";

const AS_THEY_ARE: ReadonlySet<string> = new Set(
  `bitfield bitop geoadd hdel hincrby hmset hset hsetnx linsert lmove lpop lpush lpushx lrem lset ltrim pfadd rpop
  rpoplpush rpush rpushx sadd sdiffstore sinterstore smove srem sunionstore xack xdel xgroup xsetid zadd zdiffstore
  zincrby zpopmax zpopmin zrangestore zrem zremrangebylex zremrangebyrank zremrangebyscore`.split(/\s+/),
);

/** `args` have the names that keys have in the shard, and so has `reply`. */
type Telling = (args: readonly string[], reply: Reply, after: Aftermath) => readonly Effect[] | null;

const BY_OUTCOME: Readonly<Record<string, Telling>> = {
  blmove: ([, from = "", to = "", ...ends]) => [onKey("LMOVE", from, keyOf(to), ...ends.slice(0, 2))],
  blmpop: poppingMany(2),
  blpop: poppingOne("LPOP"),
  brpop: poppingOne("RPOP"),
  brpoplpush: ([, from = "", to = ""]) => [onKey("RPOPLPUSH", from, keyOf(to))],
  bzmpop: poppingMany(2),
  bzpopmax: poppingOne("ZPOPMAX"),
  bzpopmin: poppingOne("ZPOPMIN"),
  copy: ([, from = "", to = ""]) => [onKey("COPY", from, keyOf(to), "DB", `${databaseOf(to)}`, "REPLACE")],
  hincrbyfloat: ([, name = "", field = ""], sum) => [onKey("HSET", name, field, String(sum))],
  lmpop: poppingMany(1),
  spop: drawing,
  xadd: addingEntry,
  xautoclaim: claiming,
  xclaim: claiming,
  xreadgroup: readingAsGroup,
  xtrim: trimming,
  zmpop: poppingMany(1),
};

const POPS: Readonly<Record<string, string>> = {
  LEFT: "LPOP",
  RIGHT: "RPOP",
  MIN: "ZPOPMIN",
  MAX: "ZPOPMAX",
};

/** Of a call that has changed something and answered `reply`; null: the keys have to be told whole. */
export function callEffects(
  after: Aftermath,
  args: readonly string[],
  reply: Reply,
): readonly Effect[] | null {
  const spec = callSpec(args[0] ?? "");
  if (spec === undefined) return null;
  if (AS_THEY_ARE.has(spec.name)) return [withKeys(spec, args)];
  return BY_OUTCOME[spec.name]?.(args, reply, after) ?? null;
}

function withKeys(spec: ShardCommand, args: readonly string[]): Effect {
  const positions = keyPositions(spec, args);
  const database = databaseOf(args[positions[0] ?? 0] ?? "");
  if (database === 0) return { database, args };
  const told = [...args];
  for (const at of positions) told[at] = keyOf(args[at] as string);
  return { database, args: told };
}

/** The reply begins with the key. */
function poppingOne(command: string): Telling {
  return (_, reply) => [onKey(command, (reply as readonly string[])[0] as string)];
}

/** The number of keys stands at `at`, and the end behind them. The reply is a key, and what it gave. */
function poppingMany(at: number): Telling {
  return (args, reply) => {
    const [name, taken] = reply as readonly [string, readonly Reply[]];
    const end = (args[at + 1 + countedKeys(args, at).length] as string).toUpperCase();
    return [onKey(POPS[end] as string, name, String(taken.length))];
  };
}

function drawing([, name = ""]: readonly string[], drawn: Reply, after: Aftermath): readonly Effect[] {
  if (typeof drawn === "string") return [onKey("SREM", name, drawn)];
  const members = drawn as readonly string[];
  const isEmptied = members.length > 1 && after.valueOf(name) === undefined;
  return [isEmptied ? onKey("DEL", name) : onKeyWith("SREM", name, members)];
}
