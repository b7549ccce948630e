/**
 * The shards of one machine grow much larger than the others, so equal numbers of replicas are unequal loads. Then a machine drains.
 * The checker of evictions fails the run if any key is evicted.
 */
import { SYSTEM_GROUP } from "../../../foundation/base/ids.ts";
import { call } from "../automatic-recovery.ts";
import type { Scenario } from "../scenario.ts";

const MIB = 1024 * 1024;
const LARGE_SHARDS = 2;
const LARGE_FILL = 0.4;
const KEYS = 16;
const MOVED_LIMIT_MS = 60_000;

export const unequalShards: Scenario = {
  name: "unequal-shards",
  meaning: "two large shards share machines: they move apart, and a drain fills no machine beyond its limit",
  storage: "either",
  shards: [8],
  async run(world) {
    const { fleet, view } = world;
    const evictionPolicy = world.pick(["lru", "none"] as const);
    await world.found(6, () => ({ evictionPolicy, maxMemoryBytes: MIB }));
    await world.pass(10_000);
    const { node } = world.reader();
    const held = view.groups.filter(
      (group) => group !== SYSTEM_GROUP && view.votersOf(group).includes(node.nodeId),
    );
    const keys = held
      .slice(0, LARGE_SHARDS)
      .flatMap((group) => Array.from({ length: KEYS }, (_, at) => `{${view.keyOf(group)}}:${at}`));
    const value = new Uint8Array(Math.floor((LARGE_FILL * MIB) / KEYS));
    await call(world, Promise.all(keys.map((key) => node.cache.put(key, value))));
    await world.pass(500);
    const fullerThan = (fill: number): string | null =>
      fleet.lives.find((life) => life.node.capacity.usedShare > fill)?.name ?? null;
    world.measure(
      "spread after (ms)",
      await world.until("no machine holds both large shards", MOVED_LIMIT_MS, () =>
        fullerThan(1.5 * LARGE_FILL),
      ),
    );

    await world.settled(world.leave(world.reader()), "a machine drains", MOVED_LIMIT_MS);
    await world.whole("all copies are restored", MOVED_LIMIT_MS);
    world.demand(fullerThan(1) === null, "a drain overfills no machine");
    const { cache } = world.reader().node;
    const values = await call(world, Promise.all(keys.map((key) => cache.consistentGet(key))));
    world.demand(
      values.every((found) => found != null),
      "no key is lost",
    );
    world.workload.start();
    await world.pass(1_000);
  },
};
