/**
 * Many clients read, or write, large values through one machine, over ways that carry 100 Mbit/s to 1 Gbit/s each. That takes seconds, and is
 * theirs to wait for: each is answered, or told to come back. Nobody else notices more than a busy way: no link breaks, no group loses its leader.
 */
import { CremaError } from "../../foundation/base/errors.ts";
import type { FleetLife } from "../machine.ts";
import { ENTRY } from "../virtual-process.ts";
import type { Scenario } from "./scenario.ts";
import type { ScenarioWorld } from "./scenario-world.ts";

const VALUE_BYTES = 1024 * 1024;
/** One connection, one direction. */
const WAY_BYTES_PER_MS = [12_500, 40_000, 125_000] as const;
const KEYS = 6;
const TAGS_TRIED = 64;
const CLIENTS = 16;
/** As a program would say that knows its values are large. */
const TIMEOUT_MS = 10_000;
const PREPARED_LIMIT_MS = 60_000;
const AFTERWARDS_MS = 5_000;

export const bulkReaders: Scenario = bulkClients({
  name: "bulk-readers",
  meaning: "many clients read 1 MiB values through one node over slow links",
  // A node answers reads of its own replicas without a link, and of three nodes each has all shards.
  fleets: [4, 5],
  keyPrefix: remoteHashTag,
  ask: (life, key) => life.node.cache.consistentGet(key, { timeoutMs: TIMEOUT_MS }),
});

export const bulkWriters: Scenario = bulkClients({
  name: "bulk-writers",
  meaning: "many clients write 1 MiB values through one node over slow links",
  fleets: [3, 5],
  keyPrefix: () => "",
  ask: (life, key, value) => life.node.cache.put(key, value, { timeoutMs: TIMEOUT_MS }),
});

interface BulkOptions extends Pick<Scenario, "name" | "meaning"> {
  /** The numbers of nodes to choose from. */
  readonly fleets: readonly number[];
  keyPrefix(life: FleetLife): string;
  ask(life: FleetLife, key: string, value: string): Promise<unknown>;
}

function bulkClients({ name, meaning, fleets, keyPrefix, ask }: BulkOptions): Scenario {
  return {
    name,
    meaning: `${meaning}: no leader is lost, and every request gets a reply or a retryable error`,
    storage: "memory",
    shards: [8],
    async run(world) {
      const { fleet, workload } = world;
      await world.found(world.pick(fleets));
      const life = world.pick(fleet.lives);
      const keys = Array.from({ length: KEYS }, (_, at) => `${keyPrefix(life)}bulk-${at}`);
      const value = "x".repeat(VALUE_BYTES);
      const prepared = keys.map((key) => asked(life, () => life.node.cache.put(key, value)));
      await world.settled(Promise.all(prepared), "values are stored", PREPARED_LIMIT_MS);
      fleet.network.setConditions({ streamBytesPerMs: world.pick(WAY_BYTES_PER_MS) });
      workload.start();
      await world.pass(1_000);
      const beganMs = world.nowMs;
      const terms = world.view.terms();
      const lostBefore = linksLost(world);
      const tally = { answered: 0, refused: 0 };
      const clients = Array.from({ length: CLIENTS }, async () => {
        const outcomes = keys.map((key) => asked(life, () => ask(life, key, value)));
        for (const outcome of await Promise.all(outcomes)) count(world, tally, outcome);
      });
      const tookMs = await world.settled(
        Promise.all(clients),
        "every client gets a response",
        2 * TIMEOUT_MS,
      );
      await world.pass(AFTERWARDS_MS);
      const elections = world.electionsSince(beganMs, terms);
      world.demand(elections.size === 0, "large values cost no leader", () =>
        [...elections.keys()].join(" "),
      );
      const lost = linksLost(world) - lostBefore;
      world.demand(lost === 0, "large values break no link", () => `${lost} links broke`);
      world.demandNothingRefused(beganMs, "small requests are still served");
      world.demand(
        tally.answered > 0,
        "large values pass",
        () => `${tally.refused} were refused, none answered`,
      );
      world.measure("all responses (ms)", tookMs);
      world.measure("answered", tally.answered);
      world.measure("retryable errors", tally.refused);
    },
  };
}

/** The hash tag of a shard that `life` does not hold, so that one link carries all responses. */
function remoteHashTag({ node }: FleetLife): string {
  const tags = Array.from({ length: TAGS_TRIED }, (_, at) => `{${at}}`);
  return tags.find((tag) => node.shards.group(node.router.shardOf(tag)) === undefined) ?? "";
}

/** What a client that lives in the process of `life` is told: null, or an error. */
function asked(life: FleetLife, question: () => Promise<unknown>): Promise<unknown> {
  return new Promise((resolve) => {
    life.process.enter(ENTRY.client, 0, () => void question().then(() => resolve(null), resolve));
  });
}

function count(world: ScenarioWorld, tally: { answered: number; refused: number }, error: unknown): void {
  if (error === null) {
    tally.answered++;
    return;
  }
  tally.refused++;
  const isTold = error instanceof CremaError && (error.retryable || error.ambiguous);
  world.demand(isTold, "every refusal is retryable", () => String(error));
}

function linksLost({ fleet }: ScenarioWorld): number {
  return fleet.lives.reduce((sum, { node }) => sum + node.links.counters.linksLost, 0);
}
