/**
 * Some machines are cut off from the others, for less or more than the grace after which they are given up.
 *
 * A leader on the side without a majority steps down within 2 s, asleep or not; until the cut heals nothing linearizable succeeds there. It raises no term while it is alone (pre-vote), so
 * nobody is deposed by the healing: every term since has been asked for by a leader that handed over. That holds although the
 * returning machines spread the suspicions that they formed while they were cut off.
 */
import { CremaError } from "../../foundation/base/errors.ts";
import { type GroupId, SYSTEM_GROUP } from "../../foundation/base/ids.ts";
import type { FleetLife } from "../machine.ts";
import { newLeaders } from "./new-leaders.ts";
import type { Scenario } from "./scenario.ts";
import type { ScenarioWorld } from "./scenario-world.ts";

const STEP_DOWN_LIMIT_MS = 2_000;
const LEADERS_LIMIT_MS = 3_000;
const SHORTEST_MS = 5_000;
const LONGEST_MS = 40_000;
const IDLE_PARTITIONS = 4;
const ASK_TIMEOUT_MS = 2_000;
const CALM_MS = 5_000;
const WHOLE_LIMIT_MS = 60_000;

export const minorityPartition: Scenario = {
  name: "minority-partition",
  meaning:
    "a minority is partitioned: its leaders step down, it serves nothing, and healing deposes no leader",
  storage: "either",
  async run(world) {
    const { fleet, workload, random } = world;
    await world.found(5);
    workload.start();
    await world.pass(1_000 + world.drawMs(3_000));
    const lives = random.shuffle([...fleet.lives]);
    const minority = lives.slice(0, random.nextBetween(1, 2));
    const majority = lives.slice(minority.length);
    const sides = world.view.groups.map((group) => sideOf(world, group, minority));
    const deposed = sides.flatMap(({ group, isHere, leader }) => {
      return !isHere && leader !== null && minority.includes(leader) ? [{ group, leader }] : [];
    });
    for (const one of minority)
      for (const other of majority) fleet.network.partition(one.address, other.address);
    world.say(`${minority.map(({ name }) => name).join(", ")} cut off`);
    const cutAtMs = world.nowMs;
    const termsBefore = world.view.terms();
    const steppedMs = await stepDown(world, deposed, STEP_DOWN_LIMIT_MS, false);
    if (deposed.length > 0) world.measure("stepped down (ms)", steppedMs);
    await stepDown(world, deposed, STEP_DOWN_LIMIT_MS - steppedMs, true);
    if (deposed.length > 0) world.measure("stepped down, idle groups included (ms)", world.nowMs - cutAtMs);
    const there = sides.filter(({ isHere }) => !isHere).map(({ group }) => group);
    await newLeaders(world, "the majority has a leader", {
      groups: there,
      terms: termsBefore,
      limitMs: cutAtMs + LEADERS_LIMIT_MS - world.nowMs,
      among: majority,
    });
    world.measure("the majority has leaders (ms)", world.nowMs - cutAtMs);
    await nothingServed(world, minority, there);
    await world.pass(Math.max(0, cutAtMs + SHORTEST_MS + world.drawMs(LONGEST_MS) - world.nowMs));
    const terms = world.view.terms();
    const majorityTerms = new Map(there.map((group) => [group, termAmong(world, group, majority)]));
    for (const group of there) {
      const [everywhere, beyond] = [terms.get(group) ?? 0, majorityTerms.get(group) ?? 0];
      world.demand(everywhere <= beyond, "a partitioned node does not raise its term", () => {
        return `group ${group}: term ${everywhere}, ${beyond} where the majority is`;
      });
    }
    const healedAtMs = world.nowMs;
    fleet.network.heal();
    world.say("healed");
    await world.pass(CALM_MS);
    nobodyDeposed(world, healedAtMs, terms);
    world.measure(
      "healthy, after healing (ms)",
      CALM_MS + (await world.whole("the cluster is healthy after healing", WHOLE_LIMIT_MS)),
    );
    nobodyDeposed(world, healedAtMs, terms);
  },
};

