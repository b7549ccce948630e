/**
 * `npm run bench -- horizontal`: what more machines give, with fixed and automatic numbers of shards. All nodes share the cores of this
 * machine, so each gets the same small processor quota.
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
  --shards LIST    numbers of shards, or auto; default auto,1,2,8,16
  --command NAME   SET or EVAL; default SET
  --quota SHARE    of a core, for each node; default 0.15
  --seconds S      length of one of three measurements; default 3
  --svg DIRECTORY  horizontal.svg goes there`;
const WARM_UP_SECONDS = 20;
const TIMES = 3;
/** Short, so that automatic splits show within one round of settling. */
const SPLIT_AFTER = "3s";
const SETTLE_SECONDS = 8;
const SETTLE_ROUNDS_MAX = 5;

interface Row {
  readonly nodes: number;
  readonly shards: Shards;
  readonly shardCount: number;
  readonly perSecond: number;
  /** Processor time of the busiest node, in relation to the mean of all. */
  readonly imbalance: number;
}

const given = understood(() => readArguments(process.argv.slice(2)), USAGE);
exitInOrder();
expectBuilt();
console.log(
  `${describeMachine(tmpdir())}\n\n| nodes | shards | ${given.command}/s | busiest / mean |\n|---|---|---:|---:|`,
);
const rows: Row[] = [];
for (const nodes of given.nodes)
  for (const shards of given.shards) {
    const row = await measureRow(nodes, shards);
    rows.push(row);
    const name = shards === "auto" ? `auto (${row.shardCount})` : shards;
    const rate = Math.round(row.perSecond).toLocaleString("en");
    console.log(`| ${nodes} | ${name} | ${rate} | ${row.imbalance.toFixed(2)} |`);
  }
if (given.svg !== undefined) writePlot(given.svg);

function readArguments(args: string[]) {
  const { values } = parseArgs({
    args,
    options: {
      nodes: { type: "string", default: "3,6,9" },
      shards: { type: "string", default: "auto,1,2,8,16" },
      command: { type: "string", default: "SET" },
      quota: { type: "string", default: "0.15" },
      seconds: { type: "string", default: "3" },
      svg: { type: "string" },
    },
  });
  const { command } = values;
  if (command !== "SET" && command !== "EVAL") throw new RangeError("--command must be SET or EVAL");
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

async function measureRow(nodes: number, shards: Shards): Promise<Row> {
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
      return { nodes, shards, ...(await measureCluster(cluster, worker, shards)) };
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
): Promise<Omit<Row, "nodes" | "shards">> {
  const work: RespWork = {
    type: "resp",
    command: given.command,
    connections: 384,
    pipeline: 16,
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
  if (shards === "auto") {
    await load(SETTLE_SECONDS);
    await untilSettled(cluster, load);
  }
  // V8 would need minutes to compile the code within the quota.
  await load(WARM_UP_SECONDS);
  const measured: { perSecond: number; imbalance: number }[] = [];
  while (measured.length < TIMES) {
    const { perSecond, serverCores } = await limited(() => load(given.seconds));
    const mean = serverCores.reduce((sum, cores) => sum + cores, 0) / serverCores.length;
    measured.push({ perSecond, imbalance: Math.max(...serverCores) / mean });
  }
  const median = measured.sort((left, right) => left.perSecond - right.perSecond)[TIMES >> 1];
  return { shardCount: (await cluster.status()).shardCount, ...(median as (typeof measured)[number]) };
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
    await load(SETTLE_SECONDS);
    await waitUntil("the shards are spread", 60_000, async () =>
      missingToSettle(await cluster.status(), cluster.nodes.length),
    );
  }
  throw new Error("the cluster keeps splitting");
}

function writePlot(directory: string): void {
  const lines = given.shards.map((shards) => ({
    name: shards === "auto" ? "auto" : `${shards} ${shards === 1 ? "shard" : "shards"}`,
    points: rows
      .filter((row) => row.shards === shards)
      .map((row) => ({ size: row.nodes, value: row.perSecond })),
  }));
  const panel = { label: `${given.command} per second`, scale: "linear", lines } as const;
  mkdirSync(directory, { recursive: true });
  writeFileSync(
    join(directory, "horizontal.svg"),
    plotSvg({
      title: `Throughput with ${given.quota} cores for each node`,
      label: "nodes",
      sizeText: String,
      panels: [panel],
    }),
  );
}
