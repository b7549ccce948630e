/** What a cluster does with the held expiry times of an import whose importer has gone. */
// @tier main-compute
import { expect, test } from "vitest";
import { nameIn } from "../../../../src/foundation/base/databases.ts";
import { checkpointKey, held } from "../../../../src/foundation/base/import-keys.ts";
import { promisedReply } from "../../../../src/requests/contracts/promised-reply.ts";
import { SimulatedFleet } from "../../../support/simulated-fleet.ts";

const KEY = checkpointKey(0);
const HELD_MS = held(1) - 1;

async function startImport(fields = {}, shards = 4) {
  const fleet = new SimulatedFleet({ shards, deadGraceMs: 600_000 });
  const lives = (await fleet.add(3)).map(({ life }) => life);
  const leader = lives.find(({ node }) => node.shards.group(node.router.shardOf(KEY)).isLeader);
  const { node } = lives.find((life) => life !== leader);
  const { cache, router } = node;
  let commits = 0;
  const header = {
    phase: "following",
    layout: "all",
    hasFieldExpiry: true,
    hasHeartbeat: true,
    offset: 7,
    ...fields,
  };
  const beat = () => fleet.result(cache.put(KEY, JSON.stringify({ ...header, commit: `${commits++}` })));
  await beat();
  return {
    fleet,
    leader,
    cache,
    router,
    beat,
    hold: (key: string, ttlMs: number) => fleet.result(cache.put(key, "v", { ttlMs: HELD_MS + ttlMs })),
    has: (key: string) => fleet.result(cache.contains(key)),
    checkpoint: async () => JSON.parse(await fleet.result(cache.consistentGet(KEY))),
    problems: async () => (await fleet.result(node.view.status())).problemList.map(({ kind }) => kind),
  };
}

test.each([1, 4])(
  "keys and fields in all databases of %i shards get their own expiry back",
  async (shards) => {
    const { fleet, cache, router, hold, has, checkpoint, problems } = await startImport({}, shards);
    const keys = Array.from({ length: 600 }, (_, at) => `token:${at}`);
    await fleet.result(Promise.all(keys.map((key) => cache.put(key, "v", { ttlMs: HELD_MS + 3_000 }))));
    await hold("later", 60_000);
    await fleet.result(Promise.all([cache.put("plain", "v"), cache.put("own", "v", { ttlMs: 600_000 })]));
    const other = nameIn(3, "token");
    const shard = router.shardOf(other);
    const set = {
      type: "set",
      key: other,
      value: "v",
      ttlMs: HELD_MS + 3_000,
      condition: "always",
      expectedVersion: 0,
      returnOld: false,
    };
    await fleet.result(promisedReply((sink) => router.write(shard, set, 5_000, sink)));
    const fields = keys.slice(0, 450);
    const ask = (...words: string[]) => fleet.result(cache.collections.ask(words));
    await ask("HSET", "hash", "kept", "v", ...fields.flatMap((field) => [field, "v"]));
    await ask("HPEXPIRE", "hash", `${HELD_MS + 3_000}`, "FIELDS", `${fields.length}`, ...fields);

    await fleet.clock.runFor(20_000);
    expect(await fleet.result(cache.entryCount())).toBe(5);
    expect(await ask("HKEYS", "hash")).toEqual(["kept"]);
    expect(
      await fleet.result(
        promisedReply((sink) => router.read(shard, { type: "get", key: other }, "linearizable", 5_000, sink)),
      ),
    ).toBeNull();
    expect(await checkpoint()).toMatchObject({ phase: "diverged", abandonedIn: "following", offset: 7 });
    expect(await problems()).toContain("import-abandoned");
    await fleet.clock.runFor(36_000);
    expect(await has("later")).toBe(true);
    await fleet.clock.runFor(5_000);
    expect([await has("later"), await has("plain"), await has("own")]).toEqual([false, true, true]);
    await fleet.result(cache.delete(KEY));
    await fleet.clock.runFor(6_000);
    expect(await problems()).not.toContain("import-abandoned");
  },
);

test("an importer that sends heartbeats keeps its keys, also through the loss of a node", async () => {
  const { fleet, leader, beat, hold, has, problems } = await startImport();
  await hold("token", 1_000);
  for (let round = 0; round < 20; round++) {
    if (round === 10) fleet.kill(leader, "power-lost");
    await fleet.clock.runFor(4_000);
    await beat();
  }
  expect(await has("token")).toBe(true);
  expect(await problems()).not.toContain("import-abandoned");
});

test("a silent import is reported, and can be continued until its first key is due, under any leader", async () => {
  const { fleet, leader, hold, has, checkpoint, problems } = await startImport();
  await hold("token", 90_000);
  await fleet.clock.runFor(30_000);
  expect(await problems()).toContain("import-abandoned");
  fleet.kill(leader, "power-lost");
  await fleet.clock.runFor(50_000);
  expect([(await checkpoint()).phase, await has("token")]).toEqual(["following", true]);
  await fleet.clock.runFor(11_000);
  expect([(await checkpoint()).phase, await has("token")]).toEqual(["diverged", false]);
});

test("an importer without heartbeats has five minutes", async () => {
  const { fleet, hold, has } = await startImport({ hasHeartbeat: undefined }, 1);
  await hold("token", 1_000);
  await fleet.clock.runFor(280_000);
  expect(await has("token")).toBe(true);
  await fleet.clock.runFor(40_000);
  expect(await has("token")).toBe(false);
});

test("an interrupted cut-over is completed, and its checkpoint is left to the importer", async () => {
  const { fleet, hold, has, checkpoint } = await startImport({ phase: "finishing" });
  await hold("token", 1_000);
  await fleet.clock.runFor(20_000);
  expect([await has("token"), await checkpoint()]).toEqual([
    false,
    expect.objectContaining({ phase: "finishing", commit: "0" }),
  ]);
});