/** Idle leaders send no heartbeats that would correct a false suspicion after the healing. */
export const idlePartition: Scenario = {
  name: "idle-partition",
  meaning:
    "a node of an idle cluster is partitioned briefly: its suspicions depose no leader when it returns",
  storage: "either",
  async run(world) {
    await world.found(3);
    for (let round = 0; round < IDLE_PARTITIONS; round++) await partitionWhileIdle(world);
    world.workload.start();
    await world.pass(1_000);
  },
};

async function partitionWhileIdle(world: ScenarioWorld): Promise<void> {
  const { network, lives } = world.fleet;
  const isolated = world.pick(lives);
  await world.pass(CALM_MS);
  for (const other of lives) if (other !== isolated) network.partition(isolated.address, other.address);
  world.say(`${isolated.name} cut off from an idle cluster`);
  // A claim is retransmitted only a few times, so the partition must heal just after the accusation.
  await world.until("an isolated node declares a peer dead", LONGEST_MS, () =>
    isolated.node.gossip.members().some(({ state }) => state === "dead") ? null : isolated.name,
  );
  const [healedAtMs, terms] = [world.nowMs, world.view.terms()];
  network.heal();
  world.say("healed");
  const healthyMs = await world.whole("the cluster is healthy after healing", WHOLE_LIMIT_MS);
  world.measure("healthy, after healing (ms)", healthyMs);
  await world.pass(CALM_MS);
  nobodyDeposed(world, healedAtMs, terms);
}

function nobodyDeposed(world: ScenarioWorld, sinceMs: number, terms: ReadonlyMap<GroupId, number>): void {
  const groups = [...world.electionsSince(sinceMs, terms).keys()];
  world.demand(groups.length === 0, "healing deposes no leader", () => `groups ${groups.join(", ")}`);
}

/** `idle`: whether those that sleep are waited for, too. */
async function stepDown(
  world: ScenarioWorld,
  deposed: readonly { readonly group: GroupId; readonly leader: FleetLife }[],
  limitMs: number,
  idle: boolean,
): Promise<number> {
  return world.until("a leader without a majority steps down", limitMs, () => {
    const still = deposed.find(({ group, leader }) => {
      const raft = world.view.replica(leader, group)?.raft;
      return raft?.role === "leader" && (idle || !raft.status().quiesced);
    });
    return still === undefined ? null : `${still.leader.name} still leads group ${still.group}`;
  });
}

/** Where the majority of the voters of `group` is: `isHere`, on the side of `minority`, or beyond. */
function sideOf(world: ScenarioWorld, group: GroupId, minority: readonly FleetLife[]) {
  const voters = world.view.votersOf(group);
  const here = voters.filter((voter) => minority.some(({ node }) => node.nodeId === voter)).length;
  return { group, isHere: here * 2 > voters.length, leader: world.view.leaderOf(group) };
}

function termAmong(world: ScenarioWorld, group: GroupId, lives: readonly FleetLife[]): number {
  return Math.max(0, ...lives.map((life) => world.view.replica(life, group)?.raft.term ?? 0));
}

/** A linearizable read of every shard whose majority is elsewhere, through every node of the minority. */
async function nothingServed(
  world: ScenarioWorld,
  minority: readonly FleetLife[],
  groups: readonly GroupId[],
): Promise<void> {
  const asked = minority.flatMap(({ name, node }) =>
    groups
      .filter((group) => group !== SYSTEM_GROUP)
      .map(async (group) => {
        try {
          await node.cache.consistentGet(world.view.keyOf(group), { timeoutMs: ASK_TIMEOUT_MS });
        } catch (error) {
          if (error instanceof CremaError) return;
          throw error;
        }
        world.judge.fail(
          "scenario",
          "a partitioned node serves no linearizable read",
          `group ${group} at ${name}`,
          [name],
        );
      }),
  );
  await world.settled(Promise.all(asked), "a read at a node that is cut off ends", ASK_TIMEOUT_MS + 500);
}
