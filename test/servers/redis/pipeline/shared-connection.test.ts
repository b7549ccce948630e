/** Requests that share one connection take a few round trips together, in virtual time. */
import { expect, test } from "vitest";
import { COMMAND_SPECS } from "../../../../src/servers/redis/command-specs.ts";
import { fleet } from "../../../control/reshard/split-fleet.ts";
import { ErrorReply } from "../../../support/resp-client.ts";
import { redisOf, serve } from "../../../support/virtual-redis.ts";

const { cluster, node } = await fleet(1, { machines: 3, options: { shards: 4 } });
cluster.network.setConditions({ delayMs: 5, jitterMs: 0 });
const connect = await redisOf(node);
const REQUESTS = 20;
const ROUND_TRIP_MS = 10;
const DECLARED = "return redis.call('INCR', KEYS[1])";
let nextId = 0;

const send = connect();
const [name] = await serve(cluster, send(["SCRIPT", "LOAD", DECLARED]));

async function virtualMs(commandsOf, prelude) {
  const pipeline = () => Array.from({ length: REQUESTS }, () => commandsOf(nextId++)).flat();
  const ask = connect();
  await serve(cluster, ask(prelude, ...pipeline()));
  const startMs = cluster.clock.nowMs();
  const replies = (await serve(cluster, ask(...pipeline()))).flat(2);
  expect(replies.filter((reply) => reply instanceof ErrorReply)).toEqual([]);
  return cluster.clock.nowMs() - startMs;
}

test.each([
  ["writes", (id) => [`SET a${id} x`, `HSET b${id} f x`, `DEL c${id} d${id}`, `MSET e${id} x f${id} x`]],
  ["reads", (id) => [`GET a${id}`, `MGET b${id} c${id}`]],
  ["reads and writes", (id) => [`HGETALL user${id}`, `INCR n${id}`, `MGET b${id} c${id}`, `LINDEX l${id} 0`]],
  ["a read and a write of one key", (id) => ["GET seen", `SET seen ${id}`]],
  [
    "transactions on one shard each",
    (id) => [`GET n${id}`, "MULTI", `INCR n${id}`, `APPEND {n${id}} x`, "EXEC"],
  ],
  ["transactions across shards", (id) => ["MULTI", `SET a${id} x`, `SADD b${id} x`, `INCR c${id}`, "EXEC"]],
  ["scripts with declared keys", (id) => [`EVALSHA ${name} 1 s${id}`]],
  ["local reads beside writes", (id) => [`SET a${id} x`, `GET page${id}`], "READONLY"],
])("%s take one batch", async (_, commandsOf, prelude = "READWRITE") => {
  expect(await virtualMs(commandsOf, prelude)).toBeLessThanOrEqual(8 * ROUND_TRIP_MS);
});

const READS =
  `BITCOUNT s|BITFIELD_RO s GET u8 0|BITPOS s 1|DIGEST s|DUMP s|EXISTS s s|EXPIRETIME s|GET s|GETBIT s 1|GETRANGE s 0 1|MGET s s
  |OBJECT ENCODING s|PEXPIRETIME s|PTTL h|STRLEN s|SUBSTR s 0 1|TOUCH s|TTL h|TYPE s|GET h|GEODIST g a a|GEOHASH g a|GEOPOS g a
  |GEORADIUS_RO g 1 1 9 km|GEORADIUSBYMEMBER_RO g a 9 km|GEOSEARCH g FROMMEMBER a BYRADIUS 9 km|HEXISTS h a|HEXPIRETIME h FIELDS 1 a|HGET h a
  |HGETALL h|HKEYS h|HLEN h|HMGET h a b|HPEXPIRETIME h FIELDS 1 a|HPTTL h FIELDS 1 a|HRANDFIELD h|HSCAN h 0|HSTRLEN h a|HTTL h FIELDS 1 a|HVALS h
  |LINDEX l 0|LLEN l|LPOS l a|LRANGE l 0 -1|SCARD t|SISMEMBER t a|SMEMBERS t|SMISMEMBER t a b|SRANDMEMBER t|SSCAN t 0|XLEN x|XPENDING x c
  |XRANGE x - +|XREVRANGE x + -|ZCARD g|ZCOUNT g 0 inf|ZLEXCOUNT g - +|ZMSCORE g a|ZRANDMEMBER g|ZRANGE g 0 -1|ZRANGEBYLEX g - +
  |ZRANGEBYSCORE g 0 inf|ZRANK g a|ZREVRANGE g 0 -1|ZREVRANGEBYLEX g + -|ZREVRANGEBYSCORE g inf 0|ZREVRANK g a|ZSCAN g 0|ZSCORE g a`.split(
    /\s*\|/,
  );

test.each([0, 3])(
  "in database %i, every read that may be part of a run answers as it does outside",
  async (database) => {
    const eligible = COMMAND_SPECS.filter(({ family, order }) => family === "read" && order === "keys");
    const listed = new Set(READS.map((read) => read.split(" ")[0].toLowerCase()));
    expect(eligible.map(({ name }) => name).filter((name) => !listed.has(name))).toEqual([]);

    const send = (...commands) => serve(cluster, connect()("READWRITE", `SELECT ${database}`, ...commands));
    const fill = [
      "SET s text PXAT 4000000000000",
      "HSET h a 1",
      "GEOADD g 1 1 a",
      "RPUSH l a",
      "SADD t a",
      "XADD x 1-1 a 1",
    ];
    await send(...fill, "XGROUP CREATE x c 0");
    const outside = (await send(...READS)).slice(2);
    const readsBefore = node.router.counters.reads;
    const logged = await send(
      "PTTL first",
      "DEL first",
      ...READS,
      ...[..."shgltx"].map((key) => `DEL ${key}`),
    );
    expect(logged.slice(4, 4 + READS.length)).toEqual(outside);
    expect(node.router.counters.reads - readsBefore).toBe(1);
  },
);
