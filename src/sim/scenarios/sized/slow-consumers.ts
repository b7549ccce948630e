/**
 * Clients watch a prefix to which several times the bound on backlogs is written. One client is paused, and one program does not read. They
 * may lose their watches, with an error. The others lose nothing, and no process exceeds its bound.
 */
import { CremaError } from "../../../foundation/base/errors.ts";
import type { Watch } from "../../../streams/changes/watch-reader.ts";
import { type ClientProgram, clientProgram, memberProgram } from "../../program.ts";
import type { Scenario } from "../scenario.ts";
import type { ScenarioWorld } from "../scenario-world.ts";

const KIB = 1_024;
const BOUND_BYTES = 512 * KIB;
const VALUE_BYTES = 20 * KIB;
/** One burst fits the bound only if its receivers share it. */
const BURST = 12;
const WRITES = 6 * BURST;
const PROMPT_CLIENTS = 7;
const PREFIX = "watched:";
const LIMIT_MS = 30_000;

interface Reading {
  /** The number of changes, which came in order and without a gap unless `outcome` says so. */
  count: number;
  outcome: string | null;
}

export const slowConsumers: Scenario = {
  name: "slow-consumers",
  meaning: "watchers that stop reading are cut off at the bound on memory, and cost the others nothing",
  storage: "memory",
  shards: [1],
  async run(world) {
    await world.found(3);
    const { lives } = world.fleet;
    const [paused, idle, near] = [await connect(world), await connect(world), await connect(world)];
    const prompt: ClientProgram[] = [];
    while (prompt.length < PROMPT_CLIENTS) prompt.push(await connect(world));
    const bounded = [...lives.map(({ node }) => node.transit.unsent), idle.source.backlogs];
    for (const backlogs of bounded) backlogs.bytesMax = () => BOUND_BYTES;
    const watches = [paused, ...prompt].map(({ cache }) => cache.watch(PREFIX));
    const unread = idle.cache.watch(PREFIX);
    const cached = near.cache.namespace("watched", { near: {} }).get("other");
    const starts = [cached, ...[unread, ...watches].map(({ started }) => started)];
    await world.settled(Promise.all(starts), "watches start", LIMIT_MS);
    const readings = watches.map(read);
    world.workload.start();

    paused.process.pause();
    const { cache } = memberProgram(world.pick(lives));
    for (let written = 0; written < WRITES; written += BURST) {
      const burst = Array.from({ length: BURST }, (_, at) =>
        cache.put(PREFIX + at, `${written + at}`.padEnd(VALUE_BYTES)),
      );
      await world.settled(Promise.all(burst), "writes are acknowledged", LIMIT_MS);
      await world.until("a slow watcher delays no other", LIMIT_MS, () => {
        const behind = readings.slice(1).find(({ count }) => count < written + BURST);
        return behind === undefined ? null : JSON.stringify(behind);
      });
      await world.pass(1);
      const bytes = Math.max(...bounded.map((backlogs) => backlogs.bytes));
      world.measure("largest sum of backlogs (bytes)", bytes);
      world.demand(bytes <= BOUND_BYTES, "backlogs stay within their bound", () => `${bytes} bytes`);
    }
    const cutOffs = lives.reduce((sum, { node }) => sum + node.transit.unsent.cutOffs, 0);
    world.demand(cutOffs === 1, "the nodes cut off only the paused client", () => `${cutOffs} cuts`);
    world.demand(
      near.source.links.counters.bytesReceived < BURST * VALUE_BYTES,
      "a near cache gets no values",
    );

    paused.process.resume();
    const slow = [readings[0] as Reading, read(unread)];
    await world.until("a slow watch gets every change, or an error", LIMIT_MS, () => {
      const open = slow.find(({ count, outcome }) => count < WRITES && outcome !== "CREMA_WATCH_LAGGED");
      return open === undefined ? null : JSON.stringify(open);
    });
    await world.until("backlogs are released", LIMIT_MS, () =>
      bounded.some(({ bytes }) => bytes !== 0) ? bounded.map(({ bytes }) => bytes).join(" ") : null,
    );
    for (const { process } of [paused, idle, near, ...prompt]) process.halt();
  },
};

async function connect(world: ScenarioWorld): Promise<ClientProgram> {
  const program = clientProgram(world.fleet, world.livingSeeds());
  await world.settled(program.source.connect(LIMIT_MS), "a client connects", LIMIT_MS);
  return program;
}

function read(watch: Watch): Reading {
  const reading: Reading = { count: 0, outcome: null };
  const follow = async (): Promise<string> => {
    for await (const { value } of watch) {
      if (Number(value) !== reading.count) return "a gap";
      reading.count++;
    }
    return "ended";
  };
  void follow()
    .catch((error: unknown) => (error instanceof CremaError ? error.code : String(error)))
    .then((outcome) => Object.assign(reading, { outcome }));
  return reading;
}
