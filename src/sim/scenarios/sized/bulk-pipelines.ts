/**
 * Pipelines of large and small writes exceed what the links carry, so their nodes queue and refuse some. Meanwhile the shards split or
 * merge, or a leader is lost. @see requests/routing/write-window.ts
 */
import { CremaError } from "../../../foundation/base/errors.ts";
import type { FleetLife } from "../../machine.ts";
import { ENTRY } from "../../virtual-process.ts";
import type { Scenario } from "../scenario.ts";
import type { ScenarioWorld } from "../scenario-world.ts";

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
    const resharding = senders[0]?.node.resharding;
    const shards = senders[0]?.node.router.shardMap.count ?? 1;
    const event = world.pick(["split", "merge", "failover"] as const);
    if (event === "merge")
      await world.settled(resharding?.run({ shards: 2 * shards }) ?? Promise.resolve(), "a split", LIMIT_MS);
    world.fleet.network.setConditions({ streamBytesPerMs: LINK_BYTES_PER_MS });
    world.workload.start();
    const pipelines = senders.map((life, at) => sendBursts(world, life, `{pipeline-${at}}`));
    await world.pass(world.drawMs(2_000));
    world.say(`a ${event} begins`);
    if (event === "failover") loseLeader(world, senders);
    else void resharding?.run({ shards: event === "split" ? 2 * shards : shards }, { wait: false });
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

/** Sends each burst without waiting for responses. Every write has a key of its own, and all keys are in one shard. */
async function sendBursts(world: ScenarioWorld, life: FleetLife, tag: string): Promise<Write[]> {
  const writes: Write[] = [];
  for (let burst = 0; burst < BURSTS; burst++) {
    const timeoutMs = world.pick(TIMEOUTS_MS);
    const keys = Array.from({ length: WRITES }, (_, at) => `${tag}${burst}.${at}`);
    const put = (key: string) =>
      life.node.cache.put(key, world.random.nextBelow(2) === 0 ? LARGE_VALUE : "small", { timeoutMs });
    const outcomes = await new Promise<Write["outcome"][]>((resolve) =>
      life.process.enter(ENTRY.client, 0, () => resolve(Promise.allSettled(keys.map(put)))),
    );
    writes.push(...outcomes.map((outcome, at) => ({ key: keys[at] as string, outcome })));
  }
  return writes;
}

async function check(world: ScenarioWorld, writes: readonly Write[]): Promise<void> {
  const { cache } = world.reader().node;
  const reading = Promise.all(writes.map(({ key }) => cache.getVersioned(key, { timeoutMs: LIMIT_MS })));
  await world.settled(reading, "the keys can be read", LIMIT_MS);
  const stored = await reading;
  let [lastVersion, refused] = [0, 0];
  for (const [at, { key, outcome }] of writes.entries()) {
    const version = stored[at]?.version;
    if (outcome.status === "fulfilled") {
      world.demand(version !== undefined && version === outcome.value?.version, "a write is kept", () => key);
      world.demand((version as number) > lastVersion, "writes keep their order", () => key);
      lastVersion = version as number;
    } else if (!(outcome.reason instanceof CremaError && outcome.reason.ambiguous)) {
      const details = (): string => `${key}: ${outcome.reason}`;
      world.demand(outcome.reason?.retryable === true, "every refusal is retryable", details);
      world.demand(version === undefined, "a refused write is not applied", details);
      refused++;
    }
  }
  world.measure("refused writes", refused);
}
