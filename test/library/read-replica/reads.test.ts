/** What clients of a read replica see. */
// @tier full-timing
import { expect, it, onTestFinished } from "vitest";
import { CremaNode, CremaReplica } from "../../../src/index.ts";
import { COMMAND_SPECS } from "../../../src/servers/redis/command-specs.ts";
import { waitUntil } from "../../integration/wait-until.ts";
import { LoginCluster, SECRET } from "../client/login-cluster.ts";
import { http, openNode, openReplica, redisOf } from "./sources.ts";

const DATA = `SET s hello|SET n 12|SET t x PXAT 4102444800000|HSET h a 1 b 2|RPUSH l 3 1 2|SADD {a}1 x y|SADD {a}2 y|ZADD {a}z 1 x 2 y
XADD x 1-1 f v|XGROUP CREATE x g 0|XREADGROUP GROUP g c STREAMS x >|GEOADD g 13 52 b 2 48 p|PFADD p a b|SET {a}s ab|SET {a}t b|HSET one f v
HPEXPIREAT h 4102444800000 FIELDS 1 a`;
const READS = `GET s|MGET s n t none|STRLEN s|GETRANGE s 1 2|SUBSTR s 1 2|GETBIT s 1|BITCOUNT s|BITPOS s 1|BITFIELD_RO s GET u8 0|LCS {a}s {a}t
EXISTS s n none|TOUCH s|TYPE h|TTL s|PTTL s|EXPIRETIME t|PEXPIRETIME t|DUMP s|DBSIZE|KEYS s|SCAN 0 MATCH s COUNT 1000|OBJECT ENCODING h
HGET h a|HMGET h a c|HGETALL h|HKEYS h|HVALS h|HLEN h|HEXISTS h a|HSTRLEN h a|HSCAN h 0|HRANDFIELD one|LRANGE l 0 -1|LLEN l|LINDEX l 1|LPOS l 2
DIGEST s|HTTL h FIELDS 2 b c|HPTTL h FIELDS 1 b|HEXPIRETIME h FIELDS 2 a b|HPEXPIRETIME h FIELDS 1 a
SORT_RO l|SMEMBERS {a}2|SCARD {a}1|SISMEMBER {a}1 x|SMISMEMBER {a}1 x z|SINTER {a}1 {a}2|SINTERCARD 2 {a}1 {a}2|SUNION {a}2 {a}3|SDIFF {a}1 {a}2
SSCAN {a}2 0|SRANDMEMBER {a}2|ZRANGE {a}z 0 -1 WITHSCORES|ZREVRANGE {a}z 0 0|ZRANGEBYSCORE {a}z 1 1|ZREVRANGEBYSCORE {a}z 2 1|ZRANGEBYLEX {a}z - +
ZREVRANGEBYLEX {a}z + -|ZLEXCOUNT {a}z - +|ZCOUNT {a}z 1 2|ZCARD {a}z|ZSCORE {a}z x|ZMSCORE {a}z x|ZRANK {a}z y|ZREVRANK {a}z y|ZSCAN {a}z 0
ZRANDMEMBER none|ZUNION 1 {a}z|ZINTER 2 {a}z {a}2|ZINTERCARD 1 {a}z|ZDIFF 2 {a}z {a}2|XRANGE x - +|XREVRANGE x + -|XLEN x|XREAD STREAMS x 0
XPENDING x g|XINFO GROUPS x|GEOPOS g b|GEODIST g b p|GEOHASH g b|GEOSEARCH g FROMMEMBER b BYRADIUS 1 km|GEORADIUS_RO g 13 52 1 km
GEORADIUSBYMEMBER_RO g b 1 km|PFCOUNT p|EVAL_RO return(redis.call('get',KEYS[1])) 1 s|EVAL return(redis.call('hlen','h')) 0|FCALL_RO get 1 s|FCALL get 1 s`;
const LIBRARY = `#!lua name=lib
redis.register_function{function_name='get', callback=function(keys) return redis.call('get', keys[1]) end, flags={'no-writes'}}
redis.register_function('put', function(keys) return redis.call('set', keys[1], 'x') end)`;
const READ_ONLY = /^-READONLY You can't write against a read only replica/;

