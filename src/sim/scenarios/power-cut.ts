/**
 * All machines lose their power at once, or all but one, under load, with each way to sync. Of what a disk had not synced any page may be there or not. With
 * `always` nothing acknowledged is gone; else nothing that was acknowledged longer ago than a sync takes to come. The same cluster goes on, soon.
 *
 * Machines start within 5 s. Names are no matter here, a call to whom is not there yet takes up to 2 s, and an election takes 2 s.
 */

import { SYSTEM_SYNCS_MS } from "../virtual-log-store.ts";
import { Diary } from "./diary.ts";
import type { Scenario } from "./scenario.ts";

const STARTS_WITHIN_MS = 5_000;
const HEALED_LIMIT_MS = 15_000;
/** A sync that is due waits for the one under way, and for slow ones. */
const SYNC_MS_MAX = 200;

export const powerCut: Scenario = {
  name: "power-cut",
  meaning:
    "all machines lose power at once: synced writes survive with every --fsync, and service resumes quickly",
  storage: "disk",
  fsync: ["always", "interval:200", "interval:1000", "never"],
  async run(world) {
    const { fleet, workload, random, fsync } = world;
    await world.found(random.nextBetween(3, 5));
    const diary = new Diary(world);
    diary.start();
    await world.pass(2 * SYSTEM_SYNCS_MS + world.drawMs(5_000));
    const clusterId = fleet.lives[0]?.node.clusterId;
    const cutAtMs = world.nowMs;
    let refilled = 0;
    fleet.onLog = (message) => {
      if (message.includes("this replica will be restored from its leader")) refilled++;
    };
    diary.stop();
    const spared = random.nextBelow(2) === 0 ? null : world.pick(fleet.lives);
    for (const life of [...fleet.lives])
      if (life !== spared) fleet.kill(life, "power-lost", { loses: true, tears: true });
    // While it stands still the others go on without what only it has left.
    if (spared !== null) fleet.pause(spared, world.drawMs(2 * STARTS_WITHIN_MS));
    // What was committed and not synced may be decided anew. With a sync for each write it may not.
    if (fsync.type !== "always") world.watchAnew();
    const seeds = fleet.machines.map(({ address }) => address);
    for (const machine of random.shuffle(fleet.machines.filter(({ life }) => life === null)))
      world.later(world.drawMs(STARTS_WITHIN_MS), () => void fleet.boot(machine, seeds));
    await world.pass((spared === null ? 1 : 2) * STARTS_WITHIN_MS);
    const healedMs = await world.whole("the cluster recovers from a power loss unaided", HEALED_LIMIT_MS);
    world.measure("healthy, after the last start (ms)", healedMs);
    world.measure("replicas ahead of their group that were restored", refilled);
    for (const { node, name } of fleet.lives)
      world.demand(node.clusterId === clusterId, "it is the same cluster", () => name);
    const unsyncedMs = { always: 0, interval: 0, never: SYSTEM_SYNCS_MS }[fsync.type];
    const lateMs = fsync.type === "interval" ? fsync.intervalMs : unsyncedMs;
    await diary.compare(cutAtMs - (fsync.type === "always" ? 0 : lateMs + SYNC_MS_MAX));
    workload.start();
    await world.pass(2_000 + world.drawMs(5_000));
  },
};

export const onePowerCut: Scenario = {
  name: "one-power-cut",
  meaning: "machines lose power and return one at a time: no write is lost, with every --fsync",
  storage: "disk",
  fsync: ["always", "interval:1000", "never"],
  async run(world) {
    const { fleet, workload, random } = world;
    await world.found(3);
    workload.start();
    for (let cuts = random.nextBetween(3, 8); cuts > 0; cuts--) {
      await world.pass(world.drawMs(3_000));
      const victim = world.pick(fleet.lives);
      fleet.kill(victim, "power-lost", { loses: true, tears: true });
      // Some are back before the others have missed them.
      await world.pass(world.drawMs(world.pick([10, 1_000, 5_000])));
      fleet.boot(victim.host, world.livingSeeds());
      const wholeMs = await world.whole("the cluster is healthy after a machine returns", HEALED_LIMIT_MS);
      world.measure("healthy again (ms)", wholeMs);
    }
  },
};
