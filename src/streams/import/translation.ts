/**
 * Turns a command of Redis' replication stream into commands for Crema. Expiry times become absolute and are held, conditions
 * that the source has already checked are dropped, and long commands are split. The number of results depends only on the
 * command, because a checkpoint may count them. Commands that are not listed here pass unchanged.
 */

import { held } from "../../foundation/base/import-keys.ts";
import { VALUE_BYTES_MAX } from "../../foundation/base/limits.ts";
import { dumpRecords, EXPIRY_MS_MAX } from "../../storage/rdb/rdb-records.ts";
import { quoted, UnreadableInput } from "./failures.ts";
import { keyCommands } from "./key-commands.ts";
import type { Command } from "./resp/connection.ts";

/** The command cannot be repeated on Crema. The message names what is missing. */
export class UnsupportedWrite extends Error {}

type Translator = (args: Command, nowMs: number) => Iterable<Command>;

/** The maximum number of members or keys of one command. A transaction refuses a command with more than 10,000 keys. */
const ITEMS_MAX = 5_000;
const COMMAND_BYTES_TARGET = 4 * 1024 * 1024;
/** Where the string is in the translated commands that write one. */
const VALUE_POSITIONS: ReadonlyMap<string, number> = new Map(
  Object.entries({ SET: 2, SETNX: 2, GETSET: 2, APPEND: 2, SETRANGE: 3 }),
);
const ZADD_OPTION = /^(nx|xx|gt|lt|ch|incr)$/i;
const EXPIRY_UNIT = /^(ex|px|exat|pxat)$/i;

const ignored: Translator = () => [];
const deletion: Translator = ([, key = ""]) => [["DEL", key]];

const TRANSLATORS: ReadonlyMap<string, Translator> = new Map(
  Object.entries({
    PING: ignored,
    REPLCONF: ignored,
    PUBLISH: ignored,
    SPUBLISH: ignored,
    SCRIPT: ignored,
    // Only refreshes the count that the value caches.
    PFCOUNT: ignored,
    // Crema does not keep the ids by which producers avoid duplicates.
    XCFGSET: ignored,
    XIDMPRECORD: ignored,
    EVAL: verbatimScript,
    EVALSHA: verbatimScript,

    SET: ([, key = "", value = "", ...options], nowMs) => [
      ["SET", key, value, ...expiryOptions(options, nowMs)],
    ],
    SETEX: ([, key = "", time = "", value = ""], nowMs) => [
      ["SET", key, value, "PXAT", heldTime("EX", time, nowMs)],
    ],
    PSETEX: ([, key = "", time = "", value = ""], nowMs) => [
      ["SET", key, value, "PXAT", heldTime("PX", time, nowMs)],
    ],
    MSETEX: setMany,
    MSETNX: (args) => split(args.with(0, "MSET"), 1, 2),
    DELEX: deletion,
    DELIFEQ: deletion,
    EXPIRE: keyExpiry("EX"),
    PEXPIRE: keyExpiry("PX"),
    EXPIREAT: keyExpiry("EXAT"),
    PEXPIREAT: keyExpiry("PXAT"),
    HPEXPIREAT: (args, nowMs) => [args.with(2, heldTime("PXAT", args[2] ?? "", nowMs))],
    HSETEX: setFields,
    RESTORE: restore,
    "RESTORE-ASKING": restore,
    XADD: (args) => [withoutProducer(args)],
    FUNCTION: (args) => [replacingLibraries(args)],

    DEL: (args) => split(args, 1, 1),
    UNLINK: (args) => split(args, 1, 1),
    MSET: (args) => split(args, 1, 2),
    HSET: (args) => split(args, 2, 2),
    HMSET: (args) => split(args, 2, 2),
    ZADD: (args) =>
      split(
        args,
        args.findIndex((arg, at) => at > 1 && !ZADD_OPTION.test(arg)),
        2,
      ),
    XACK: (args) => split(args, 3, 1),
    ...Object.fromEntries(
      ["LPUSH", "RPUSH", "LPUSHX", "RPUSHX", "SADD", "SREM", "HDEL", "ZREM", "PFADD", "XDEL"].map(
        (name): [string, Translator] => [name, (args) => split(args, 2, 1)],
      ),
    ),
  } satisfies Record<string, Translator>),
);

/**
 * `args[0]` is in capitals. `nowMs` is the origin of relative times, which only Redis 5 and 6 send.
 * Throws {@link UnsupportedWrite}, `UnreadableInput` and `UnreadableRdb`, possibly after some results.
 */
export function translated(args: Command, nowMs: number): Iterable<Command> {
  const commands = TRANSLATORS.get(args[0] ?? "")?.(args, nowMs) ?? [args];
  return args.some(isLong) ? inPieces(commands) : commands;
}

function isLong({ length }: string): boolean {
  return length > VALUE_BYTES_MAX;
}

/** Writes long strings piece by piece, so that each transaction of the import stays small. */
function* inPieces(commands: Iterable<Command>): Generator<Command, void> {
  for (const args of commands) {
    const [name = "", key = ""] = args;
    const valueAt = VALUE_POSITIONS.get(name) ?? 0;
    const value = args[valueAt] ?? "";
    if (name === "MSET" && args.some(isLong))
      for (let at = 1; at < args.length; at += 2) yield* inPieces([["SET", ...args.slice(at, at + 2)]]);
    else if (valueAt === 0 || !isLong(value)) yield args;
    else
      for (let at = 0; at < value.length; at += COMMAND_BYTES_TARGET) {
        const piece = value.slice(at, at + COMMAND_BYTES_TARGET);
        if (name === "SETRANGE") yield [name, key, `${Number(args[2]) + at}`, piece];
        else
          yield at > 0 || name === "APPEND" ? ["APPEND", key, piece] : ["SET", key, piece, ...args.slice(3)];
      }
  }
}