const commandsIn = (text: string): string[] => text.split(/[|\n]/);

it("answers every read command as its source does, and refuses every write", async () => {
  const source = await openNode();
  const atSource = await redisOf(source);
  // One replica gets the keys as changes, and the other in snapshots.
  const early = await openReplica(source);
  for (const command of commandsIn(DATA)) await atSource(command);
  await atSource("FUNCTION LOAD", LIBRARY);
  await early.catchUp();
  for (const replica of [early, await openReplica(source)]) {
    const redis = await redisOf(replica);
    for (const command of commandsIn(READS).filter((each) => !each.startsWith("SCAN"))) {
      const wanted = await atSource(command);
      expect(String(wanted), command).not.toMatch(/^-[A-Z]/);
      expect(await redis(command), command).toEqual(wanted);
    }
  }
  const tested = new Set(commandsIn(READS).map((command) => command.split(" ")[0].toLowerCase()));
  const untested = COMMAND_SPECS.filter(({ name, flags }) => flags.includes("readonly") && !tested.has(name));
  expect(untested.map(({ name }) => name).sort()).toEqual(["evalsha_ro", "lolwut", "randomkey"]);

  const redis = await redisOf(early);
  const scanned = [];
  let cursor = "0";
  do {
    const [next, keys] = await redis(`SCAN ${cursor} COUNT 2`);
    cursor = next;
    scanned.push(...keys);
  } while (cursor !== "0");
  expect(scanned.sort()).toEqual((await atSource("KEYS *")).sort());
  expect(scanned).toContain(await redis("RANDOMKEY"));
  expect(await redis(`EVALSHA_RO ${await redis("SCRIPT LOAD return(7)")} 0`)).toBe(7);

  const writes =
    "SET s x|GETEX s PX 5|BLPOP l 0|FLUSHALL|FUNCTION FLUSH|FCALL put 1 s|EVAL return(redis.call('del','s')) 0";
  for (const command of commandsIn(writes)) expect(await redis(command), command).toMatch(READ_ONLY);
  for (const command of commandsIn(
    "SUBSCRIBE a|PUBLISH a b|CLIENT TRACKING ON|SYNC|CONFIG SET max-entries 5|BGREWRITEAOF|DEBUG RELOAD",
  ))
    expect(await redis(command), command).toMatch(/^-.*not available on a read replica/);
  for (const write of [
    () => early.put("s", "x"),
    () => early.list("l").push("x"),
    () => early.lock("a"),
    () => early.tryLock("a"),
    () => early.getOrSet("none", () => 1),
    async () => early.watch(""),
    async () => early.changes(),
    async () => early.namespace("n", { near: {} }).get("a"),
  ])
    await expect(write(), String(write)).rejects.toMatchObject({ code: "CREMA_READONLY", ambiguous: false });
  expect((await http(early, "/kv/s", { method: "PUT", body: "x" })).status).toBe(403);
  expect([early.peek("s"), await (await http(early, "/kv/s")).text()]).toEqual(["hello", "hello"]);
  expect(await early.getVersioned("s")).toEqual(await source.getVersioned("s"));

  expect((await redis("ROLE")).slice(0, 4)).toEqual([
    "slave",
    "127.0.0.1",
    source.clusterAddress.port,
    "connected",
  ]);
  expect(await redis("INFO")).toMatch(
    /role:slave.*master_link_status:up.*crema_replica_lag_ms:\d+.*db0:keys=14/s,
  );
  expect(await (await http(early, "/metrics")).text()).toMatch(/^crema_read_replica_lag_seconds \d/m);
  expect(await (await http(early, "/readyz")).json()).toMatchObject({
    ready: true,
    lagMs: expect.any(Number),
  });
  expect(source.members()).toHaveLength(1);
});

