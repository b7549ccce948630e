/** Data that gives the shards of a scenario unequal sizes, and the check that all of it is still there. */
import type { ScenarioWorld } from "../scenario-world.ts";

const KEYS = Array.from({ length: 128 }, (_, at) => `stored-${at}`);
const LIMIT_MS = 30_000;

/** Stores about `bytes` in all, which do not compress. */
export async function storeData(world: ScenarioWorld, bytes: number): Promise<void> {
  const life = world.reader();
  const length = Math.floor(bytes / KEYS.length);
  await forAllKeys(world, "the data is stored", async (key) => {
    await life.node.cache.put(
      key,
      Uint8Array.from({ length }, () => world.random.nextBelow(256)),
    );
    return true;
  });
}

/** Ends the run unless every stored key can be read. */
export function demandData(world: ScenarioWorld, promise: string): Promise<void> {
  const { cache } = world.reader().node;
  return forAllKeys(world, promise, async (key) => (await cache.consistentGet(key)) != null);
}

async function forAllKeys(
  world: ScenarioWorld,
  promise: string,
  succeeds: (key: string) => Promise<boolean>,
): Promise<void> {
  const results = Promise.allSettled(KEYS.map(succeeds));
  await world.settled(results, promise, LIMIT_MS);
  const failures = (await results).flatMap((result, at) => {
    if (result.status === "rejected") return `${KEYS[at]}: ${String(result.reason)}`;
    return result.value ? [] : `${KEYS[at]} is missing`;
  });
  world.demand(failures.length === 0, promise, () => `${failures.length} keys, such as ${failures[0]}`);
}
