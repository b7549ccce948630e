/** `crema import --follow` between real servers and real nodes. */
// @tier long
import { describe, expect, test } from "vitest";
import { testFolder } from "../../integration/durability/backup-process.ts";
import { freePorts } from "../../integration/harness.ts";
import { amount, ends } from "../../support/amount.ts";
import { Authority } from "../../support/certificates.ts";
import { lacksPrograms, skipWithout } from "../../support/requirements.ts";
import { RespClient } from "../../support/resp-client.ts";
import { contents } from "./contents.ts";
import { CuttingRelay } from "./cutting-relay.ts";
import { failure, Importer, runImport, VERIFIED } from "./importer.ts";
import { writeAtRandom } from "./random-writes.ts";
import { addImportUser, clientAt, SERVERS, startRedis } from "./redis-process.ts";
import { sharedNode, startNode } from "./target-node.ts";

const LIBRARY = "#!lua name=lib\nredis.register_function('one', function() return 1 end)";
const node = sharedNode({ shards: "8" });

describe.each(ends(SERVERS))("following %s", (program) => {
  const it = test.skipIf(lacksPrograms(program));

  it("applies each write once, through broken connections, lost replies and a restart, and then cuts over", async () => {
    const source = await startRedis(program, { "repl-diskless-sync": "yes" });
    const [from, to] = [await CuttingRelay.open(source.port), await CuttingRelay.open(node.respPort)];
    const [redis, crema] = [clientAt(source.port, { db: 2 }), clientAt(node.respPort, { db: 2 })];
    const rounds = amount(120, 3_000);
    const untilApplied = async (importer: Importer): Promise<void> => {
      const length = await redis.llen("log");
      await importer.until("the writes are applied", async () => (await crema.llen("log")) >= length);
    };
    await writeAtRandom(source.port, 1, rounds);
    to.losesEveryExec = 3;
    const argv = [from.url, "--follow", "--to", to.url];
    const first = new Importer(null, argv);
    await first.untilFollowing();
    for (let seed = 2; seed < 5; seed++) {
      await writeAtRandom(source.port, seed, rounds);
      from.cut();
    }
    await untilApplied(first);
    await Promise.all([writeAtRandom(source.port, 5, rounds), first.kill()]);
    const second = new Importer(null, argv);
    await untilApplied(second);

    to.losesEveryExec = 0;
    to.delaysNextExec = true;
    await redis.rpush("log", "delayed");
    await untilApplied(second);
    expect(await to.release()).toContain("*-1\r\n");

    const finished = await runImport(node, source.url, "--finish", "--verify");
    expect(finished).toEqual(VERIFIED);
    expect(await contents(node.respPort, [0, 1, 2])).toEqual(await contents(source.port, [0, 1, 2]));
    expect(to.execCuts).toBeGreaterThan(2);
    expect(await redis.info("stats")).toContain("sync_full:1\r");
    // A follower notices the takeover with its next batch.
    await redis.rpush("log", "too late");
    expect((await second.ended).output).toMatch(/taken over|was finished/);
    expect(await crema.lindex("log", -1)).toBe("delayed");
  });

  it("lets only the source expire keys, and its comparison finds every kind of difference", async () => {
    const source = await startRedis(program, { "repl-diskless-sync": "no" });
    const [redis, crema] = [clientAt(source.port), clientAt(node.respPort)];
    await redis
      .multi()
      .set("string", "a")
      .rpush("list", "a", "b")
      .hset("hash", "a", "1", "b", "2")
      .zadd("zset", 1, "a")
      .sadd("set", "a")
      .set("ttl", "a", "EX", 1_000)
      .set("gone", "a")
      .xadd("stream", "1-1", "a", "b")
      .xgroup("CREATE", "stream", "g", 0)
      .exec();
    const importer = new Importer(node, [source.url, "--follow"]);
    await importer.untilFollowing();

    // The importer falls behind, so that the expiry has passed when it applies the writes.
    importer.child.kill("SIGSTOP");
    await redis
      .multi()
      .set("kept", 5, "PX", 50)
      .incr("kept")
      .persist("kept")
      .set("short", 1, "PX", 50)
      .exec();
    await expect.poll(() => redis.exists("short")).toBe(0);
    await redis.set("last", 1, "EX", 1_000);
    importer.child.kill("SIGCONT");
    await importer.until("the writes are applied", async () => (await crema.exists("last")) === 1);
    expect(await crema.mget("kept", "short")).toEqual(["6", null]);

    await crema
      .multi()
      .set("string", "b")
      .del("list")
      .rpush("list", "b", "a")
      .hset("hash", "a", "2", "b", "1")
      .zadd("zset", 2, "a")
      .set("set", "a")
      .persist("ttl")
      .del("gone")
      .set("extra", 1)
      .xreadgroup("GROUP", "g", "c", "STREAMS", "stream", ">")
      .exec();
    const verified = await runImport(node, source.url, "--verify", "--json");
    expect(verified.code).toBe(1);
    expect(JSON.parse(verified.output).examples.sort()).toEqual([
      'key "extra" exists only on Crema',
      'key "gone" is missing on Crema',
      'key "hash" has a different value',
      'key "list" has a different value',
      'key "set" is a string on Crema and a set on the source',
      'key "stream" has a different value',
      'key "string" has a different value',
      'key "ttl" has a different expiry',
      'key "zset" has a different value',
    ]);
    importer.child.kill("SIGINT");
    expect(await importer.ended).toMatchObject({
      code: 130,
      output: expect.stringContaining("End the import with crema import --finish"),
    });

    await source.kill();
    expect(await crema.ttl("last")).toBeGreaterThan(1_000_000_000);
    expect((await runImport(node, "--finish")).code).toBe(0);
    expect(await crema.ttl("last")).toSatisfy((seconds) => seconds > 0 && seconds <= 1_000);
  });

  it("repeats the newer commands, and keeps the expiry of hash fields, with the rights that the guide names", async () => {
    const source = await startRedis(program);
    const [redis, crema] = [await RespClient.open(source.port), clientAt(node.respPort)];
    const write = async (suffix: string): Promise<void> => {
      const lines = `HSET h# a 1 b 2 c 3; HEXPIRE h# 1000 FIELDS 2 a b; HEXPIRE h# 2000 NX FIELDS 2 a c; HSETEX h# FNX EX 500 FIELDS 1 d 4;
        HINCRBYFLOAT h# a 1.5; HGETEX h# PERSIST FIELDS 1 b; HGETDEL h# FIELDS 1 c; HPEXPIRE h# 1 FIELDS 1 d; SET k# ex; SET k# w IFEQ ex;
        MSETEX 2 m# 1 n# 2 NX EX 100; DELEX m# IFEQ 1; DELIFEQ m# 1; XADD s# IDMP p i * f v; XADD s# 9999999999999-1 f v; XCFGSET s# IDMP-MAXSIZE 9;
        XGROUP CREATE s# g 0; XREADGROUP GROUP g c STREAMS s# >; XACKDEL s# g IDS 1 9999999999999-1; PEXPIREAT k# 40000000000000; PUBLISH c m`;
      // A server refuses the commands that it does not have.
      for (const line of lines.replaceAll("#", suffix).split(";"))
        await redis.send(...line.trim().split(" "));
      await redis.send("FUNCTION", "LOAD", LIBRARY.replace(/lib|one/g, `$&${suffix}`));
    };
    await write("1");
    const url = await addImportUser(source);
    const importer = new Importer(node, [url, "--follow"]);
    await importer.untilFollowing();
    await write("2");
    expect(await runImport(node, url, "--finish", "--verify")).toEqual(VERIFIED);
    for (const key of ["h1", "h2"]) {
      const times = await redis.send("HPEXPIRETIME", key, "FIELDS", "2", "a", "b");
      if (Array.isArray(times))
        expect(await crema.call("HPEXPIRETIME", key, "FIELDS", "2", "a", "b")).toEqual(times);
    }
    redis.close();
  });

  it("follows each primary of a Redis Cluster, through a failover and a FLUSHALL on one of them", async () => {
    const start = async () => {
      const server = await startRedis(program, { "cluster-enabled": "yes" });
      return { ...server, redis: clientAt(server.port) };
    };
    const [one, two, standby] = await Promise.all([start(), start(), start()]);
    for (const [at, { redis }] of [one, two].entries())
      await redis.call("CLUSTER", [
        "ADDSLOTS",
        ...Array.from({ length: 8_192 }, (_, slot) => at * 8_192 + slot),
      ]);
    for (const { port } of [two, standby]) await one.redis.cluster("MEET", "127.0.0.1", port);
    for (const { redis } of [one, two, standby])
      await expect.poll(() => redis.cluster("INFO")).toMatch(/state:ok[\s\S]*known_nodes:3/);
    await expect
      .poll(async () => standby.redis.cluster("REPLICATE", await two.redis.cluster("MYID")))
      .toBe("OK");
    await expect.poll(() => standby.redis.info("replication")).toContain("master_link_status:up");
    // {b} is in slot 3,300 and {a} in slot 15,495.
    await Promise.all([one.redis.set("{b}old", 1), two.redis.rpush("{a}log", 1)]);
    const importer = new Importer(node, [one.url, "--follow"]);
    await importer.untilFollowing(2);

    await one.redis.flushall();
    await Promise.all([one.redis.set("{b}new", 1, "EX", 1_000), two.redis.rpush("{a}log", 2)]);
    // A primary refuses its vote to a node that gossip has not yet shown it as a replica.
    for (const { redis } of [one, two]) await expect.poll(() => redis.cluster("NODES")).toContain(" slave ");
    // It also refuses while the primaries have equal epochs, or the replica has not seen them change.
    const epochsAt = async ({ redis }) =>
      (await redis.cluster("NODES"))
        .split("\n")
        .filter((line) => line.includes("master "))
        .sort()
        .map((line) => line.split(" ")[6]);
    await expect
      .poll(async () => {
        const views = await Promise.all([one, two, standby].map(epochsAt));
        return new Set(views[0]).size === 2 && new Set(views.map(String)).size === 1;
      })
      .toBe(true);
    await standby.redis.cluster("FAILOVER");
    await expect.poll(() => two.redis.info("replication")).toContain("role:slave");
    await two.kill();
    await standby.redis.rpush("{a}log", 3);
    const crema = clientAt(node.respPort);
    await importer.until("the new primary is followed", async () => (await crema.llen("{a}log")) === 3);
    await expect
      .poll(async () => JSON.stringify(await one.redis.cluster("SLOTS")))
      .toContain(`16383,["127.0.0.1",${standby.port}`);
    expect(await runImport(node, one.url, "--finish", "--verify")).toEqual(VERIFIED);
    expect(await contents(node.respPort)).toEqual({
      "0 {a}log": [["1", "2", "3"], "stays"],
      "0 {b}new": ["1", "expires"],
    });

    await crema.flushall();
    const url = (
      await Promise.all([one, standby].map((server) => addImportUser(server, "-psync", "-info")))
    )[0] as string;
    expect((await runImport(node, url)).output).toContain("imported 2 keys");
  });
});

