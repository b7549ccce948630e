/**
 * A fleet with `--shards auto` gets more machines, and then more data than three of them hold, while clients work. The checker of evictions
 * fails the run if any key is evicted. test/bench/fleet-growth.ts takes such a fleet to 250 machines.
 */
import { call } from "./automatic-recovery.ts";
import type { Scenario } from "./scenario.ts";

const SMALL = 3;
const MIB = 1024 * 1024;
/** The size of the loaded data, as a fraction of the fleet's memory. */
const FILL = 0.8;
const VALUE_BYTES = 8 * 1024;
const KEYS_AT_ONCE = 4;
const SPLIT_AFTER_MS = 2_000;
const STARTS_WITHIN_MS = 2_000;
const LIMIT_MS = 60_000;

export const growingFleet: Scenario = {
  name: "growing-fleet",
  meaning:
    "with --shards auto, new machines split nothing, and a bulk load splits in time: no eviction, no refusal",
  storage: "either",
  async run(world) {
    const { fleet, workload } = world;
    const evictionPolicy = world.pick(["lru", "none"] as const);
    const options = { evictionPolicy, maxMemoryBytes: 2 * MIB, splitAfterMs: SPLIT_AFTER_MS };
    const machines = world.pick([5, 6]);
    const shardCount = (): number => world.reader().node.control.map?.shardCount ?? 0;
    await world.found(SMALL, () => ({ ...options, shards: "auto" }));
    workload.start();
    const grownFromMs = world.nowMs;
    for (let count = SMALL; count < machines; count++)
      world.later(world.drawMs(STARTS_WITHIN_MS), () => void world.bootNew(options));
    await world.pass(STARTS_WITHIN_MS + 2 * SPLIT_AFTER_MS);
    await world.whole("the new machines join", LIMIT_MS);
    world.demand(shardCount() === 1, "the number of members is no reason to split");

    const { cache } = world.reader().node;
    const keys = Math.floor((FILL * machines * options.maxMemoryBytes) / SMALL / VALUE_BYTES);
    const value = new Uint8Array(VALUE_BYTES);
    const loadedFromMs = world.nowMs;
    const load = async (): Promise<void> => {
      for (let first = 0; first < keys; first += KEYS_AT_ONCE)
        await Promise.all(
          Array.from({ length: KEYS_AT_ONCE }, (_, at) => cache.put(`bulk-${first + at}`, value)),
        );
    };
    const failure = await call(
      world,
      load().then(() => null, String),
    );
    world.demand(failure === null, "no write is refused while the fleet has memory", () => failure ?? "");
    world.measure("bulk load (ms)", world.nowMs - loadedFromMs);
    await world.whole("the shards are spread", LIMIT_MS);
    world.measure("shards", shardCount());
    world.demand(
      fleet.lives.every(({ node }) => node.capacity.usedShare > FILL / 2),
      "every machine holds a part of the data",
    );
    world.demandNothingRefused(grownFromMs, "joining nodes, pacing and the split fail no request");
  },
};