function verbatimScript(): never {
  throw new UnsupportedWrite("scripts that are replicated as source; set lua-replicate-commands to yes");
}

function heldTime(unit: string, time: string, nowMs: number): string {
  if (!/^-?\d{1,20}$/.test(time))
    throw new UnreadableInput(`it is damaged: ${quoted(time)} is not an expiry time`);
  const ms = BigInt(time) * (unit.startsWith("E") ? 1_000n : 1n) + (unit.endsWith("AT") ? 0n : BigInt(nowMs));
  return `${ms > Number.MAX_SAFE_INTEGER ? ms : held(Number(ms))}`;
}

function keyExpiry(unit: string): Translator {
  return ([, key = "", time = ""], nowMs) => [["PEXPIREAT", key, heldTime(unit, time, nowMs)]];
}

/** Keeps only the expiry among the options of SET or MSETEX. */
function expiryOptions(options: Command, nowMs: number): Command {
  for (let at = 0; at < options.length; at++) {
    const option = (options[at] as string).toUpperCase();
    if (option === "KEEPTTL") return [option];
    if (EXPIRY_UNIT.test(option)) return ["PXAT", heldTime(option, options[at + 1] ?? "", nowMs)];
    // IFEQ and its like are followed by a value.
    if (option.startsWith("IF")) at++;
  }
  return [];
}

function* setMany(args: Command, nowMs: number): Generator<Command, void> {
  const end = 2 + 2 * Number(args[1]);
  if (!(end > 2 && end <= args.length && end % 2 === 0))
    throw new UnreadableInput("it is damaged: MSETEX has a wrong number of keys");
  const expiry = expiryOptions(args.slice(end), nowMs);
  for (let at = 2; at < end; at += 2) yield ["SET", args[at] as string, args[at + 1] as string, ...expiry];
}

/** Translates HSETEX, whose options Redis accepts both before and after the fields. */
function setFields(args: Command, nowMs: number): readonly Command[] {
  const start = args.findIndex((arg, at) => at > 1 && arg.toUpperCase() === "FIELDS");
  const end = start + 2 + 2 * Number(args[start + 1]);
  const expiry = expiryOptions([...args.slice(2, start), ...args.slice(end)], nowMs);
  return [["HSETEX", args[1] ?? "", ...expiry, ...args.slice(start, end)]];
}

/** The payload is decoded here, since it may be too large for RESTORE or hold the expiries of fields. */
function* restore(
  [, name = "", ttl = "", dump = "", ...options]: Command,
  nowMs: number,
): Generator<Command, void> {
  const isAbsolute = options.some((option) => option.toUpperCase() === "ABSTTL");
  const expiresAtMs =
    Number(ttl) === 0 ? null : Math.min(Number(ttl) + (isAbsolute ? 0 : nowMs), EXPIRY_MS_MAX);
  for (const record of dumpRecords({ database: 0, name, expiresAtMs }, dump)) {
    yield* keyCommands(record, held);
    if (record.part.type === "unsupported") throw new UnsupportedWrite(record.part.reason);
  }
}

/** Removes `IDMP producer id` or `IDMPAUTO producer` from the options, which end at the id of the entry. */
function withoutProducer(args: Command): Command {
  for (let at = 2; at < args.length && !/^\d/.test(args[at] as string); at++) {
    const option = (args[at] as string).toUpperCase();
    if (option === "IDMP" || option === "IDMPAUTO") return args.toSpliced(at, option === "IDMP" ? 3 : 2);
    if (option === "LIMIT") at++;
    else if (option === "MAXLEN" || option === "MINID") at += /^[=~]$/.test(args[at + 1] ?? "") ? 2 : 1;
  }
  return args;
}

/** Makes FUNCTION LOAD and RESTORE replace existing libraries, because each primary of a Redis Cluster sends its own copy. */
function replacingLibraries(args: Command): Command {
  const subcommand = args[1]?.toUpperCase();
  if (subcommand === "LOAD") return ["FUNCTION", "LOAD", "REPLACE", args.at(-1) as string];
  if (subcommand !== "RESTORE" || args[3]?.toUpperCase() === "FLUSH") return args;
  return ["FUNCTION", "RESTORE", args[2] ?? "", "REPLACE"];
}

/** Commands with the first `fixed` arguments of `args` and a share of its items, each of `width` arguments. */
function* split(args: Command, fixed: number, width: number): Generator<Command, void> {
  let start = fixed;
  let bytes = 0;
  for (let at = fixed; at < args.length; at += width) {
    if (at - start === ITEMS_MAX * width || bytes >= COMMAND_BYTES_TARGET) {
      yield [...args.slice(0, fixed), ...args.slice(start, at)];
      start = at;
      bytes = 0;
    }
    for (let part = at; part < at + width; part++) bytes += args[part]?.length ?? 0;
  }
  yield start === fixed ? args : [...args.slice(0, fixed), ...args.slice(start)];
}
