/**
 * `npm run bench -- prices` measures what each part of the product adds to a flat node, and compares the sum with real nodes. All stages run
 * in alternation, because the speed of a machine drifts. Times are microseconds of processor time per operation, summed over three nodes.
 */
import { parseArgs } from "node:util";
import { Redis } from "ioredis";
import type { Cluster } from "../clusters/cluster.ts";
import { leaseFlags, startCrema } from "../clusters/crema.ts";
import { startFlat } from "../clusters/flat.ts";
import type { ServerProcess } from "../clusters/server-process.ts";
import { exitInOrder, secondsOf, understood, wholeNumber } from "../command-line.ts";
import { DEFAULT_DATA, keyText, type RespWork, valueText } from "../job.ts";
import { type CpuSample, cpuUse, sampleCpu } from "../machine.ts";
import { median } from "../pairing.ts";
import { table } from "../table.ts";
import { waitUntil } from "../wait-until.ts";
import { WorkerProcess } from "../worker-process.ts";
import { PARTS } from "./parts.ts";

const USAGE = `npm run bench -- prices [options]
  --only PATTERN  stages whose name matches this regular expression
  --warm-up S     seconds of load on each stage before any is measured; default 20
  --seconds S     length of one measurement; default 0.5
  --rounds N      measurements of each stage and workload, of which the median counts; default 5`;
const COUNTED_WRITES = 1_000;
const REPORTED_WITHIN_MS = 30_000;

const WORKLOADS: readonly RespWork[] = (["SET", "read-mostly", "large values"] as const).flatMap((command) =>
  [1, 16].map((pipeline) => ({
    type: "resp",
    command,
    connections: 64,
    pipeline,
    waitForReplica: "no",
    readOnly: false,
    perSecond: null,
    data: DEFAULT_DATA,
  })),
);

const STAGES = [
  ...["flat node", ...PARTS.map((part) => `+ ${part}`)].map((name, parts) => ({
    name,
    start: () => startFlat(parts),
    // With many shards, a node is no follower of them all.
    calls: name === "+ shards" ? null : () => countCalls(parts),
  })),
  ...[1, 16].map((shards) => ({
    name: `Crema, --shards ${shards}`,
    start: () =>
      startCrema({ nodes: 3, shards, dataDirectory: null, profileDirectory: null, flags: leaseFlags(true) }),
    calls: null,
  })),
];

const given = understood(readArguments, USAGE);
exitInOrder();
const worker = await WorkerProcess.start("load", "./load/load-main.js");
const clusters: Cluster[] = [];
const rows = given.stages.map(({ name }) => [name]);
try {
  for (const { start } of given.stages) clusters.push(await start());
  for (const work of WORKLOADS)
    for (const at of clusters.keys()) await timeUs(at, work, given.warmUpSeconds / WORKLOADS.length);
  for (const work of WORKLOADS) {
    const times = clusters.map((): number[] => []);
    for (let round = 0; round < given.rounds; round++)
      for (const at of clusters.keys()) times[at].push(await timeUs(at, work, given.seconds));
    for (const [at, row] of rows.entries()) row.push(median(times[at]).toFixed(1));
  }
} finally {
  worker.close();
  await Promise.all(clusters.map((cluster) => cluster.close()));
}
for (const [at, { calls }] of given.stages.entries()) rows[at].push((await calls?.())?.toFixed(0) ?? "");
console.log(table(["stage", ...WORKLOADS.map(headingOf), "calls of a SET"], rows));

function readArguments() {
  const { values } = parseArgs({
    options: {
      only: { type: "string", default: "" },
      "warm-up": { type: "string", default: "20" },
      seconds: { type: "string", default: "0.5" },
      rounds: { type: "string", default: "5" },
    },
  });
  const stages = STAGES.filter(({ name }) => new RegExp(values.only, "i").test(name));
  if (stages.length === 0) throw new RangeError(`no stage matches ${values.only}`);
  return {
    stages,
    warmUpSeconds: secondsOf("--warm-up", values["warm-up"]),
    seconds: secondsOf("--seconds", values.seconds),
    rounds: wholeNumber("--rounds", values.rounds),
  };
}

function headingOf({ command, pipeline }: RespWork): string {
  return `${command}, P=${pipeline}`;
}

async function timeUs(stage: number, work: RespWork, seconds: number): Promise<number> {
  const { ports, pids, expectRunning } = clusters[stage];
  const samples: CpuSample[] = [];
  const sample = () => void samples.push(sampleCpu(pids));
  // The first moments open the connections and renew the leases.
  const duration = { warmUpSeconds: 0.15, seconds };
  const outcome = await worker
    .measure({ type: "measure", work, ports, duration }, { onBegin: sample, onEnd: sample })
    .finally(expectRunning)
    .catch((cause) => {
      throw new Error(`${given.stages[stage].name} failed under ${headingOf(work)}`, { cause });
    });
  return (1e6 * cpuUse(samples[0], samples[1]).own * outcome.seconds) / outcome.operations;
}

/** Returns the function calls of all nodes for one unpipelined SET through a follower. */
async function countCalls(parts: number): Promise<number> {
  const { servers, ports, close } = await startFlat(parts, true);
  const redis = new Redis(ports[1], "127.0.0.1", {
    protocol: 2,
    enableReadyCheck: false,
    disableClientInfo: true,
  });
  try {
    await Promise.all(servers.map(takeCalls));
    for (let at = 0; at < COUNTED_WRITES; at++) await redis.set(keyText(at % 16), valueText(at));
    const counts = await Promise.all(servers.map(takeCalls));
    return counts.flat().reduce((sum, count) => sum + count, 0) / COUNTED_WRITES;
  } finally {
    redis.disconnect();
    await close();
  }
}

async function takeCalls(server: ServerProcess): Promise<number[]> {
  server.lines.length = 0;
  server.signal("SIGUSR2");
  await waitUntil("a node reports its calls", REPORTED_WITHIN_MS, () =>
    server.lines.length > 0 ? null : "no report",
  );
  return Object.values(JSON.parse(server.lines[0]).counts);
}
