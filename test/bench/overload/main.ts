/**
 * `npm run bench -- overload`: three nodes get 1, 3 and 10 times the load that they sustain, from clients that retry. Each node runs under
 * the memory limit that the manual asks for, which the kernel enforces. The exit code is 1 if a row misses a floor.
 * @see docs/reference/benchmarks.md
 */
import { fork } from "node:child_process";
import { on, once } from "node:events";
import { appendFileSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { unitEnvironment } from "../../drill/machine.ts";
import { MemoryGroups } from "../../drill/memory-groups.ts";
import { startCrema } from "../clusters/crema.ts";
import { exitInOrder, expectBuilt, secondsOf, understood, wholeNumber } from "../command-line.ts";
import { CountingClient } from "../load/counting-client.ts";
import { request } from "../load/resp-batches.ts";
import { plotSvg } from "../plots/plot.ts";
import { TemporaryDirectory } from "../temporary-directory.ts";
import { Bystander } from "./bystander.ts";
import type { Order } from "./generator.ts";
import { faultsOf, plotOf, type Row, tableOf } from "./report.ts";
import { type Interface, WORKLOADS } from "./workloads.ts";

const USAGE = `npm run bench -- overload [options]
  --only PATTERN   rows by a regular expression for "workload, interface", such as "redis" or "eviction, http"
  --shards LIST    default 1,16
  --seconds S      duration of ten times the load; default 8. The lower loads get less.
  --warm-up S      of a new cluster; default 20
  --svg DIRECTORY  writes overload.svg there
  --log FILE       appends the logs of the nodes to this file`;
const NODES = 3;
const MAX_MEMORY_MIB = 256;
const CONTAINER_MIB = 1.5 * MAX_MEMORY_MIB + 512;
/** The warm-up of a row on nodes that have served other rows. */
const LATER_WARM_UP_SECONDS = 2;
const RECOVERY_LIMIT_MS = 30_000;
const SETUP_TIMEOUT_MS = 60_000;
const SETUP_PIPELINE = 64;

const given = understood(() => {
  const { values } = parseArgs({
    options: {
      only: { type: "string", default: "" },
      shards: { type: "string", default: "1,16" },
      seconds: { type: "string", default: "8" },
      svg: { type: "string" },
      log: { type: "string" },
      "warm-up": { type: "string", default: "20" },
    },
  });
  const pattern = new RegExp(values.only, "i");
  const chosen = Object.entries(WORKLOADS).flatMap(([workload, declared]) =>
    (["redis", "http", "client"] as const)
      .filter((via) => via in declared && pattern.test(`${workload}, ${via}`))
      .map((via) => ({ workload, via })),
  );
  if (chosen.length === 0) throw new RangeError(`--only ${values.only}: no row has this name`);
  const shards = values.shards.split(",").map((text) => wholeNumber("--shards", text));
  return {
    ...values,
    chosen,
    shards,
    seconds: secondsOf("--seconds", values.seconds),
    warmUpSeconds: secondsOf("--warm-up", values["warm-up"]),
  };
}, USAGE);

/** A cluster whose nodes have enforced memory limits. It serves one row after the other. */
class LimitedCluster {
  static #started = 0;
  #deaths = 0;
  #filledFor: string | null = null;
  #cluster;
  #groups;
  #directory: TemporaryDirectory | null = null;

  static async start(memory: MemoryGroups, shards: number, isOnDisk: boolean): Promise<LimitedCluster> {
    const limited = new LimitedCluster();
    if (isOnDisk) limited.#directory = new TemporaryDirectory();
    limited.#groups = Array.from({ length: NODES }, () =>
      memory.create(`node-${++LimitedCluster.#started}`, CONTAINER_MIB * 2 ** 20),
    );
    limited.#cluster = await startCrema({
      nodes: NODES,
      shards,
      flags: { preset: isOnDisk ? "store" : "cache", "max-memory": `${MAX_MEMORY_MIB}mb` },
      controlGroups: limited.#groups.map(({ folder }) => folder),
      onLine(line) {
        if (line.includes('"member-died"')) limited.#deaths++;
        if (given.log !== undefined) appendFileSync(given.log, `${line}\n`);
      },
      dataDirectory: limited.#directory?.path ?? null,
      profileDirectory: null,
    });
    return limited;
  }

  get isOnDisk(): boolean {
    return this.#directory !== null;
  }

  get isWhole(): boolean {
    return this.#cluster.nodes.every(({ server }) => server.isRunning);
  }

  async measure(workload: string, via: Interface, shards: number): Promise<Row> {
    const { ports, httpPorts, clusterPorts } = this.#cluster;
    const warmUpSeconds = this.#filledFor === null ? given.warmUpSeconds : LATER_WARM_UP_SECONDS;
    await this.#fill(workload);
    const { seconds } = given;
    const order: Order = {
      workload,
      via,
      nodes: { ports, httpPorts, clusterPorts },
      warmUpSeconds,
      calibrationSeconds: seconds / 4,
      phases: [
        { factor: 1, seconds: seconds / 3 },
        { factor: 3, seconds: seconds / 2 },
        { factor: 10, seconds },
      ],
    };
    const [terms, deaths] = [await this.#terms(), this.#deaths];
    this.#takePeakMib();
    const bystander = new Bystander(ports);
    try {
      const { results, highestFromMs } = await generate(order);
      const endedMs = performance.now();
      const recoverySeconds = await bystander.untilNormal(endedMs, RECOVERY_LIMIT_MS);
      const { firstError, ...outcome } = await bystander.outcome(highestFromMs, endedMs);
      if (firstError !== null) console.error(`  the other client got: ${firstError}`);
      const killed = this.#reportEnded();
      return {
        ...{ workload, via, shards, results, ...outcome, recoverySeconds, killed },
        peakMib: killed > 0 ? CONTAINER_MIB : this.#takePeakMib(),
        declaredDead: this.#deaths - deaths,
        newTerms: killed > 0 ? 0 : (await this.#terms()) - terms,
      };
    } finally {
      bystander.close();
    }
  }

  async close(): Promise<void> {
    await Promise.all(this.#cluster.nodes.map(({ server }) => server.kill()));
    for (const group of this.#groups) group.remove();
    this.#directory?.remove();
  }

  async #fill(workload: string): Promise<void> {
    if (this.#filledFor === workload) return;
    this.#filledFor = workload;
    const connection = new CountingClient(this.#cluster.ports[0], SETUP_TIMEOUT_MS);
    try {
      await connection.send({ parts: [request("FLUSHALL")], replies: 1 });
      const sent: Promise<void>[] = [];
      for (const command of WORKLOADS[workload].data?.() ?? [])
        if (sent.push(connection.send(command)) === SETUP_PIPELINE) await Promise.all(sent.splice(0));
      await Promise.all(sent);
    } finally {
      connection.close();
    }
  }

  /** Prints why nodes have ended, and returns their number. */
  #reportEnded(): number {
    const servers = this.#cluster.nodes.map(({ server }) => server);
    for (const [at, { isRunning, label, lines }] of servers.entries())
      if (!isRunning)
        console.error(
          `  ${label} ${this.#groups[at].hasKilled() ? "was killed for memory" : `ended: ${lines.at(-1)}`}`,
        );
    return servers.filter(({ isRunning }) => !isRunning).length;
  }

  async #terms(): Promise<number> {
    return (await this.#cluster.status()).shards.reduce((sum, { term }) => sum + term, 0);
  }

  /** Returns the highest resident memory of any node since the last call. */
  #takePeakMib(): number {
    const peaks = this.#cluster.pids.map((pid) => {
      const kibibytes = /VmHWM:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, "utf8"))[1];
      writeFileSync(`/proc/${pid}/clear_refs`, "5");
      return Math.round(Number(kibibytes) / 1_024);
    });
    return Math.max(...peaks);
  }
}

