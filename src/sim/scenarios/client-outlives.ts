/**
 * A client keeps writing while every node of its in-memory cluster dies and a new cluster is founded at the same addresses, with any
 * number of shards. The client must rejoin and carry nothing over: no write, watch or lock.
 */

import { CremaError } from "../../foundation/base/errors.ts";
import { sleep } from "../../foundation/ports/clock.ts";
import type { RejoinedEvent } from "../../library/client/rejoining-client.ts";
import { type ClientProgram, clientProgram } from "../program.ts";
import type { Scenario } from "./scenario.ts";
import type { ScenarioWorld } from "./scenario-world.ts";

const WRITERS = 4;
const WRITE_EVERY_MS = 60;
const DOWN_MS = 8_000;
const ANSWER_LIMIT_MS = 15_000;
/** The time to rejoin once the new cluster is healthy: a few probes that time out, and the pauses between them. */
const REJOIN_LIMIT_MS = 15_000;

/** One increment of a key of its own, so that the key's value is the number of times it was applied. */
interface Increment {
  readonly key: string;
  /** Whether the client had rejoined when the call began. */
  readonly isLate: boolean;
  readonly outcome: "applied" | "refused" | "ambiguous";
}

export const clientOutlivesCluster: Scenario = {
  name: "client-outlives-cluster",
  meaning: "an in-memory cluster is replaced under a busy client: the client rejoins and keeps no old state",
  storage: "memory",
  oneCluster: false,
  async run(world) {
    await world.found(3);
    const seeds = world.fleet.machines.map(({ address }) => address);
    const program = clientProgram(world.fleet, seeds);
    const { cache, client } = program;
    await answer(world, program.source.connect(ANSWER_LIMIT_MS));
    const events: RejoinedEvent[] = [];
    client.on("rejoined", (event) => events.push(event));
    const lock = await answer(world, cache.lock("held", { ttlMs: 600_000 }));
    const watch = cache.watch("unwritten:");
    const watched = watch.next().catch((error: unknown) => error);
    const writing = keepWriting(world, program, () => events.length > 0);
    await world.pass(500 + world.drawMs(2_000));

    for (const life of world.fleet.lives) world.fleet.kill(life, world.drawManner());
    await world.pass(world.drawMs(DOWN_MS));
    const shards = world.pick([2, 4, 8, 16]);
    for (const machine of world.fleet.machines)
      world.later(world.drawMs(1_000), () => world.fleet.boot(machine, seeds, { shards }));
    await world.pass(1_000);
    await world.whole("the machines found a new cluster", 60_000);
    const missing = (): string | null => (events.length > 0 ? null : "no event");
    world.measure(
      "rejoined after the cluster is healthy (ms)",
      await world.until("the client rejoins", REJOIN_LIMIT_MS, missing),
    );
    await world.pass(1_000);

    await checkIncrements(world, await answer(world, writing.stop()));
    world.demand(!lock.isHeld && lock.signal.aborted, "a lock of the old cluster is given up");
    const ended = await answer(world, watched);
    const isLagged = ended instanceof CremaError && ended.code === "CREMA_WATCH_LAGGED";
    world.demand(isLagged, "a watch of the old cluster ends as lagged", () => String(ended));
    world.demand(events.length === 1, "the client rejoins once", () => JSON.stringify(events));
    await answer(world, client.close());
    world.workload.start();
    await world.pass(1_000);
  },
};

function keepWriting(
  world: ScenarioWorld,
  { cache, process }: ClientProgram,
  hasRejoined: () => boolean,
): { stop(): Promise<readonly Increment[]> } {
  const increments: Increment[] = [];
  let isStopped = false;
  const write = async (writer: number): Promise<void> => {
    for (let count = 0; !isStopped; count++) {
      const [key, isLate] = [`once:${writer}:${count}`, hasRejoined()];
      increments.push({ key, isLate, outcome: await cache.increment(key).then(() => "applied", outcomeOf) });
      await sleep(process, world.drawMs(WRITE_EVERY_MS));
    }
  };
  const writers = Promise.all(Array.from({ length: WRITERS }, (_, writer) => write(writer)));
  return {
    stop: () => {
      isStopped = true;
      return writers.then(() => increments);
    },
  };
}

function outcomeOf(error: unknown): Increment["outcome"] {
  if (!(error instanceof CremaError)) throw error;
  return error.ambiguous ? "ambiguous" : "refused";
}

async function checkIncrements(world: ScenarioWorld, increments: readonly Increment[]): Promise<void> {
  const { cache } = world.reader().node;
  const values = await answer(world, Promise.all(increments.map(({ key }) => cache.consistentGet(key))));
  for (const [at, increment] of increments.entries()) {
    const applied = Number(values[at]);
    const least = increment.isLate && increment.outcome === "applied" ? 1 : 0;
    const most = increment.isLate && increment.outcome !== "refused" ? 1 : 0;
    world.demand(
      applied >= least && applied <= most,
      "the new cluster applies a write once if it began after the rejoin, and never otherwise",
      () => `${JSON.stringify(increment)} was applied ${applied} times`,
    );
  }
  const succeeds = increments.some(({ isLate, outcome }) => isLate && outcome === "applied");
  world.demand(succeeds, "the client writes to the new cluster");
}

async function answer<Value>(world: ScenarioWorld, work: Promise<Value>): Promise<Value> {
  await world.settled(work, "a call is answered", ANSWER_LIMIT_MS);
  return work;
}
