/**
 * Each trial keeps one replica from learning of a write, in an idle cluster whose nodes have programs inside. Once the bound has passed,
 * that replica serves the old value only to a read that allows any age. While nothing is wrong, every replica answers at once.
 */
import { CremaError } from "../../../foundation/base/errors.ts";
import { type GroupId, SYSTEM_GROUP } from "../../../foundation/base/ids.ts";
import { STALE_MS_MAX } from "../../../foundation/base/staleness.ts";
import type { FleetLife } from "../../machine.ts";
import type { Scenario } from "../scenario.ts";
import type { ScenarioWorld } from "../scenario-world.ts";

const LIMIT_MS = 60_000;
const IDLE_MS = 12_000;
const LOOK_MS = 100;
const ELECTION_MS = 4_000;
const LOADED_PARTITION_MS = 12_000;

interface Trial {
  readonly key: string;
  readonly leader: FleetLife;
  readonly followers: readonly [FleetLife, ...FleetLife[]];
}

export const staleReplicas: Scenario = {
  name: "stale-replicas",
  meaning:
    "replicas are cut off or paused: no local read is more than 5 s old, and a healthy cluster refuses none",
  storage: "either",
  shards: [1, 4],
  async run(world) {
    const size = world.pick([3, 5]);
    await world.found(size, () => ({ replicationFactor: size, deadGraceMs: 10 * LIMIT_MS }));
    for (const { node } of world.fleet.lives) {
      node.confirmations.runWithoutReads();
      node.control.confirmation.maintain(() => {});
    }
    const group = world.pick(world.view.groups.filter((each) => each !== SYSTEM_GROUP));
    await cutOff(world, await begin(world, group), ({ followers }) => [followers[0]]);
    // With five voters, a follower keeps hearing its deposed leader.
    await cutOff(world, await begin(world, group), ({ leader, followers }) =>
      size === 5 ? [leader, followers[0]] : [leader],
    );
    await loseLeaderLink(world, await begin(world, group));
    await pause(world, await begin(world, group));
    world.workload.start();
    await world.pass(1_000);
    isolate(world, [world.pick(world.fleet.lives)]);
    await world.pass(LOADED_PARTITION_MS);
    world.fleet.network.heal();
  },
};

/** Heals the cluster, writes the old value, and demands it of every replica throughout an idle time. */
async function begin(world: ScenarioWorld, group: GroupId): Promise<Trial> {
  const { lives, network } = world.fleet;
  const key = world.view.keyOf(group);
  network.heal();
  await world.whole("the cluster is healthy", LIMIT_MS);
  await write(world, world.reader(), key, "old");
  await world.pass(2 * STALE_MS_MAX);
  for (let idleMs = 0; idleMs < IDLE_MS; idleMs += LOOK_MS) {
    await world.pass(LOOK_MS);
    for (const { name, node } of lives) {
      // A read would make the rounds more frequent than those of an idle node.
      const ageMs = node.clock.nowMs() - (node.shards.machine(node.router.shardOf(key))?.confirmedAtMs ?? 0);
      world.measure("age of a confirmation in an idle cluster (ms)", ageMs);
      const isCurrent = ageMs < STALE_MS_MAX && node.control.confirmation.isCurrent;
      world.demand(isCurrent, "the replicas and users of a healthy cluster stay confirmed", () => name);
    }
  }
  for (const { name, node } of lives)
    world.demand(node.cache.peek(key) === "old", "an idle replica answers at once", () => name);
  const leader = world.view.leaderOf(group) ?? world.fail("a healthy shard has a leader", `group ${group}`);
  return { key, leader, followers: lives.filter((life) => life !== leader) as [FleetLife, ...FleetLife[]] };
}

async function cutOff(
  world: ScenarioWorld,
  trial: Trial,
  choose: (trial: Trial) => readonly FleetLife[],
): Promise<void> {
  const minority = choose(trial);
  isolate(world, minority);
  if (minority.includes(trial.leader)) await world.pass(ELECTION_MS);
  await write(world, trial.followers.at(-1) as FleetLife, trial.key, "new");
  await world.pass(STALE_MS_MAX);
  for (const life of minority) {
    await demandNotOld(world, life, trial.key);
    const stale = await read(world, life.node.cache.get(trial.key, { allowStale: true }));
    world.demand(stale === "old", "a read of any age needs no majority", () => life.name);
  }
}

async function loseLeaderLink(
  world: ScenarioWorld,
  { key, leader, followers: [victim] }: Trial,
): Promise<void> {
  world.say(`${victim.name} is cut off from its leader only`);
  world.fleet.network.partition(victim.address, leader.address);
  await write(world, leader, key, "new");
  await world.pass(STALE_MS_MAX);
  await demandNotOld(world, victim, key);
}

/** The program reads before any timer of the resumed process has run. */
async function pause(world: ScenarioWorld, { key, leader, followers: [victim] }: Trial): Promise<void> {
  world.fleet.pause(victim, LIMIT_MS);
  await write(world, leader, key, "new");
  await world.pass(STALE_MS_MAX);
  world.demand(victim.node.cache.peek(key) !== "old", "a paused replica serves no old value");
  world.demand(!victim.node.control.confirmation.isCurrent, "a paused node doubts its users");
  world.fleet.resume(victim);
  world.demand((await read(world, victim.node.cache.get(key))) === "new", "a resumed node refuses no read");
}

function isolate(world: ScenarioWorld, minority: readonly FleetLife[]): void {
  const { lives, network } = world.fleet;
  world.say(`${minority.map(({ name }) => name).join(", ")} cut off`);
  for (const one of minority)
    for (const other of lives) if (!minority.includes(other)) network.partition(one.address, other.address);
}

async function demandNotOld(world: ScenarioWorld, { name, node }: FleetLife, key: string): Promise<void> {
  const values = [node.cache.peek(key), await read(world, node.cache.get(key))];
  world.demand(!values.includes("old"), "a local read is at most 5 s old", () => name);
}

async function write(world: ScenarioWorld, { node }: FleetLife, key: string, value: string): Promise<void> {
  const writing = node.cache.put(key, value, { timeoutMs: LIMIT_MS });
  await world.settled(writing, "the majority takes a write", LIMIT_MS);
  await writing;
}

/** Returns undefined if the read is refused. */
async function read(
  world: ScenarioWorld,
  reading: Promise<string | null>,
): Promise<string | null | undefined> {
  await world.settled(reading, "a local read ends", LIMIT_MS);
  return reading.catch((error: unknown) => {
    if (!(error instanceof CremaError)) throw error;
    return undefined;
  });
}
