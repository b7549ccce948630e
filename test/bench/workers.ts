/**
 * `npm run bench -- workers`: one machine with two workers against one without, in alternating runs. Processor time is that of the parent
 * and its workers. Scripts also run on two unrelated nodes at once, which shows how much a second process can gain on this machine.
 */
import { spawnSync } from "node:child_process";
import { loadavg } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { parseArgs } from "node:util";
import { Redis } from "ioredis";
import { CremaProcess } from "./clusters/crema-process.ts";
import { exitInOrder, expectBuilt, secondsOf, understood, wholeNumber } from "./command-line.ts";
import { sampleCpu } from "./machine.ts";
import { waitUntil } from "./wait-until.ts";

const USAGE =
  "npm run bench -- workers [--only scripts|set] [--pairs N] [--seconds S] [--in-flight N] [--profile DIR]";
/** They let V8 compile. */
const WARM_UP_PAIRS = 4;
const KEYS = 10_000;
const VALUE = "v".repeat(100);
/**
 * Each takes some tenths of a millisecond. With a single script V8 specialises the interpreter to it, and the cost then differs by up to
 * 70 % from one process to the next.
 */
const SCRIPTS = ["n = n + i % 7", "t[1] = i * 2", "if i > n then n = n + 2 end", "n = n - i / 3 + #t"].map(
  (body) => `local n, t = 0, {} for i = 1, 10000 do ${body} end return redis.call('SET', KEYS[1], n)`,
);
const SCRIPT_CONNECTIONS = 8;
const SCRIPTS_IN_FLIGHT = 128;

interface Load {
  readonly inFlight: number;
  /** Requests that one call of `send` makes. Default 1. */
  readonly each?: number;
  send(key: string, lane: number): Promise<unknown>;
  close(): Promise<unknown>;
}

expectBuilt();
exitInOrder();
const { only, pairs, seconds, inFlight, profileDirectory } = understood(() => {
  const { values } = parseArgs({
    options: {
      only: { type: "string", default: "" },
      pairs: { type: "string", default: "5" },
      seconds: { type: "string", default: "3" },
      profile: { type: "string" },
      "in-flight": { type: "string", default: "1000" },
    },
  });
  return {
    only: values.only,
    profileDirectory: values.profile ?? null,
    pairs: wholeNumber("--pairs", values.pairs),
    seconds: secondsOf("--seconds", values.seconds),
    inFlight: wholeNumber("--in-flight", values["in-flight"]),
  };
}, USAGE);
const product: typeof import("../../src/client-index.ts") = await import(
  pathToFileURL(join(process.cwd(), "lib/client.js")).href
);

const LOADS: Readonly<Record<string, (node: CremaProcess) => Promise<Load>>> = {
  async scripts({ respPort }) {
    const clients = Array.from(
      { length: SCRIPT_CONNECTIONS },
      () => new Redis({ port: respPort, enableAutoPipelining: true }),
    );
    const names = await Promise.all(
      SCRIPTS.map(async (text) => String(await clients[0].script("LOAD", text))),
    );
    let sent = 0;
    return {
      inFlight: SCRIPTS_IN_FLIGHT,
      send: (key, lane) => clients[lane % SCRIPT_CONNECTIONS].evalsha(names[sent++ % names.length], 1, key),
      close: () => Promise.all(clients.map((client) => client.quit())),
    };
  },
  async set({ ready }) {
    const client = await product.CremaClient.connect({ nodes: [ready.cluster] });
    return { inFlight, send: (key) => client.put(key, VALUE), close: () => client.close() };
  },
  /** Both sides get the same batches: the next requests are sent only when all have their replies. */
  async "set in waves"({ ready }) {
    const client = await product.CremaClient.connect({ nodes: [ready.cluster] });
    let next = 0;
    const wave = () =>
      Promise.all(Array.from({ length: inFlight }, () => client.put(`key:${next++ % KEYS}`, VALUE)));
    return { inFlight: 1, each: inFlight, send: wave, close: () => client.close() };
  },
};

const nodes = [1, 2, 1].map(
  (workers) => new CremaProcess(`${workers} workers`, { workers: String(workers) }, { profileDirectory }),
);
try {
  await Promise.all(nodes.map((node) => node.untilReady()));
  await waitUntil("both workers lead their shards", 30_000, async () => {
    const { moves, nodes: shares } = await nodes[1].rebalanceStatus();
    return moves.length === 0 && shares.length === 2 ? null : `${moves.length} moves`;
  });
  for (const [name, open] of Object.entries(LOADS)) if (name.includes(only)) await compare(name, open);
} finally {
  await Promise.all(nodes.map(({ server }) => server.stop()));
}

async function compare(name: string, open: (typeof LOADS)[string]): Promise<void> {
  const loads = await Promise.all(nodes.map(open));
  const runs: Awaited<ReturnType<typeof measure>>[][] = [];
  const controls: number[] = [];
  for (let pair = 0; pair < WARM_UP_PAIRS + pairs; pair++) {
    const one = await measure(nodes[0], loads[0]);
    runs.push([one, await measure(nodes[1], loads[1])]);
    if (name !== "scripts") continue;
    const [first, second] = await Promise.all([0, 2].map((side) => measure(nodes[side], loads[side])));
    if (pair >= WARM_UP_PAIRS) controls.push((first.rate + second.rate) / one.rate);
  }
  await Promise.all(loads.map((load) => load.close()));
  const measured = runs.slice(WARM_UP_PAIRS);
  for (const [unit, field] of [
    ["requests a second", "rate"],
    ["µs of processor time per request", "cpuUs"],
  ] as const) {
    const [one, two] = [0, 1].map((side) =>
      median(measured.map((pair) => pair[side][field])).toFixed(field === "rate" ? 0 : 2),
    );
    const ratios = measured.map(([left, right]) => right[field] / left[field]);
    console.log(`${name}: ${one} ${unit} with one worker, ${two} with two; ratio ${summary(ratios)}`);
  }
  if (controls.length > 0)
    console.log(`${name}: two unrelated nodes against one; ratio ${summary(controls)}`);
  console.log(`load average ${loadavg()[0].toFixed(2)}`);
}

function summary(ratios: readonly number[]): string {
  return `${median(ratios).toFixed(2)} (${Math.min(...ratios).toFixed(2)} to ${Math.max(...ratios).toFixed(2)})`;
}

async function measure({ server }: CremaProcess, load: Load): Promise<{ rate: number; cpuUs: number }> {
  const children = spawnSync("pgrep", ["-P", String(server.pid)], { encoding: "latin1" }).stdout;
  const pids = [server.pid, ...(children.match(/\d+/g) ?? []).map(Number)];
  const cpuS = (): number => [...sampleCpu(pids).ofProcess.values()].reduce((sum, each) => sum + each);
  const before = { atMs: performance.now(), cpuS: cpuS() };
  let done = 0;
  let next = 0;
  const lane = async (_: unknown, number: number): Promise<void> => {
    for (; performance.now() < before.atMs + seconds * 1_000; done += load.each ?? 1)
      await load.send(`key:${next++ % KEYS}`, number);
  };
  await Promise.all(Array.from({ length: load.inFlight }, lane));
  return {
    rate: done / ((performance.now() - before.atMs) / 1_000),
    cpuUs: ((cpuS() - before.cpuS) * 1e6) / done,
  };
}

function median(values: readonly number[]): number {
  return values.toSorted((left, right) => left - right)[values.length >> 1];
}
