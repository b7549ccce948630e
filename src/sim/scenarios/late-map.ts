/**
 * As the cluster map doubles, one node stops receiving from the leader of the system group. Its replicas of the shards that a third node leads
 * split before its cluster map says so. Its reads, which still go to the parents, must find the keys that have moved.
 */
import { SYSTEM_GROUP } from "../../foundation/base/ids.ts";
import type { Scenario } from "./scenario.ts";

const SHARDS = 8;
const KEYS = Array.from({ length: 32 }, (_, at) => `resident-${at}`);
const VALUE = "here";
const CUT_MS = 1_000;
const READ_EVERY_MS = 10;
/** The polling interval. It is below the network delay, so the partition begins before the doubled map arrives. */
const POLL_MS = 0.05;
const LIMIT_MS = 30_000;

export const lateMap: Scenario = {
  name: "late-map",
  meaning: "shards split on a node whose cluster map is late: its reads find the keys that have moved",
  storage: "either",
  shards: [SHARDS],
  async run(world) {
    const { fleet, view } = world;
    await world.found(3);
    const planner = view.leaderOf(SYSTEM_GROUP) ?? world.fail("the system group has a leader", "it has none");
    const reader = world.pick(fleet.lives.filter((life) => life !== planner));
    const writes = Promise.all(KEYS.map((key) => planner.node.cache.put(key, VALUE)));
    await world.settled(writes, "writes are answered", LIMIT_MS);
    await writes;

    const { control } = planner.node;
    const mapVersion = control.map?.version ?? 0;
    const command = { type: "set-shard-target", target: 2 * SHARDS, isPaused: false, mapVersion } as const;
    const ordered = control.system.propose(command, LIMIT_MS);
    const limitMs = world.nowMs + LIMIT_MS;
    while (control.map?.shardCount === SHARDS && world.nowMs < limitMs) await world.pass(POLL_MS);
    fleet.network.partition(planner.address, reader.address, true);
    const reads: Promise<unknown>[] = [];
    for (let passedMs = 0; passedMs < CUT_MS; passedMs += READ_EVERY_MS) {
      for (const key of KEYS)
        reads.push(reader.node.cache.consistentGet(key, { timeoutMs: LIMIT_MS }).catch(String));
      await world.pass(READ_EVERY_MS);
    }
    fleet.network.heal();

    await world.settled(Promise.all([ordered, ...reads]), "the reads are answered", LIMIT_MS);
    world.demand((await ordered).type === "applied", "the split is accepted");
    const wrong = (await Promise.all(reads)).filter((value) => value !== VALUE);
    world.demand(wrong.length === 0, "no read reveals a split", () => `${wrong.length} returned ${wrong[0]}`);
    world.workload.start();
    const splitMs = await world.until("the split completes", LIMIT_MS, () =>
      reader.node.control.map?.shardCount === 2 * SHARDS ? null : "not yet",
    );
    world.measure("split completes after healing (ms)", splitMs);
    await world.pass(CUT_MS);
    await world.whole("the cluster is healthy again", LIMIT_MS);
  },
};
