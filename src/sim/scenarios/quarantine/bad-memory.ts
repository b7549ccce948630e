/**
 * Under load, a bit flips in the leader of a shard, and later in a follower. With five replicas, a second one gets the same damage
 * each time. The periodic check repairs them without an operator, and no restart brings the damage back.
 */
import { FRAGILE_KEY, flipBit, holdsFlippedBit, INTACT_VALUE } from "../../flipped-bit.ts";
import type { FleetLife } from "../../machine.ts";
import type { Scenario } from "../scenario.ts";
import type { ScenarioWorld } from "../scenario-world.ts";

const CHECK_PAUSE_MS = 2_000;
const REPAIR_LIMIT_MS = 15_000;
const WHOLE_LIMIT_MS = 60_000;

export const badMemory: Scenario = {
  name: "bad-memory",
  meaning:
    "a bit flips in a leader, and then in a follower: the periodic check finds and rebuilds those replicas",
  storage: "either",
  shards: [1, 4],
  // A log this long spares the followers a snapshot, which would copy the damage of a leader to a majority.
  host: { checkPauseMsMin: CHECK_PAUSE_MS, logEntriesMax: 10_000 },
  async run(world) {
    const replicationFactor = world.pick([3, 5]);
    await world.found(replicationFactor, () => ({ replicationFactor }));
    await world.settled(
      world.reader().node.cache.put(FRAGILE_KEY, INTACT_VALUE),
      "a write succeeds",
      WHOLE_LIMIT_MS,
    );
    world.workload.start();
    for (const role of ["leader", "follower"] as const) {
      await world.pass(1_000 + world.drawMs(CHECK_PAUSE_MS));
      await damage(world, role);
    }
  },
};

async function damage(world: ScenarioWorld, role: "leader" | "follower"): Promise<void> {
  const { fleet } = world;
  const shard = world.reader().node.router.shardOf(FRAGILE_KEY);
  const hasRole = ({ node }: FleetLife): number => Number(node.shards.group(shard)?.raft.role === role);
  const ranked = world.random.shuffle([...fleet.lives]).sort((left, right) => hasRole(right) - hasRole(left));
  const victims = ranked.slice(0, Math.floor(ranked.length / 2));
  for (const { node, name } of victims) {
    world.say(`a bit flips on ${name}`);
    flipBit(node);
    node.shards.group(shard)?.takeCheckpoint();
  }
  const isIntact = ({ node }: FleetLife): boolean => {
    const cache = node.shards.machine(shard)?.cache;
    return cache?.merger.keys.has(FRAGILE_KEY) === true && !holdsFlippedBit(cache);
  };
  const unrepaired = (): string | null => fleet.lives.find((life) => !isIntact(life))?.name ?? null;
  world.measure(
    `${role} repaired (ms)`,
    await world.until("a damaged replica is repaired", REPAIR_LIMIT_MS, unrepaired),
  );
  await world.whole("the cluster is healthy after a repair", WHOLE_LIMIT_MS);
  if (!world.durable) return;
  const restarted = world.pick(victims);
  fleet.kill(restarted, "killed");
  fleet.boot(restarted.host, world.livingSeeds());
  await world.whole("a repaired node restarts", WHOLE_LIMIT_MS);
  await world.until("a repair outlasts a restart", REPAIR_LIMIT_MS, unrepaired);
}
