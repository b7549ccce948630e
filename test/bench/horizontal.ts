/**
 * `npm run bench -- horizontal`: what more machines give to single and to pipelined commands. All nodes share the cores of this
 * machine, so each gets the same small processor quota. The busiest node's processor time per request bounds the rate on any machines.
 */
import { mkdirSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { type CremaCluster, startCrema } from "./clusters/crema.ts";
import { missingToSettle } from "./clusters/settled.ts";
import {
  exitInOrder,
  expectBuilt,
  type Shards,
  secondsOf,
  shardsOf,
  understood,
  wholeNumber,
} from "./command-line.ts";
import { DEFAULT_DATA, type RespWork } from "./job.ts";
import { describeMachine } from "./machine.ts";
import { measure } from "./measuring.ts";
import { plotSvg } from "./plots/plot.ts";
import { limitProcessors } from "./processor-quota.ts";
import { findPrograms } from "./programs.ts";
import { prefillWork } from "./stage.ts";
import { waitUntil } from "./wait-until.ts";
import { WorkerProcess } from "./worker-process.ts";

const USAGE = `npm run bench -- horizontal [options]
  --nodes LIST     sizes of the fleet; default 3,6,9
  --shards LIST    numbers of shards, or auto; default auto
  --command NAME   SET, GET or EVAL; default SET
  --quota SHARE    of a core, for each node; default 0.1
  --seconds S      length of one of three measurements; default 3
  --svg DIRECTORY  horizontal.svg goes there`;
const PIPELINES = [1, 16] as const;
const WARM_UP_SECONDS = 10;
const TIMES = 3;
/** Short, so that automatic splits show within one round of settling. */
const SPLIT_AFTER = "3s";
const SETTLE_SECONDS = 6;
const SETTLE_ROUNDS_MAX = 5;

interface Figures {
  readonly perSecond: number;
  /** The processor time of the busiest node, and of all nodes, for each request of the cluster. */
  readonly busiestMicros: number;
  readonly totalMicros: number;
}

interface Row extends Figures {
  readonly nodes: number;
  readonly shards: Shards;
  readonly pipeline: number;
  readonly shardCount: number;
}

const given = understood(() => readArguments(process.argv.slice(2)), USAGE);
exitInOrder();
expectBuilt();
console.log(`${describeMachine(tmpdir())}\n`);
console.log(`| nodes | shards | pipeline | ${given.command}/s | gain | busiest node, µs | all nodes, µs |`);
console.log("|---|---|---|---:|---:|---:|---:|");
const rows: Row[] = [];
for (const nodes of given.nodes) for (const shards of given.shards) await measureFleet(nodes, shards);
if (given.svg !== undefined) writePlot(given.svg);

function readArguments(args: string[]) {
  const { values } = parseArgs({
    args,
    options: {
      nodes: { type: "string", default: "3,6,9" },
      shards: { type: "string", default: "auto" },
      command: { type: "string", default: "SET" },
      quota: { type: "string", default: "0.1" },
      seconds: { type: "string", default: "3" },
      svg: { type: "string" },
    },
  });
  const { command } = values;
  if (!["SET", "GET", "EVAL"].includes(command)) throw new RangeError("--command must be SET, GET or EVAL");
  const quota = Number(values.quota);
  if (!(quota > 0 && quota <= 1)) throw new RangeError("--quota must be above 0 and at most 1");
  return {
    quota,
    nodes: values.nodes.split(",").map((text) => wholeNumber("--nodes", text)),
    shards: values.shards.split(",").map(shardsOf),
    command: command as RespWork["command"],
    seconds: secondsOf("--seconds", values.seconds),
    svg: values.svg,
  };
}

/** Prints a row. Its gain is relative to the first row with the same pipeline. */
function addRow(row: Row): void {
  rows.push(row);
  const first = rows.find(({ pipeline }) => pipeline === row.pipeline) ?? row;
  const figures = [row.perSecond / first.perSecond, row.busiestMicros, row.totalMicros];
  const cells = [
    row.nodes,
    row.shards === "auto" ? `auto (${row.shardCount})` : row.shards,
    row.pipeline,
    Math.round(row.perSecond).toLocaleString("en"),
    ...figures.map((figure) => figure.toFixed(2)),
  ];
  console.log(`| ${cells.join(" | ")} |`);
}

async function measureFleet(nodes: number, shards: Shards): Promise<void> {
  const worker = await WorkerProcess.start("the load", "./load/load-main.ts");
  try {
    const flags = { shards: String(shards), "split-after": SPLIT_AFTER };
    const cluster = await startCrema({
      nodes,
      shards: 1,
      flags,
      dataDirectory: null,
      profileDirectory: null,
    });
    try {
      for (const pipeline of PIPELINES) {
        const figures = await measureCluster(cluster, worker, shards, pipeline);
        addRow({ nodes, shards, pipeline, shardCount: (await cluster.status()).shardCount, ...figures });
      }
    } finally {
      await cluster.close();
    }
  } finally {
    worker.close();
  }
}

async function measureCluster(
  cluster: CremaCluster,
  worker: WorkerProcess,
  shards: Shards,
  pipeline: number,
): Promise<Figures> {
  const work: RespWork = {
    type: "resp",
    command: given.command,
    connections: 384,
    pipeline,
    waitForReplica: "no",
    readOnly: false,
    perSecond: null,
    data: DEFAULT_DATA,
  };
  const load = (seconds: number) =>
    measure(
      { cluster: "crema", work, oneDoor: false },
      { cluster, worker, close: cluster.close },
      {
        duration: { warmUpSeconds: 1, seconds },
        pids: [...cluster.pids, worker.pid],
        programs: findPrograms(),
        expectRunning: cluster.expectRunning,
      },
    );
  await worker.prefill(prefillWork(work), cluster.ports);
  const limited = async <Result>(work: () => Promise<Result>): Promise<Result> => {
    const release = limitProcessors(cluster.pids, given.quota);
    return work().finally(release);
  };
  // V8 would need minutes to compile the code within the quota.
  await load(WARM_UP_SECONDS);
  if (shards === "auto") await untilSettled(cluster, load);
  const measured: Figures[] = [];
  while (measured.length < TIMES) {
    const { perSecond, serverCores } = await limited(() => load(given.seconds));
    const micros = serverCores.map((cores) => (1e6 * cores) / perSecond);
    const totalMicros = micros.reduce((sum, each) => sum + each, 0);
    measured.push({ perSecond, busiestMicros: Math.max(...micros), totalMicros });
  }
  return measured.sort((left, right) => left.perSecond - right.perSecond)[TIMES >> 1] as Figures;
}

/** Saturates the cluster until a whole round has passed without a split. */
async function untilSettled(
  cluster: CremaCluster,
  load: (seconds: number) => Promise<unknown>,
): Promise<void> {
  for (let round = 0; round < SETTLE_ROUNDS_MAX; round++) {
    const { shardCount } = await cluster.status();
    const release = limitProcessors(cluster.pids, given.quota);
    let [isLoading, hasSplit] = [true, false];
    const loaded = load(SETTLE_SECONDS).finally(() => {
      isLoading = false;
    });
    // Within the quota, new leaders would take longer to compile their code than a request may wait.
    const watched = waitUntil("the round ends", 60_000, async () => {
      const status = await cluster.status();
      hasSplit = status.split !== undefined || status.shardCount !== shardCount;
      return hasSplit || !isLoading ? null : "it is running";
    }).finally(release);
    await Promise.all([loaded, watched]);
    if (!hasSplit) return;
    await waitUntil("the shards are spread", 60_000, async () => {
      const status = await cluster.status();
      const holders = new Set(status.shards.flatMap(({ voters }) => voters)).size;
      const spread = Math.min(cluster.nodes.length, status.replicationFactor * status.shardCount);
      if (status.split !== undefined || holders < spread) return `${holders} nodes hold a shard`;
      return missingToSettle(status, cluster.nodes.length);
    });
    await load(WARM_UP_SECONDS);
  }
  throw new Error("the cluster keeps splitting");
}

function writePlot(directory: string): void {
  const panels = PIPELINES.map((pipeline) => ({
    label: `${given.command} per second, ${pipeline === 1 ? "single commands" : `pipelines of ${pipeline}`}`,
    scale: "linear" as const,
    lines: given.shards.map((shards) => ({
      name: shards === "auto" ? "auto" : `${shards} ${shards === 1 ? "shard" : "shards"}`,
      points: rows
        .filter((row) => row.shards === shards && row.pipeline === pipeline)
        .map((row) => ({ size: row.nodes, value: row.perSecond })),
    })),
  }));
  mkdirSync(directory, { recursive: true });
  writeFileSync(
    join(directory, "horizontal.svg"),
    plotSvg({
      title: `Throughput with ${given.quota} cores for each node`,
      label: "nodes",
      sizeText: String,
      panels,
    }),
  );
}
