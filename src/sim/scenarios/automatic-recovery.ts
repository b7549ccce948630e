/**
 * `--auto-recover`. A recovery gives up acknowledged writes on purpose, so the checkers of one unbroken history do not apply. These scripts
 * demand what must hold instead: it waits for its delay, only one side does it, and afterwards nothing of the lost history is reused.
 */

import { ballotOf } from "../../fleet/cluster/recovery/recovery.ts";
import { CremaError } from "../../foundation/base/errors.ts";
import { type GroupId, SYSTEM_GROUP, shardOfGroup } from "../../foundation/base/ids.ts";
import type { FleetLife } from "../machine.ts";
import { memberProgram } from "../program.ts";
import type { Scenario } from "./scenario.ts";
import type { ScenarioWorld } from "./scenario-world.ts";

const AFTER_MS = 15_000;
const OPTIONS = { autoRecoverMs: AFTER_MS } as const;
/** Covers suspicion, the wait, a second wait under another coordinator, and new replicas. */
const HEALED_LIMIT_MS = 2 * AFTER_MS + 60_000;
const CALLS_LIMIT_MS = 30_000;

/** The version and the fencing token that one shard had issued before the loss. */
export interface Past {
  readonly group: GroupId;
  readonly key: string;
  readonly version: number;
  readonly token: number;
  readonly holders: readonly FleetLife[];
}

export const automaticRecovery: Scenario = {
  name: "auto-recovery",
  meaning:
    "several nodes die at once: lost shards are rebuilt after their time, and tokens and versions keep rising",
  storage: "either",
  shards: [8],
  losesHistory: true,
  async run(world) {
    const { fleet } = world;
    await world.found(world.pick([5, 7]), () => OPTIONS);
    const pasts = await usePast(world);
    const victims = chooseVictims(world, pasts);
    const observer = world.pick(fleet.lives.filter((life) => !victims.includes(life)));
    const watch = memberProgram(observer).cache.watch("");
    await call(world, watch.started);
    const watchEnd = endOf(watch);
    await world.pass(1_000);

    const diedAtMs = world.nowMs;
    for (const victim of victims) world.lose(victim);
    for (const _ of victims) world.later(world.drawMs(5_000), () => void world.bootNew(OPTIONS));
    const paused = world.random.nextBelow(3) === 0 ? await interruptCoordinator(world, observer) : null;
    await world.pass(5_000);
    await world.whole("lost shards are rebuilt without a command", HEALED_LIMIT_MS);
    world.measure("healthy (ms)", world.nowMs - diedAtMs);
    demandWaited(world, diedAtMs);

    const recovered = world.heard.since(diedAtMs, "shard-recovered").map(({ event }) => event);
    // A coordinator that stays away for too long is lost as well, together with its replicas.
    const isPredictable = paused === null || fleet.lives.includes(paused);
    for (const { group, key, holders } of isPredictable ? pasts : []) {
      const left = holders.filter((life) => !victims.includes(life)).length;
      const reports = recovered.filter(({ shard }) => shard === shardOfGroup(group));
      world.demand(
        reports.length > 0 === left < 2,
        "exactly the lost shards are recovered",
        () => `group ${group}`,
      );
      const value = await call(world, memberProgram(observer).cache.consistentGet(key));
      world.demand(
        value === (left === 0 ? null : "before"),
        "a surviving replica keeps its data",
        () => `${key}: ${value}`,
      );
    }
    await demandNothingReused(world, pasts);
    await world.settled(watchEnd, "a watcher learns that its shard has lost changes", CALLS_LIMIT_MS);
    const code = await watchEnd;
    world.demand(code === "CREMA_WATCH_LAGGED", "a watch of a recovered shard ends as lagged", () => code);
    world.workload.start();
    await world.pass(2_000);
  },
};

export const recoveryInPartition: Scenario = {
  name: "auto-recovery-partition",
  meaning:
    "a partition splits shards' majorities: at most the side with the system group recovers, and the other rejoins",
  storage: "either",
  shards: [8],
  losesHistory: true,
  async run(world) {
    const { fleet } = world;
    await world.found(5, () => OPTIONS);
    const pasts = await usePast(world);
    const minority = chooseVictims(world, pasts);
    const majority = fleet.lives.filter((life) => !minority.includes(life));
    const cutAtMs = world.nowMs;
    for (const one of minority)
      for (const other of majority) fleet.network.partition(one.address, other.address);
    const ending = world.pick(["early", "at-ballot", "late", "late"] as const);
    const { cache } = memberProgram(world.pick(majority));
    if (ending === "early") await world.pass(world.drawMs(AFTER_MS - 2_000));
    else await untilBallot(world);
    if (ending === "late") {
      await world.until(
        "the majority serves every shard",
        HEALED_LIMIT_MS,
        () =>
          world.view.leaderless(world.view.groups, majority) ??
          majority.map(({ node }) => node.notReadyReason()).find(Boolean) ??
          null,
      );
      for (const { key } of pasts) await call(world, cache.put(key, "majority"));
      // The other side still leads some shards, and acknowledges what will be discarded.
      const stranded = memberProgram(world.pick(minority)).cache;
      await call(world, Promise.allSettled(pasts.map(({ key }) => stranded.put(key, "minority"))));
      await world.pass(world.drawMs(2 * AFTER_MS));
    }
    fleet.network.heal();
    await world.pass(5_000);
    await world.whole("both sides form one healthy cluster again", HEALED_LIMIT_MS);
    world.measure("healthy (ms)", world.nowMs - cutAtMs);

    demandWaited(world, cutAtMs);
    const recovered = world.heard.since(cutAtMs, "shard-recovered");
    world.demand(
      recovered.every(({ life }) => majority.includes(life)),
      "only one side of a partition recovers",
    );
    world.demand(
      (recovered.length === 0) === (ending === "early"),
      "only a long partition leads to a recovery",
    );
    for (const { key } of pasts) {
      const value = await call(world, cache.consistentGet(key));
      const expected = ending === "late" ? "majority" : "before";
      world.demand(value === expected, "returning replicas overwrite nothing", () => `${key}: ${value}`);
    }
    await demandNothingReused(world, pasts);
    world.workload.start();
    await world.pass(2_000);
  },
};

