/**
 * What commands do with each of their keys, in the words of COMMAND GETKEYSANDFLAGS: RO, RW, OW (writes without looking) or RM (removes), and then what
 * becomes of the value.
 */

import type { CommandContext } from "./command-context.ts";
import type { CommandSpec } from "./command-spec.ts";
import { fullName } from "./subcommands.ts";

/** Of the first key, of the second, and so on; the last counts for all that follow. */
const COMMANDS_BY_FLAGS: Readonly<Record<string, string>> = {
  RO: "exists hexists hlen hstrlen llen memory|usage object|encoding object|freq object|idletime object|refcount scard sismember strlen touch type watch xlen zcard",
  "RW access update":
    "bitfield decr decrby eval evalsha fcall getex getset hincrby hincrbyfloat incr incrby incrbyfloat move setbit zincrby",
  "RW update":
    "expire expireat geoadd hmset hset lset persist pexpire pexpireat setrange xack xadd xclaim xgroup|setid xsetid zadd",
  "RW access delete":
    "blmpop blpop brpop bzmpop bzpopmax bzpopmin getdel lmpop lpop rpop spop zmpop zpopmax zpopmin",
  "RW delete":
    "hdel lrem ltrim srem xautoclaim xdel xgroup|delconsumer xgroup|destroy xtrim zrem zremrangebylex zremrangebyrank zremrangebyscore",
  "RW insert":
    "append hsetnx linsert lpush lpushx pfadd rpush rpushx sadd xgroup|create xgroup|createconsumer",
  "RW access": "pfcount",
  "OW update": "mset psetex restore set setex",
  "OW insert": "msetnx setnx",
  "RM delete": "del unlink",
  "OW update, RO access":
    "bitop geosearchstore sdiffstore sinterstore sunionstore zdiffstore zinterstore zrangestore zunionstore",
  "RO access, OW update": "copy georadius georadiusbymember sort",
  "RW access delete, RW insert": "blmove brpoplpush lmove rpoplpush smove",
  "RW access delete, OW update": "rename",
  "RW access delete, OW insert": "renamenx",
  "RW access insert, RO access": "pfmerge",
};

const flagsOf = new Map<string, readonly (readonly string[])[]>();
for (const [flags, names] of Object.entries(COMMANDS_BY_FLAGS))
  for (const name of names.split(" "))
    flagsOf.set(
      name,
      flags.split(", ").map((ofKey) => ofKey.split(" ")),
    );

const READS: readonly (readonly string[])[] = [["RO", "access"]];

/** The flags of the key that is the `at`-th (from 0) in a request of `spec` with `args`. */
export function keyFlagsOf<Caller extends CommandContext>(
  spec: CommandSpec<Caller>,
  args: readonly string[],
  at: number,
): readonly string[] {
  // With GET it tells what was there.
  if (spec.name === "set" && args.slice(3).some((option) => option.toLowerCase() === "get"))
    return ["RW", "access", "update"];
  const flags = flagsOf.get(fullName(spec, args)) ?? READS;
  return flags[Math.min(at, flags.length - 1)] ?? [];
}
