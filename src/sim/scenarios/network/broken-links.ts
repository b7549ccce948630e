/**
 * Partial partitions that last: one broken link, two halves with a bridge, or a star. One node still reaches all others, so every node
 * must serve every shard within 10 s and from then on. When the network is repaired, no relay stays in use.
 */
import { SYSTEM_GROUP } from "../../../foundation/base/ids.ts";
import type { Scenario } from "../scenario.ts";
import type { ScenarioWorld } from "../scenario-world.ts";

const SERVED_LIMIT_MS = 10_000;
const WRITE_LIMIT_MS = 2_000;
const DIRECT_LIMIT_MS = 10_000;

/** Whether the link between two nodes other than the hub is broken, by their positions. */
const SHAPES: readonly (readonly [string, (one: number, other: number) => boolean])[] = [
  ["one broken link", (one, other) => one + other === 1],
  ["two halves and a bridge", (one, other) => one % 2 !== other % 2],
  ["a star", () => true],
];

export const brokenLinks: Scenario = {
  name: "broken-links",
  meaning: "links stay broken while one node reaches all others: every node serves every key within 10 s",
  storage: "either",
  async run(world) {
    const { fleet } = world;
    await world.found(world.pick([3, 5]));
    world.workload.start();
    await world.pass(1_000 + world.drawMs(1_000));
    const [shape, isBroken] = world.pick(SHAPES);
    const isOneWay = world.random.nextBelow(3) === 0;
    const rim = world.random.shuffle([...fleet.lives]).slice(1);
    for (const [at, one] of rim.entries())
      for (const [otherAt, other] of rim.slice(0, at).entries())
        if (isBroken(at, otherAt)) fleet.network.partition(one.address, other.address, isOneWay);
    world.say(isOneWay ? `${shape}, in one direction` : shape);

    const cutAtMs = world.nowMs;
    await writeEverywhere(world, SERVED_LIMIT_MS);
    world.measure("every node serves every shard (ms)", world.nowMs - cutAtMs);
    await world.pass(SERVED_LIMIT_MS);
    await writeEverywhere(world, WRITE_LIMIT_MS);
    await checkVerdicts(world);

    fleet.network.heal();
    world.say("healed");
    await world.until(
      "all links are direct again",
      DIRECT_LIMIT_MS,
      () => fleet.lives.find(({ node }) => node.relays.inUse.length > 0)?.name ?? null,
    );
    await world.whole("the cluster is healthy after healing", 30_000);
  },
};

async function writeEverywhere(world: ScenarioWorld, timeoutMs: number): Promise<void> {
  const { fleet, view, judge } = world;
  const groups = view.groups.filter((group) => group !== SYSTEM_GROUP);
  const writes = fleet.lives.flatMap(({ name, node }) =>
    groups.map((group) =>
      node.cache
        .put(view.keyOf(group), name, { timeoutMs })
        .catch((error: unknown) =>
          judge.fail("scenario", "every node serves every shard", `group ${group}: ${error}`, [name]),
        ),
    ),
  );
  await world.settled(Promise.all(writes), "the writes end", timeoutMs + 500);
}

/** Checks that every node's status names a relayed link, and no relay calls itself safe to stop. */
async function checkVerdicts(world: ScenarioWorld): Promise<void> {
  const { lives } = world.fleet;
  const relays = lives.flatMap(({ node }) => node.relays.inUse);
  const asked = Promise.all(
    lives.map(async ({ name, node }) => {
      const [{ problems = [] }, unsafe] = await Promise.all([
        node.view.status(),
        node.view.unsafeToStopReason(),
      ]);
      return { name, problems, unsafe, isRelay: relays.includes(node.nodeId) };
    }),
  );
  await world.settled(asked, "the nodes report their health", 5_000);
  for (const { name, problems, unsafe, isRelay } of await asked) {
    const isNamed = problems.some((problem) => problem.includes("relayed"));
    world.demand(isNamed || relays.length === 0, "the status names a relayed link", () => name);
    world.demand(!isRelay || unsafe !== null, "a relay is not safe to stop", () => name);
  }
}
