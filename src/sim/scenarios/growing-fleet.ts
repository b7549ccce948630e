/** A fleet with `--shards auto` outgrows its shards while clients work. test/bench/fleet-growth.bench.ts takes it to 250 machines. */
import { whatIsUneven } from "../balance.ts";
import type { Scenario } from "./scenario.ts";

const SMALL = 3;
const LARGE = 9;
const AUTO = { shards: "auto", splitAfterMs: 3_000 } as const;
const SHARDS_AT_END = 32;
const STARTS_WITHIN_MS = 2_000;
const LIMIT_MS = 60_000;

export const growingFleet: Scenario = {
  name: "growing-fleet",
  meaning: "three nodes with --shards auto grow to nine: shards split and spread, no request refused",
  storage: "either",
  async run(world) {
    const { fleet, workload } = world;
    await world.found(SMALL, () => AUTO);
    workload.start();
    const grownFromMs = world.nowMs;
    for (let count = SMALL; count < LARGE; count++)
      world.later(world.drawMs(STARTS_WITHIN_MS), () => void world.bootNew(AUTO));
    await world.until("every node sees the split complete", LIMIT_MS, () => {
      const completed = world.heard.since(grownFromMs, "split-completed");
      return completed.length === LARGE ? null : `${completed.length} nodes do`;
    });
    const splitMs = world.nowMs - grownFromMs;
    world.measure("split, after the first start (ms)", splitMs);
    world.demand(splitMs >= AUTO.splitAfterMs, "a split waits until the members have stayed");
    await world.until("leaders and replicas are spread", LIMIT_MS, () => whatIsUneven(fleet));
    world.measure("settled, after the first start (ms)", world.nowMs - grownFromMs);
    const counts = fleet.lives.map(({ node }) => node.control.map?.shardCount);
    world.demand(
      counts.every((count) => count === SHARDS_AT_END),
      "the shards double once",
      () => counts.join(", "),
    );
    world.demandNothingRefused(grownFromMs, "joining nodes and the split fail no request");
  },
};