it("runs transactions of reads, blocks in XREAD, and lets a writer read its writes", async () => {
  const source = await openNode();
  const replica = await openReplica(source);
  const [atSource, redis, blocked] = await Promise.all([source, replica, replica].map(redisOf));
  await atSource("MSET a 1 b 2 c 3");
  expect(await redis(`WAITPOS ${await atSource("POSITION")} 5000`)).toBe("OK");
  const exec = async (commands: string) =>
    (await Promise.all(commandsIn(commands).map((each) => redis(each)))).at(-1);
  expect(await exec("WATCH a|MULTI|GET a|MGET b c|EXEC")).toEqual(["1", ["2", "3"]]);
  expect(await exec("MULTI|GET a|DEL b|EXEC")).toMatch(/^-EXECABORT/);
  await redis("WATCH a");
  await source.put("a", "4");
  await replica.waitFor(await source.position());
  expect(await exec("MULTI|GET a|EXEC")).toBeNull();

  await source.put("a", "5");
  const { position } = await (await http(source, "/position")).json();
  expect(await (await http(replica, `/kv/a?after=${position}`)).text()).toBe("5");
  await source.put("a", "6");
  expect(await replica.consistentGet("a")).toBe("6");
  expect((await http(replica, "/kv/a?after=nonsense")).status).toBe(400);
  expect(await redis("WAITPOS nonsense 10")).toMatch(/^-ERR invalid position/);
  await expect(replica.waitFor(await (await openNode()).position())).rejects.toMatchObject({
    code: "CREMA_CLUSTER_MISMATCH",
  });

  await atSource("XADD x 1-1 f old");
  await replica.catchUp();
  expect(await blocked("XREAD BLOCK 1 STREAMS x $")).toBeNull();
  const reading = blocked("XREAD BLOCK 0 STREAMS x $");
  await waitUntil("the reader blocks", 5_000, async () =>
    (await redis("INFO clients")).includes("blocked_clients:1"),
  );
  await atSource("XADD x 2-1 f new");
  expect(await reading).toEqual([["x", [["2-1", ["f", "new"]]]]]);
});

it("refuses keys outside its prefixes, however they are asked for", async () => {
  const source = await openNode({ shards: 1 });
  const atSource = await redisOf(source);
  for (const command of commandsIn("MSET in:a 1 out:a 2|RPUSH in:l a|SELECT 3|SET in:b 3"))
    await atSource(command);
  const replica = await openReplica(source, { replicaPrefixes: ["in:"] });
  const redis = await redisOf(replica);
  const outside =
    "GET out:a|MGET in:a out:a|EXISTS out:a|HGETALL out:h|TTL out:a|TYPE out:a|KEYS out:*|SCAN 0 MATCH o*|WATCH out:a|SORT_RO in:l ALPHA GET out:*|EVAL return(redis.call('get','out:a')) 0|XREAD BLOCK 0 STREAMS out:x $";
  for (const command of commandsIn(outside))
    expect(await redis(command), command).toMatch(/^-ERR this replica holds only keys that begin with in:/);
  await expect(replica.get("out:a")).rejects.toMatchObject({ code: "CREMA_NOT_REPLICATED" });
  expect((await http(replica, "/kv/out:a")).status).toBe(421);
  expect([await redis("GET in:a"), await redis("GET in:none"), await redis("DBSIZE")]).toEqual([
    "1",
    null,
    2,
  ]);
  expect([await redis("SELECT 3"), await redis("GET in:b"), await redis("KEYS i*")]).toEqual([
    "OK",
    "3",
    ["in:b"],
  ]);
});

