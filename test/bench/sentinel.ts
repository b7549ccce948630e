/**
 * `npm run bench -- sentinel --samples N`: how long five Sentinel clients pause when their node is killed or drained. It needs Go, Java 25 and
 * Maven. All clients use one cluster of three nodes at once. Each adds a number to a set or a queue every 50 ms, and prints `sent NUMBER PORT`
 * when that is acknowledged, `done NUMBER` when it has taken effect, and `failed` for an error.
 */
import { execFileSync } from "node:child_process";
import { mkdirSync, readFileSync } from "node:fs";
import { resolve } from "node:path";
import { parseArgs } from "node:util";
import { freePorts } from "../support/free-ports.ts";
import { ServerProcess } from "../support/server-process.ts";
import { PYTHON } from "../support/tool-cache.ts";
import { CremaProcess } from "./clusters/crema-process.ts";
import { missingToSettle } from "./clusters/settled.ts";
import { waitUntil } from "./wait-until.ts";

const SOURCES = resolve("test/bench/sentinel");
const BUILT = resolve("node_modules/.cache/crema-bench");
const LIMIT_MS = 90_000;
/** A client has recovered after this many further numbers. */
const PROGRESS = 20;

const samples = Number(parseArgs({ options: { samples: { type: "string", default: "3" } } }).values.samples);
if (!Number.isInteger(samples) || samples < 1)
  throw new RangeError("--samples must be a whole number above 0");

class Client {
  readonly process: ServerProcess;
  readonly sent = new Set<string>();
  readonly done = new Set<string>();
  readonly pausesMs = { kill: [] as number[], drain: [] as number[] };
  /** The Redis port of its node. */
  port = 0;
  failures = 0;
  longestPauseMs = 0;
  #doneAtMs = 0;

  constructor(name: string, program: string, argv: readonly string[]) {
    this.process = new ServerProcess(name, [program, ...argv], { onLine: (line) => this.#read(line) });
  }

  untilProgress(): Promise<void> {
    const wanted = this.done.size + PROGRESS;
    return waitUntil(`${this.process.label} makes progress`, LIMIT_MS, () =>
      this.done.size >= wanted ? null : this.process.lines.slice(-10).join("\n"),
    );
  }

  #read(line: string): void {
    const [word, number = "", port] = line.split(" ");
    if (word === "failed") this.failures++;
    if (word === "sent") {
      this.sent.add(number);
      this.port = Number(port);
    }
    if (word !== "done") return;
    this.done.add(number);
    this.longestPauseMs = Math.max(this.longestPauseMs, performance.now() - this.#doneAtMs);
    this.#doneAtMs = performance.now();
  }
}

mkdirSync(BUILT, { recursive: true });
execFileSync("go", ["build", "-buildvcs=false", "-o", `${BUILT}/go-redis`], {
  cwd: `${SOURCES}/go`,
  stdio: "inherit",
});
execFileSync("mvn", ["-q", "dependency:build-classpath", `-Dmdep.outputFile=${BUILT}/lettuce`], {
  cwd: `${SOURCES}/java`,
  stdio: "inherit",
});

const ports = (await freePorts(3)).map(String);
const nodes: CremaProcess[] = [];

/** A replacement has the Sentinel port of its predecessor, as if behind a DNS name, and a new Redis port. */
async function start(at: number): Promise<void> {
  const seed = nodes.find(({ server }) => server.isRunning)?.ready.cluster;
  const flags = { "sentinel-port": ports[at], "dead-grace": "2s", "drain-timeout": "60s" };
  const node = new CremaProcess(`node ${at + 1}`, seed === undefined ? flags : { ...flags, seed });
  nodes[at] = node;
  await node.untilReady();
  if (nodes.length < ports.length) return;
  await waitUntil("the cluster has settled", LIMIT_MS, async () =>
    missingToSettle(await node.status(), nodes.length),
  );
}

for (const at of ports.keys()) await start(at);
const clients = [
  new Client("ioredis with BullMQ", process.execPath, [`${SOURCES}/node-clients.mjs`, "bullmq", ports[0]]),
  new Client("node-redis", process.execPath, [`${SOURCES}/node-clients.mjs`, "node-redis", ports[0]]),
  new Client("redis-py with Celery", PYTHON, [`${SOURCES}/celery_client.py`, ...ports]),
  new Client("go-redis", `${BUILT}/go-redis`, [ports[0]]),
  new Client("Lettuce", "java", [
    "-cp",
    readFileSync(`${BUILT}/lettuce`, "utf8"),
    `${SOURCES}/java/Client.java`,
    ...ports,
  ]),
];
const untilProgress = () => Promise.all(clients.map((client) => client.untilProgress()));

for (const fault of ["drain", "kill"] as const) {
  for (const client of clients) {
    while (client.pausesMs[fault].length < samples) {
      await untilProgress();
      const at = nodes.findIndex(({ respPort }) => respPort === client.port);
      const affected = clients.filter(({ port }) => port === client.port);
      for (const each of affected) each.longestPauseMs = 0;
      const { server } = nodes[at];
      server.signal(fault === "kill" ? "SIGKILL" : "SIGTERM");
      await waitUntil("the node has ended", LIMIT_MS, () => (server.isRunning ? "it runs" : null));
      await untilProgress();
      for (const each of affected) each.pausesMs[fault].push(Math.round(each.longestPauseMs));
      console.log(
        `${fault} of ${server.label}: ${affected.map((each) => `${each.process.label} ${each.pausesMs[fault].at(-1)} ms`).join(", ")}`,
      );
      await start(at);
    }
  }
  for (const client of clients) {
    const pauses = client.pausesMs[fault].sort((left, right) => left - right).join(" ");
    console.log(`${fault}, ${client.process.label}: longest pauses ${pauses} ms, ${client.failures} errors`);
    client.failures = 0;
  }
}

// A queue may still have a backlog, so only numbers below the highest that is done count.
for (const {
  process: { label },
  sent,
  done,
} of clients) {
  const highest = [...done].reduce((most, number) => Math.max(most, Number(number)), 0);
  const skipped = [...sent].filter((number) => Number(number) < highest && !done.has(number));
  console.log(`${label}: ${done.size} done, ${skipped.length} lost or waiting to be delivered again`);
}
process.exit(0);