/** Reads `watch` to its end, and resolves with the code of its error. */
async function endOf(watch: AsyncIterable<unknown>): Promise<string> {
  try {
    for await (const _ of watch);
    return "no error";
  } catch (error) {
    return error instanceof CremaError ? error.code : String(error);
  }
}

/** Awaits `work` in virtual time. Its failure ends the run. */
export async function call<Result>(world: ScenarioWorld, work: Promise<Result>): Promise<Result> {
  await world.settled(work, "a call is answered", CALLS_LIMIT_MS);
  return work.catch((error: unknown) => {
    if (error instanceof CremaError) return world.fail("a healthy shard answers", String(error));
    throw error;
  });
}

/** Has every node open a session in every shard, and every shard hand out a version and a fencing token. */
export async function usePast(world: ScenarioWorld): Promise<readonly Past[]> {
  const { fleet, view } = world;
  // Leaders and replicas are still being balanced when a new cluster is first healthy.
  await world.pass(10_000);
  await world.whole("the cluster is healthy", HEALED_LIMIT_MS);
  const pasts: Past[] = [];
  for (const group of view.groups.filter((each) => each !== SYSTEM_GROUP)) {
    const key = view.keyOf(group);
    const puts = fleet.lives.flatMap((life) =>
      [1, 2, 3].map(() => memberProgram(life).cache.put(key, "before")),
    );
    await call(world, Promise.all(puts));
    const holders = fleet.lives.filter(({ node }) => view.votersOf(group).includes(node.nodeId));
    pasts.push({ group, key, holders, ...(await drawCounters(world, key)) });
  }
  await world.pass(1_000);
  return pasts;
}

async function drawCounters(world: ScenarioWorld, key: string): Promise<{ version: number; token: number }> {
  const { cache } = memberProgram(world.reader());
  const lock = await call(world, cache.lock(`{${key}}`));
  const { token } = lock;
  await call(world, lock.release());
  return { token, version: (await call(world, cache.getVersioned(key)))?.version ?? 0 };
}

/** Two voters of one shard, or all three if the system group keeps its majority without them. */
function chooseVictims(world: ScenarioWorld, pasts: readonly Past[]): readonly FleetLife[] {
  const systemVoters = world.view.votersOf(SYSTEM_GROUP);
  const sparesSystem = ({ holders }: Past): boolean =>
    holders.filter(({ node }) => systemVoters.includes(node.nodeId)).length * 2 < systemVoters.length;
  return (
    pasts.find(sparesSystem)?.holders ?? world.random.shuffle([...world.pick(pasts).holders]).slice(0, 2)
  );
}

/** Resolves with the first node that knows of a recovery ballot. */
async function untilBallot(world: ScenarioWorld): Promise<FleetLife> {
  const find = () => world.fleet.lives.find(({ node }) => ballotOf(node.control.map?.version ?? 0) > 0);
  await world.fleet.clock.runUntil(() => find() !== undefined, HEALED_LIMIT_MS);
  return find() ?? world.fail("a recovery begins", "no node knows of a ballot");
}

/** Pauses the coordinator between the removal of the lost nodes and the forcing of replicas, so that it continues late. */
async function interruptCoordinator(world: ScenarioWorld, spared: FleetLife): Promise<FleetLife | null> {
  const coordinator = await untilBallot(world);
  if (coordinator === spared) return null;
  await world.pass(world.drawMs(5));
  world.fleet.pause(coordinator, 3_000 + world.drawMs(2 * AFTER_MS));
  return coordinator;
}

function demandWaited(world: ScenarioWorld, sinceMs: number): void {
  for (const { atMs, event } of world.heard.since(sinceMs, "shard-recovered"))
    world.demand(
      atMs - sinceMs >= AFTER_MS,
      "a shard is not recovered before its time",
      () => `shard ${event.shard}`,
    );
}

/** Nodes with sessions from before the loss and nodes without increment one counter. A reused session id would drop some increments. */
export async function demandNothingReused(world: ScenarioWorld, pasts: readonly Past[]): Promise<void> {
  for (const { key, token, version } of pasts) {
    let count = 0;
    for (const life of [...world.fleet.lives].reverse())
      for (const _ of [1, 2]) {
        const counter = await call(world, memberProgram(life).cache.increment(`{${key}}:count`, 1));
        world.demand(
          Number(counter) === ++count,
          "each write is applied once",
          () => `${key}: ${counter} for ${count}`,
        );
      }
    await call(world, memberProgram(world.reader()).cache.put(key, "after"));
    const now = await drawCounters(world, key);
    world.demand(
      now.token > token,
      "fencing tokens keep rising",
      () => `${key}: ${now.token} after ${token}`,
    );
    world.demand(
      now.version > version,
      "versions keep rising",
      () => `${key}: ${now.version} after ${version}`,
    );
  }
}