/** Runs the generator. Resolves when it has gone, with its results and the time at which its last phase began. */
async function generate(order: Order) {
  const child = fork(new URL("./generator.ts", import.meta.url), [JSON.stringify(order)]);
  const exited = once(child, "exit");
  void exited.then(([code]) => child.emit("message", { failure: `the load ended with ${code}` }));
  let highestFromMs = 0;
  for await (const [{ results, failure }] of on(child, "message")) {
    if (failure !== undefined) throw new Error(failure);
    if (results === undefined) highestFromMs = performance.now();
    else {
      child.kill("SIGKILL");
      await exited;
      return { results, highestFromMs };
    }
  }
}

expectBuilt();
exitInOrder();
Object.assign(process.env, unitEnvironment());
const memory = new MemoryGroups();
const rows: Row[] = [];
try {
  for (const shards of given.shards) {
    let cluster: LimitedCluster | null = null;
    try {
      for (const { workload, via } of given.chosen) {
        const { isOnDisk = false } = WORKLOADS[workload];
        if (cluster?.isWhole !== true || cluster.isOnDisk !== isOnDisk) {
          await cluster?.close();
          cluster = await LimitedCluster.start(memory, shards, isOnDisk);
        }
        const row = await cluster.measure(workload, via, shards);
        rows.push(row);
        console.error(
          `${tableOf([row]).split("\n").at(-1).replace(/ +/g, " ")} ${JSON.stringify(row.results.at(-1).errors)}`,
        );
      }
    } finally {
      await cluster?.close();
    }
  }
} finally {
  memory.close();
}
console.log(tableOf(rows));
for (const row of rows)
  for (const fault of faultsOf(row)) {
    console.log(`FAILED ${row.workload}, ${row.via}, ${row.shards} shards: ${fault}`);
    process.exitCode = 1;
  }
if (given.svg !== undefined) {
  mkdirSync(given.svg, { recursive: true });
  writeFileSync(join(given.svg, "overload.svg"), plotSvg(plotOf(rows)));
}