// These depend on the importer and on Crema, and not on the release of the source.
describe("following", () => {
  const program = "redis-server-8";
  const it = test.skipIf(lacksPrograms(program));

  it("never shows a part of a transaction, and takes commands and values beyond Crema's limits", async () => {
    const source = await startRedis(program);
    const [redis, crema] = [clientAt(source.port), clientAt(node.respPort)];
    const megabyte = "x".repeat(1024 * 1024);
    const many = Array.from({ length: 120_000 }, (_, at) => `${at}`);
    for (let at = 0; at < 30; at++)
      await redis
        .multi()
        .rpush("list", at + megabyte)
        .hset("hash", at, megabyte)
        .xadd("stream", `1-${at + 1}`, "f", megabyte)
        .exec();
    await redis
      .multi()
      .xgroup("CREATE", "stream", "g", 0)
      .xreadgroup("GROUP", "g", "c", "COUNT", 5, "STREAMS", "stream", ">")
      .xdel("stream", "1-4")
      .xtrim("stream", "MAXLEN", 27)
      .expire("stream", 1_000)
      .exec();
    const to = await CuttingRelay.open(node.respPort);
    to.losesEveryExec = 5;
    const importer = new Importer(null, [source.url, "--follow", "--to", to.url]);
    await importer.untilFollowing();

    const count = amount(500, 2_000);
    const transfers = (async () => {
      for (let at = 0; at < count; at++) await redis.multi().incr("a").decr("b").incr("c").decr("d").exec();
    })();
    await importer.until("all transfers are applied", async () => {
      const balances = (await crema.mget("a", "b", "c", "d")).map(Number);
      if (balances.reduce((sum, balance) => sum + balance) !== 0) await importer.kill();
      return balances[0] === count;
    });
    await transfers;

    await redis.restore("copy", 500_000, (await redis.dumpBuffer("list")) as Buffer);
    await redis.call("RPUSH", ["long", ...many]);
    // A command in a transaction has at most 10,000 keys.
    await redis.call("MSET", many.slice(0, 22_000));
    await redis.call("DEL", many.slice(100, 22_000));
    await importer.until("a part of the long command is applied", async () => (await crema.llen("long")) > 0);
    await importer.kill();
    expect(await runImport(node, source.url, "--finish", "--verify")).toEqual(VERIFIED);
    expect(await crema.llen("long")).toBe(many.length);
    expect(await crema.xpending("stream", "g")).toEqual(await redis.xpending("stream", "g"));
    expect(await crema.ttl("copy")).toBeLessThan(560);
  });

  it("applies FUNCTION and SWAPDB that directly follow a cross-shard command", async () => {
    const source = await startRedis(program);
    const importer = new Importer(node, [source.url, "--follow"]);
    await importer.untilFollowing();
    const pipeline = clientAt(source.port).pipeline().rpush("from", 1, 2, 3, 4);
    pipeline.rpoplpush("from", "a").rpoplpush("from", "b").function("LOAD", LIBRARY);
    await pipeline.rpoplpush("from", "a").rpoplpush("from", "b").swapdb(0, 1).exec();
    expect(await runImport(node, source.url, "--finish", "--verify")).toEqual(VERIFIED);
  });

  it("deletes a complete copy only with --resync, and stops at a write that fails", async () => {
    const [source, other] = await Promise.all([startRedis(program), startRedis(program)]);
    const [redis, crema] = [clientAt(other.port), clientAt(node.respPort)];
    await Promise.all([clientAt(source.port).set("old", 1), redis.set("new", 1)]);
    const first = new Importer(node, [source.url, "--follow"]);
    await first.untilFollowing();
    await first.kill();
    expect(await runImport(node, other.url, "--follow")).toMatchObject({
      code: 1,
      output: expect.stringContaining("Add --resync"),
    });
    expect(await crema.mget("old", "new")).toEqual(["1", null]);

    const second = new Importer(node, [other.url, "--follow", "--resync"]);
    await second.untilFollowing();
    expect(await crema.mget("old", "new")).toEqual([null, "1"]);
    await crema.set("list", "a string");
    await redis.rpush("list", "a");
    expect(await second.ended).toMatchObject({
      code: 1,
      output: expect.stringContaining('RPUSH "list": WRONGTYPE'),
    });
    expect((await runImport(node, other.url, "--follow")).output).toContain("a write failed earlier");
    expect(await runImport(node, "--finish")).toEqual(failure("the copy is incomplete"));
    expect(await runImport(node, other.url, "--finish", "--resync", "--verify")).toMatchObject({
      code: 0,
    });
    expect((await runImport(node, other.url, "--follow")).output).toContain("needs an empty cluster");
  });

  it("logs in to both sides over TLS", async (context) => {
    const folder = await testFolder();
    const authority = new Authority(folder, "ca");
    const { cert, key } = authority.sign("server", "IP:127.0.0.1");
    const [tlsPort] = await freePorts(1);
    const tls = {
      "tls-port": `${tlsPort}`,
      "tls-cert-file": cert,
      "tls-key-file": key,
      "tls-ca-cert-file": authority.cert,
    };
    const source = await startRedis(program, tls).catch(() =>
      skipWithout(context, `TLS support in ${program}`),
    );
    const node = await startNode({
      "resp-tls-cert": cert,
      "resp-tls-key": key,
      "resp-tls-ca": authority.cert,
    });
    const redis = clientAt(source.port);
    await redis.multi().set("k", "v").xadd("s", "*", "a", "b").exec();
    await addImportUser(source);
    const argv = [
      `rediss://mover@127.0.0.1:${tlsPort}`,
      "--source-cert",
      cert,
      "--source-key",
      key,
      "--to",
      `rediss://127.0.0.1:${node.respPort}`,
      "--server-ca",
      authority.cert,
      "--to-cert",
      cert,
      "--to-key",
      key,
    ];
    const run = (password: string, ...more: string[]) =>
      new Importer(null, [...argv, ...more], { CREMA_SOURCE_PASSWORD: password });
    const trusting = ["--source-ca", authority.cert];

    expect((await run("p@ss", "--follow").ended).output).toMatch(/cannot connect.*certificate/);
    expect((await run("wrong", "--follow", ...trusting).ended).output).toMatch(
      /WRONGPASS.*\n.*CREMA_SOURCE_PASSWORD/,
    );
    await run("p@ss", "--follow", ...trusting).untilFollowing();
    expect(await run("p@ss", "--finish", "--verify", ...trusting).ended).toMatchObject({
      code: 0,
      output: expect.stringContaining("compared 2 keys"),
    });
  });
});
