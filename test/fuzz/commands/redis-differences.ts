/** What cannot be compared with a redis-server: chance, time, unspecified order, and the differences in docs/reference/redis-commands.md. */
import { REDIS_COMMANDS } from "../../../src/execution/access/redis-commands.ts";
import { ErrorReply, type Value } from "../../support/resp-client.ts";

/** They wait, or change data by chance or by the clock. */
const NOT_SENT = /^(?:b[lrz].*|spop|swapdb|restore)$/;
/** Redis 7.2 does not have them. */
const NEWER_OPTION = /^(?:IFD?(?:EQ|NE)|NOVALUES|KEEPREF|DELREF|ACKED|DIFF1?|ANDOR|ONE)$/;
/** Their replies depend on chance, on the clock, on when expired keys are removed, or on the layout in memory. */
const ANY_REPLY = /^(?:.*rand.*|.?scan|p?ttl|p?expiretime|dbsize|dump|object|xinfo|xpending)$/;
const UNORDERED = /^(?:keys|smembers|sinter|sunion|sdiff|hkeys|hvals|hgetall|georadius.*|geosearch)$/;

export function isComparable(args: readonly string[]): boolean {
  const name = args[0] as string;
  // The redis-server that is compared with may be older than the command.
  if (!REDIS_COMMANDS.has(name)) return false;
  if (args.some((arg) => NEWER_OPTION.test(arg))) return false;
  if (args.includes("AGGREGATE") && args.includes("COUNT")) return false;
  if (name === "xread" && args.includes("+")) return false;
  if (NOT_SENT.test(name) || args.includes("BLOCK")) return false;
  if (name === "object" && args[1] === "idletime") return false;
  // Redis takes negative cursors, and wraps the largest index of a list around.
  if (name.endsWith("scan") && !/^\d{1,9}$/.test(args[name === "scan" ? 1 : 2] ?? "")) return false;
  if ((name === "lset" || name === "lindex") && (args[2]?.length ?? 0) > 9) return false;
  // Beyond Crema's limits (docs/reference/limits.md), where Redis would build a value or a reply of hundreds of megabytes.
  if (/^(?:setbit|setrange|bitfield|.*rand.*)$/.test(name) && args.some((arg) => /^[#-]?\d{9,}$/.test(arg)))
    return false;
  // The bytes of a HyperLogLog differ in the cached count.
  if (
    !/^(?:pf.*|del|unlink|exists|type|touch)$/.test(name) &&
    args.some((arg) => arg.startsWith("hyperloglog:"))
  )
    return false;
  if (
    name.startsWith("pf") &&
    args.slice(1, name === "pfadd" ? 2 : undefined).some((key) => !key.startsWith("hyperloglog:"))
  )
    return false;
  // Equal weights leave the order open.
  if (
    name.startsWith("sort") &&
    args.includes("BY") &&
    args.some((arg) => arg === "ALPHA" || arg.startsWith("set:"))
  )
    return false;
  // Ranges of names are defined only where all scores are equal.
  if (name.includes("lex") || args.includes("BYLEX")) return false;
  // Crema adds decimals exactly and Redis as long doubles, so huge sums differ.
  if (/incr|decr/.test(name) && args.some((arg) => /^-?\d{16,}$/.test(arg))) return false;
  // An option that comes twice: Crema accepts it in XGROUP and refuses it in GETEX, Redis the other way round.
  if (name === "getex" && args[2] === args[3] && args.length > 3) return false;
  if (name === "xgroup" && args.length > 8) return false;
  if (name === "xadd" && args.includes("*")) return false;
  // Whether an entry has been idle for a short time depends on the clock.
  if (/^x(?:auto)?claim$/.test(name) && /^[1-9]\d{0,5}$/.test(args[4] ?? "")) return false;
  // A key that expires during the run would do so at different moments.
  const isRelative = /^(?:p?expire|p?setex)$/.test(name) || args.includes("EX") || args.includes("PX");
  if (isRelative && args.some((arg) => /^[1-9]\d{0,5}$/.test(arg))) return false;
  return true;
}

/** `reply` without what may differ. Of two errors only the fact counts: a command with two mistakes may name either. */
export function comparable(args: readonly string[], reply: Value): unknown {
  const name = (args[0] as string).toLowerCase();
  if (reply instanceof ErrorReply) return "an error";
  // Crema adds decimals exactly, Redis as long doubles.
  if (name.endsWith("incrbyfloat")) return Number(reply).toPrecision(15);
  if (ANY_REPLY.test(name)) return "a reply";
  if (UNORDERED.test(name) && Array.isArray(reply)) return reply.map((each) => JSON.stringify(each)).sort();
  // Crema has no negative zero. Stored sums and distances differ in their last digits.
  return JSON.stringify(reply)
    .replaceAll('"-0"', '"0"')
    .replace(/"(-?\d+\.\d+)"/g, (_, decimal) => `"${Number(Number(decimal).toPrecision(14))}"`);
}
