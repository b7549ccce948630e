/**
 * `npm run bench -- pause`: the cost of a burst of requests on warm nodes, before and after they have been idle. V8 can discard the compiled
 * code of an idle process, and the first burst after the pause would then pay for compiling it again. Processor time is that of all nodes.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { startCrema } from "./clusters/crema.ts";
import { exitInOrder, expectBuilt, secondsOf, understood, wholeNumber } from "./command-line.ts";
import { DEFAULT_DATA, type Outcome, type RespWork } from "./job.ts";
import { RespLoad } from "./load/resp-load.ts";
import { sampleCpu } from "./machine.ts";
import { table } from "./table.ts";
import { Tally } from "./tally.ts";

const WARM_UP_BURSTS = 10;
const WORK: RespWork = {
  type: "resp",
  command: "read-mostly",
  connections: 24,
  pipeline: 4,
  waitForReplica: "no",
  readOnly: false,
  perSecond: null,
  data: DEFAULT_DATA,
};

interface Burst extends Outcome {
  /** The processor time of one operation. */
  readonly processorUs: number;
}

expectBuilt();
exitInOrder();
const { nodes, seconds } = understood(() => {
  const { values } = parseArgs({
    options: { nodes: { type: "string", default: "3" }, seconds: { type: "string", default: "120" } },
  });
  return { nodes: wholeNumber("--nodes", values.nodes), seconds: secondsOf("--seconds", values.seconds) };
}, "npm run bench -- pause [--nodes N] [--seconds N]");

const cluster = await startCrema({
  nodes,
  shards: "auto",
  dataDirectory: null,
  profileDirectory: null,
  flags: { preset: "cache" },
});
try {
  for (let left = WARM_UP_BURSTS; left > 0; left--) await burst();
  const before = await burst();
  await sleep(1_000 * seconds);
  const bursts: Record<string, Burst> = {
    "before the pause": before,
    [`first after ${seconds} s`]: await burst(),
    [`second after ${seconds} s`]: await burst(),
  };
  const rows = Object.entries(bursts).map(([name, each]) => [
    name,
    (each.operations / each.seconds).toFixed(0),
    each.p99Ms.toFixed(1),
    each.processorUs.toFixed(1),
    (before.processorUs / each.processorUs).toFixed(2),
  ]);
  console.log(table(["burst", "per second", "p99 ms", "processor µs", "speed by processor time"], rows));
} finally {
  await cluster.close();
}

/** Sends each operation of the workload once, over new connections. */
async function burst(): Promise<Burst> {
  const tally = new Tally();
  const load = new RespLoad(WORK, cluster.ports, tally, true);
  const beforeS = processorSeconds();
  tally.begin();
  await load.finished.finally(() => load.destroy());
  tally.end();
  const outcome = tally.outcome();
  return { ...outcome, processorUs: (1e6 * (processorSeconds() - beforeS)) / outcome.operations };
}

function processorSeconds(): number {
  return [...sampleCpu(cluster.pids).ofProcess.values()].reduce((sum, each) => sum + each, 0);
}
