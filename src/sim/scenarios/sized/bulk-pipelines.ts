/**
 * Pipelines of large and small writes exceed what the links carry, so their nodes queue and refuse some. Meanwhile the shards split or
 * merge, or a leader is lost. @see requests/routing/lane-pace.ts
 */
import { CremaError } from "../../../foundation/base/errors.ts";
import type { FleetLife } from "../../machine.ts";
import { ENTRY } from "../../virtual-process.ts";
import type { Scenario } from "../scenario.ts";
import type { ScenarioWorld } from "../scenario-world.ts";
import { reshard } from "./reshard.ts";

const LARGE_KEY = "large";
const LARGE_VALUE = "x".repeat(128 * 1_024);
/** The large writes of one pipeline take about two seconds on such a link. */
const LINK_BYTES_PER_MS = 2_000;
const WRITES = 64;
/** Some writes cannot be sent within the shorter timeouts. */
const TIMEOUTS_MS = [1_500, 3_000, 20_000] as const;
const BURSTS = 3;
const LIMIT_MS = 60_000;

interface Write {
  readonly key: string;
  readonly outcome: PromiseSettledResult<{ version: number } | null>;
}

export const bulkPipelines: Scenario = {
  name: "bulk-pipelines",
  meaning:
    "pipelines of large and small writes overload the links during a split, a merge or a failover: they keep their order, and a refused write is not applied",
  storage: "memory",
  shards: [1, 2],
  async run(world) {
    await world.found(world.pick([3, 4, 6]));
    const senders = world.random.shuffle([...world.fleet.lives]).slice(0, 2);
    const operator = world.pick(senders);
    const shards = operator.node.router.shardMap.count;
    const event = world.pick(["split", "merge", "failover"] as const);
    if (event === "merge") await reshard(world, operator, 2 * shards);
    world.fleet.network.setConditions({ streamBytesPerMs: LINK_BYTES_PER_MS });
    world.workload.start();
    const pipelines = senders.map((life, at) => sendBursts(world, life, `{pipeline-${at}}`));
    await world.pass(world.drawMs(2_000));
    world.say(`a ${event} begins`);
    if (event === "failover") loseLeader(world, senders);
    else await reshard(world, operator, event === "split" ? 2 * shards : shards);
    await world.settled(Promise.all(pipelines), "every write gets a response", 2 * LIMIT_MS);
    world.fleet.network.setConditions({ streamBytesPerMs: Number.POSITIVE_INFINITY });
    await world.whole("the cluster recovers", LIMIT_MS);
    for (const writes of await Promise.all(pipelines)) await check(world, writes);
  },
};

/** Kills the leader of the first pipeline's shard, or another node if a sender leads it, and starts a replacement. */
function loseLeader(world: ScenarioWorld, senders: readonly FleetLife[]): void {
  const others = world.fleet.lives.filter((life) => !senders.includes(life));
  const leader = others.find(({ node }) => node.shards.group(node.router.shardOf("{pipeline-0}"))?.isLeader);
  world.lose(leader ?? world.pick(others));
  world.bootNew();
}

/**
 * Sends each burst without waiting for responses, to keys of one shard. Each small write has a key of its own. The large ones share a key,
 * because checkers hash all data for each entry of a merge.
 */
async function sendBursts(world: ScenarioWorld, life: FleetLife, tag: string): Promise<Write[]> {
  const writes: Write[] = [];
  for (let burst = 0; burst < BURSTS; burst++) {
    const timeoutMs = world.pick(TIMEOUTS_MS);
    const keys = Array.from({ length: WRITES }, (_, at) => tag + world.pick([LARGE_KEY, `${burst}.${at}`]));
    const put = (key: string) =>
      life.node.cache.put(key, key.endsWith(LARGE_KEY) ? LARGE_VALUE : "small", { timeoutMs });
    const outcomes = await new Promise<Write["outcome"][]>((resolve) =>
      life.process.enter(ENTRY.client, 0, () => resolve(Promise.allSettled(keys.map(put)))),
    );
    writes.push(...outcomes.map((outcome, at) => ({ key: keys[at] as string, outcome })));
  }
  return writes;
}

async function check(world: ScenarioWorld, writes: readonly Write[]): Promise<void> {
  const { cache } = world.reader().node;
  const small = writes.map(({ key }) => key).filter((key) => !key.endsWith(LARGE_KEY));
  const versionOf = async (key: string) =>
    [key, (await cache.getVersioned(key, { timeoutMs: LIMIT_MS }))?.version ?? 0] as const;
  const reading = Promise.all(small.map(versionOf));
  await world.settled(reading, "the keys can be read", LIMIT_MS);
  const stored = new Map(await reading);
  let [lastVersion, refused] = [0, 0];
  for (const { key, outcome } of writes) {
    if (outcome.status === "fulfilled") {
      const version = outcome.value?.version ?? 0;
      world.demand((stored.get(key) ?? version) === version, "a write is kept", () => key);
      world.demand(version > lastVersion, "writes keep their order", () => key);
      lastVersion = version;
    } else if (!(outcome.reason instanceof CremaError && outcome.reason.ambiguous)) {
      const details = (): string => `${key}: ${outcome.reason}`;
      world.demand(outcome.reason?.retryable === true, "every refusal is retryable", details);
      world.demand((stored.get(key) ?? 0) === 0, "a refused write is not applied", details);
      refused++;
    }
  }
  world.measure("refused writes", refused);
}
