/**
 * The machines of a full cache, or of a store at 90 %, are replaced by ones with 1 to 3 % less memory. The last replacement has half
 * the memory, and the cluster must then refuse to give up another copy.
 */
import type { FleetLife } from "../../machine.ts";
import type { Scenario } from "../scenario.ts";
import type { ScenarioWorld } from "../scenario-world.ts";

const LIMIT_BYTES = 2 * 1024 * 1024;
const VALUE = new Uint8Array(8_000);
const COPIES = 3;
/** The probation of a new machine, and the time for its copies. */
const MOVES_MS = 15_000;
const LIMIT_MS = 60_000;

export const similarCache: Scenario = {
  name: "similar-cache",
  meaning: "slightly smaller machines replace those of a full cache: every shard regains its copies",
  storage: "either",
  shards: [1, 8],
  evicts: true,
  run: (world) => replaceAll(world, "lru", 0.995),
};

export const similarStore: Scenario = {
  name: "similar-store",
  meaning:
    "slightly smaller machines replace those of a store at 90 %: it keeps every key and regains its copies",
  storage: "either",
  shards: [1, 8],
  run: (world) => replaceAll(world, "none", 0.9),
};

async function replaceAll(
  world: ScenarioWorld,
  evictionPolicy: "lru" | "none",
  share: number,
): Promise<void> {
  const sized = (factor: number) => ({ evictionPolicy, maxMemoryBytes: Math.floor(factor * LIMIT_BYTES) });
  const leave = (life: FleetLife) => world.settled(world.leave(life), "the old machine exits", LIMIT_MS);
  await world.found(COPIES, () => sized(1));
  const stored = await fill(world, share);

  const orders = world.random.shuffle(["stop-first", "start-first", "crash"]);
  for (const [at, old] of [...world.fleet.lives].entries()) {
    const order = orders[at];
    world.say(`${old.name} is replaced: ${order}`);
    if (order === "stop-first") await leave(old);
    if (order === "crash") world.lose(old);
    world.bootNew(sized(0.99 - 0.01 * at));
    await world.pass(MOVES_MS);
    if (order === "start-first") await leave(old);
    await world.until("every shard regains its copies", LIMIT_MS, () => missingCopy(world));
    await world.whole("the new machine becomes ready", LIMIT_MS);
  }
  const kept = await call(world, world.reader().node.cache.entryCount());
  world.measure("keys evicted", stored - kept);
  const keptMin = evictionPolicy === "none" ? stored : 0.9 * stored;
  world.demand(kept >= keptMin, "the keys that fit are kept", () => `${kept} of ${stored}`);

  await leave(world.pick(world.fleet.lives));
  const holders = [...world.fleet.lives];
  const small = world.bootNew(sized(0.5));
  await world.pass(MOVES_MS);
  for (const { name, node } of holders) {
    const { reason } = await call(world, node.view.safeToStop());
    world.demand(reason !== null, "a stop that leaves one copy for lack of memory is not safe", () => name);
  }
  await leave(small);
  // The clients of the final checks do not expect evictions.
  await call(world, world.reader().node.cache.clear());
  world.workload.start();
  await world.pass(1_000);
}

/** Fills the machines to `share` of their limits, and returns the number of keys. */
async function fill(world: ScenarioWorld, share: number): Promise<number> {
  const { cache, capacity } = world.reader().node;
  let keys = 0;
  // The replicas of the node may lag, so the count also ends the loop.
  while (capacity.usedShare < share && keys * VALUE.length < share * LIMIT_BYTES)
    await call(world, cache.put(`row-${keys++}`, VALUE));
  await world.pass(3_000);
  return keys;
}

function missingCopy({ view, fleet }: ScenarioWorld): string | null {
  const running = fleet.lives.map(({ node }) => node.nodeId);
  const lacking = view.groups.find(
    (group) => view.votersOf(group).filter((voter) => running.includes(voter)).length < COPIES,
  );
  return lacking === undefined ? null : `group ${lacking} lacks a voter`;
}

async function call<Result>(world: ScenarioWorld, work: Promise<Result>): Promise<Result> {
  await world.settled(work, "a request ends", LIMIT_MS);
  return work.catch((error: unknown) => world.fail("a request succeeds", String(error)));
}
