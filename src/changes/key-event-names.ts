/** What Redis calls that which happens to keys, and the classes of these events. */
import type { Change } from "../shard/change.ts";

const CLASSES: readonly (readonly [letter: string, events: string])[] = [
  ["g", "del expire persist rename_from rename_to move_from move_to copy_to restore"],
  ["$", "set append incrby incrbyfloat setbit setrange pfadd"],
  ["l", "lpush rpush lpop rpop linsert lset lrem ltrim sortstore"],
  ["s", "sadd srem spop sdiffstore sinterstore sunionstore"],
  ["h", "hset hdel hincrby hincrbyfloat"],
  ["z", "zadd zincr zrem zremrangebylex zremrangebyrank zremrangebyscore zpopmin zpopmax"],
  ["z", "zdiffstore zinterstore zunionstore zrangestore geosearchstore georadiusstore"],
  ["t", "xadd xdel xtrim xsetid"],
  ["t", "xgroup-create xgroup-createconsumer xgroup-delconsumer xgroup-destroy xgroup-setid"],
  ["n", "new"],
  ["x", "expired"],
  ["e", "evicted"],
];
const CLASS_OF = new Map(
  CLASSES.flatMap(([letter, events]) => events.split(" ").map((event) => [event, letter])),
);

/** The events of calls that have another name. */
const EVENT_OF_CALL: ReadonlyMap<string, string> = new Map(
  Object.entries({
    bitfield: "setbit",
    bitop: "set",
    copy: "copy_to",
    geoadd: "zadd",
    georadius: "georadiusstore",
    georadiusbymember: "georadiusstore",
    hmset: "hset",
    hsetnx: "hset",
    lpushx: "lpush",
    pfmerge: "pfadd",
    rpushx: "rpush",
    sort: "sortstore",
    zincrby: "zincr",
  }),
);

/** The letter of the class that `event` belongs to; empty: nobody is told of it. */
export function classOf(event: string): string {
  return CLASS_OF.get(event) ?? "";
}

/** The events of a change, in their order. FLUSHALL has none, nor has a change that older programs tell without one. */
export function eventsOf({ type, event }: Change): readonly string[] {
  if (type === "expire") return ["expired"];
  if (type === "evict") return ["evicted"];
  if (type === "clear") return [];
  if (event === undefined) return type === "put" ? ["set"] : type === "delete" ? ["del"] : [];
  // Calls come as clients write them.
  const lower = event.toLowerCase();
  const name = EVENT_OF_CALL.get(lower) ?? lower;
  // Who takes the last member of a collection deletes it, too.
  return type === "delete" && name !== "" && classOf(name) !== "g" ? [name, "del"] : [name];
}