it("hides expired keys without its source, and refuses reads beyond the maximum lag", async () => {
  const source = await openNode();
  const [patient, strict] = await Promise.all([
    openReplica(source),
    openReplica(source, { replicaMaxLagMs: 500 }),
  ]);
  await source.put("kept", "1");
  await source.put("short", "1", { ttlMs: 700 });
  await patient.catchUp();
  await source.terminate();
  await waitUntil("the key is hidden", 5_000, () => patient.peek("short") === null);
  expect([await patient.get("kept"), await patient.entryCount()]).toEqual(["1", 1]);
  await expect(patient.catchUp({ timeoutMs: 20 })).rejects.toMatchObject({ code: "CREMA_TIMEOUT" });
  await waitUntil(
    "the replica is not ready",
    5_000,
    async () => (await http(strict, "/readyz")).status === 503,
  );
  expect(await (await redisOf(strict))("GET kept")).toMatch(/^-MASTERDOWN .* the maximum is 500 ms/);
  await patient.close();
  await expect(patient.get("kept")).rejects.toMatchObject({ code: "CREMA_CLOSED" });
});

it("stops at its memory limit, and continues when that is raised", async () => {
  const source = await openNode();
  const limit = { maxMemoryBytes: 2 ** 20 };
  const replica = await openReplica(source, limit);
  await source.put("large", "x".repeat(1_000_000));
  await source.put("larger", "x".repeat(1_000_000));
  await waitUntil("the replica is full", 5_000, () => replica.status().state === "full");
  await source.put("late", "1");
  const redis = await redisOf(replica);
  expect(await redis("GET late")).toMatch(/^-OOM the copy exceeds --max-memory/);
  await expect(openReplica(source, limit)).rejects.toMatchObject({ code: "CREMA_CAPACITY" });
  await redis("CONFIG SET maxmemory 8mb");
  expect(await replica.consistentGet("late")).toBe("1");
});

it("logs in with the secret or as a user, and authenticates its own clients", async () => {
  const cluster = new LoginCluster();
  onTestFinished(() => cluster.close());
  await cluster.add();
  await (await cluster.connect("default")).put("app:a", "1");
  const { nodes: replicaOf, serverCa, serverName } = cluster.optionsOf("app");
  const open = async (options) =>
    cluster.keep(await CremaReplica.open({ replicaOf, respPort: 0, httpPort: 0, ...options }));
  const bySecret = await open({ secret: SECRET });
  expect(await (await redisOf(bySecret))("GET app:a")).toMatch(/^-NOAUTH/);
  expect((await http(bySecret, "/kv/app:a")).status).toBe(401);

  const login = {
    replicaUser: "app",
    replicaPassword: "app's",
    replicaServerCa: serverCa,
    replicaServerName: serverName,
  };
  await expect(open({ ...login, replicaPassword: "wrong" })).rejects.toMatchObject({
    code: "CREMA_NOT_AUTHENTICATED",
  });
  await cluster.acl("SETUSER", "app", "+sync");
  await expect(open(login)).rejects.toMatchObject({ code: "CREMA_NOT_ALLOWED" });
  const byUser = await open({ ...login, replicaPrefixes: ["app:"], password: "own" });
  await byUser.waitFor(await (await cluster.connect("app")).position());
  const redis = await redisOf(byUser);
  expect([await redis("AUTH own"), await redis("GET app:a")]).toEqual(["OK", "1"]);
  await expect(open({ ...login, host: "0.0.0.0" })).rejects.toMatchObject({ code: "CREMA_INSECURE_HOST" });
});

it("refuses options that do not apply", async () => {
  const replicaOf = ["127.0.0.1:1"];
  for (const options of [
    { seeds: replicaOf },
    { shards: 4 },
    { evictionPolicy: "lfu" },
    { port: 0 },
    { replicaUser: "a" },
    { replicaPrefixes: [""] },
    { replicaOf: [] },
    { nonsense: 1 },
  ])
    await expect(CremaReplica.open({ replicaOf, ...options })).rejects.toThrow(Object.keys(options)[0]);
  await expect(CremaNode.open({ port: 0, replicaOf })).rejects.toThrow(
    "option replicaOf needs CremaReplica.open",
  );
});
