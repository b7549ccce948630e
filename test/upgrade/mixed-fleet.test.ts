/**
 * Members of two releases in one cluster: the new one asks the others for nothing that they cannot read, whatever its clients want.
 */
import { expect, it, onTestFinished } from "vitest";
import * as current from "../../src/client-index.ts";
import { CLUSTER_VERSION_MAX } from "../../src/foundation/base/cluster-version.ts";
import { crema } from "../integration/durability/backup-process.ts";
import { TestCluster } from "../integration/harness.ts";
import { RespClient, RespError } from "../support/resp-client.ts";
import { importFrom, LAST_RELEASE, NEW_RELEASE, oldRelease, versionOf } from "./old-release.ts";

const KEYS = 100;
const FLAGS = { shards: "4" };

/** Writes of every kind of value, and reads that must answer the same on the replica of each release. */
const WRITES = [
  "SETBIT bits 100 1",
  "HSET hash a 1 b 2",
  "RPUSH list c a b",
  "SORT list ALPHA STORE list",
  "SADD set x y z",
  "SPOP set",
  "ZADD scores 1.5 a 2 b",
  "XADD stream * field value",
  "PFADD visitors a b c",
  "EVAL return(redis.call('SET',KEYS[1],cjson.encode({1,{a=2}}))) 1 script",
].map((line) => line.split(" ") as [string, ...string[]]);

it(`replicas of ${LAST_RELEASE} and of this release apply one log to the same values`, async (context) => {
  const cluster = new TestCluster();
  const old = cluster.launch(FLAGS, [], [], oldRelease(context));
  const { cluster: seed } = await old.untilReady();
  const member = await cluster.add({ seed, ...FLAGS });
  await cluster.add({ seed, ...FLAGS });
  await cluster.untilSettled();
  expect((await member.status()).clusterVersion).toBe(versionOf(LAST_RELEASE));
  expect((await crema(member, "upgrade")).errors).toContain(`must run release ${NEW_RELEASE} or newer first`);
  const clients = await Promise.all([member, old].map(({ respPort }) => RespClient.open(respPort)));
  for (const client of clients)
    for (const write of WRITES) expect(await client.send(...write), write[0]).not.toBeInstanceOf(RespError);
  for (const client of clients) await client.ask("READONLY");
  for (const key of ["bits", "hash", "list", "set", "scores", "stream", "visitors", "script"]) {
    const distinct = async () => new Set(await Promise.all(clients.map((client) => client.ask("DUMP", key))));
    await expect.poll(async () => [...(await distinct())], { message: key }).toEqual([expect.any(String)]);
  }
});

it(`snapshots travel from ${LAST_RELEASE} to this release and back until the cluster is upgraded`, async (context) => {
  const release = oldRelease(context);
  const cluster = new TestCluster();
  const founder = cluster.launch(FLAGS, [], [], release);
  const { cluster: seed } = await founder.untilReady();
  const keys = Array.from({ length: KEYS }, (_, at) => `key:${at}`);
  const writer = await RespClient.open(founder.respPort);
  await Promise.all(keys.map((key) => writer.ask("SET", key, key)));
  writer.close();
  const member = await cluster.add({ seed, ...FLAGS });
  await cluster.untilSettled();
  expect(await founder.terminate()).toMatchObject({ code: 0 });
  const late = cluster.launch({ seed: (await member.untilReady()).cluster, ...FLAGS }, [], [], release);
  await late.untilReady();
  await cluster.untilSettled();
  expect(await member.terminate()).toMatchObject({ code: 0 });
  const reader = await RespClient.open(late.respPort);
  expect(await Promise.all(keys.map((key) => reader.ask("GET", key)))).toEqual(keys);
});

it(`clients of ${LAST_RELEASE} and of this release work with a cluster of either, also across its upgrade`, async (context) => {
  const release = oldRelease(context);
  const released = await importFrom(release, "src/client-index");
  const cluster = new TestCluster();
  const old = cluster.launch(FLAGS, [], [], release);
  const { cluster: seed } = await old.untilReady();
  const connect = async ({ CremaClient }: typeof current, address: string) => {
    const client = await CremaClient.connect({ nodes: [address] });
    onTestFinished(() => client.close());
    return client;
  };
  expect(await (await connect(current, seed)).increment("count")).toBe(1);

  const member = await cluster.add({ seed, ...FLAGS });
  await cluster.untilSettled();
  const [newer, older] = [await connect(current, seed), await connect(released, seed)];
  await old.terminate();
  await expect.poll(async () => (await crema(member, "upgrade")).code).toBe(0);
  expect((await member.status()).clusterVersion).toBe(CLUSTER_VERSION_MAX);
  const late = await connect(released, member.ready.cluster);
  for (const [at, client] of [newer, older, late].entries()) {
    expect(await client.increment("count")).toBe(at + 2);
    const changes = client.watch("watched");
    await changes.started;
    await client.put("watched", String(at));
    expect((await changes.next()).value).toMatchObject({ key: "watched" });
    await changes.return?.();
  }
});
