/**
 * Every health verdict is a prediction, and this script tests it. It impairs members of an idle cluster, takes the verdicts of a sound
 * node, and then does what they allow: it stops that node, or writes through it.
 */

import { isDown, troublesIn } from "../../../control/status/health/status-problems.ts";
import { SYSTEM_GROUP } from "../../../foundation/base/ids.ts";
import type { FleetLife } from "../../machine.ts";
import { call } from "../automatic-recovery.ts";
import type { Scenario } from "../scenario.ts";
import type { ScenarioWorld } from "../scenario-world.ts";

const IMPAIRED_MS = 40_000;
/** The timeout of a write, which covers a failover. */
const WRITE_LIMIT_MS = 8_000;
const IDLE_MS = 8_000;
const WHOLE_LIMIT_MS = 60_000;
const IMPAIRMENTS = ["paused", "stalled", "full"] as const;

export const healthVerdicts: Scenario = {
  name: "health-verdicts",
  meaning:
    "members hang or their disks fail: status, readiness, gauges and safe-to-stop predict whether writes succeed",
  storage: "disk",
  // With one shard an impaired member may lead nothing, so that no missing report of a leader reveals it.
  shards: [1, 4],
  async run(world) {
    await world.found(world.pick([3, 3, 5]), () => ({ deadGraceMs: 600_000 }));
    for (const count of [0, 1, 2]) {
      await world.pass(IDLE_MS);
      const asked = world.reader();
      const others = world.random.shuffle(world.fleet.lives.filter((life) => life !== asked));
      const untilMs = world.nowMs + (count === 0 ? 0 : IMPAIRED_MS);
      for (const life of others.slice(0, count)) impair(world, life);
      await checkTolerance(world, asked, count === 0);
      if (count > 0 && asked.host.life === asked) await checkService(world, asked);
      await world.pass(Math.max(0, untilMs - world.nowMs));
      world.measure("healthy again (ms)", await world.whole("the cluster recovers", WHOLE_LIMIT_MS));
    }
    world.workload.start();
    await world.pass(1_000);
  },
};

function impair(world: ScenarioWorld, life: FleetLife): void {
  const { disk } = life.host;
  const impairment = world.pick(IMPAIRMENTS);
  world.say(`${life.name}: ${impairment}`);
  if (impairment === "paused" || disk === null) world.fleet.pause(life, IMPAIRED_MS);
  else if (impairment === "stalled") disk.stallFor(IMPAIRED_MS);
  else {
    disk.full = true;
    world.later(IMPAIRED_MS, () => {
      disk.full = false;
    });
  }
}

/** Kills `asked` if any verdict says that the cluster can do without it. No write has revealed the impairments yet. */
async function checkTolerance(world: ScenarioWorld, asked: FleetLife, isSound: boolean): Promise<void> {
  const { view } = asked.node;
  const [status, unsafe] = await call(world, Promise.all([view.status(), view.unsafeToStopReason()]));
  const verdicts = {
    checkPasses: troublesIn(status).length === 0,
    safeToStop: unsafe === null,
    canLoseMachine: status.capacity?.machineLoss === "safe",
  };
  const details = (): string => JSON.stringify({ ...verdicts, unsafe, problems: troublesIn(status) });
  world.demand(
    !isSound || Object.values(verdicts).every(Boolean),
    "a sound cluster passes every check",
    details,
  );
  if (!Object.values(verdicts).includes(true)) return;
  world.fleet.kill(asked, "killed");
  const writer = world.pick(world.fleet.lives.filter(({ process }) => process.running));
  world.demand(
    (await failedWrites(world, writer)) === 0,
    "a cluster that passes a check survives a stop",
    details,
  );
  world.fleet.boot(asked.host, world.livingSeeds(), { deadGraceMs: 600_000 });
}

/** Once writes have met the impairments, each verdict must match the result of the next writes. */
async function checkService(world: ScenarioWorld, asked: FleetLife): Promise<void> {
  const { node } = asked;
  await failedWrites(world, asked);
  await world.pass(IDLE_MS);
  const { shards, members } = await call(world, node.view.status());
  const verdicts = {
    ready: node.notReadyReason() === null,
    downInStatus: shards.filter((shard) => isDown(shard, members)).length,
    downInGauge: node.metrics().gauges.shards_without_quorum,
  };
  const failed = await failedWrites(world, asked);
  const details = (): string => JSON.stringify({ ...verdicts, failed });
  world.demand(verdicts.ready === (failed === 0), "a node is ready exactly if its writes succeed", details);
  world.demand(verdicts.downInStatus === failed, "the status shows the shards whose writes fail", details);
  world.demand(verdicts.downInGauge === failed, "the alert counts the shards whose writes fail", details);
}

/** Writes to every shard, and returns the number of failures. */
async function failedWrites(world: ScenarioWorld, { name, node }: FleetLife): Promise<number> {
  const writes = world.view.groups
    .filter((group) => group !== SYSTEM_GROUP)
    .map((group) => node.cache.put(world.view.keyOf(group), name, { timeoutMs: WRITE_LIMIT_MS }));
  return (await call(world, Promise.allSettled(writes))).filter(({ status }) => status === "rejected").length;
}
