/**
 * `npm run bench -- transit`: many clients write and read values of 1 to 512 MiB, quickly and slowly, by Redis, HTTP and `CremaClient`,
 * while small requests go on. It fails if a node outgrows the container that the manual asks for, or if a small request fails. Linux only.
 */
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { Worker } from "node:worker_threads";
import { unitEnvironment } from "../../drill/machine.ts";
import { RespClient } from "../../integration/resp-client.ts";
import { Authority } from "../../support/certificates.ts";
import { startCrema } from "../clusters/crema.ts";
import { exitInOrder, expectBuilt, secondsOf, understood, wholeNumber } from "../command-line.ts";
import { sampleCpu } from "../machine.ts";

const USAGE = `npm run bench -- transit [options]
  --nodes N      default 1
  --shards N     a number, or auto; default 16
  --clients N    default 200
  --seconds S    default 40
  --only LIST    of redis, http and client; default all
  --plain        without TLS, which is faster; a CremaClient then cannot log in
  --cgroup DIR   start the first node in this control group, to which you have given a memory limit`;
const MAX_MEMORY_MIB = 256;
const CONTAINER_MIB = 1.5 * MAX_MEMORY_MIB + 512;
/** These metrics are printed for the moment at which the first node was seen with the most memory. */
const PARTS = [
  "crema_process_resident_memory_bytes",
  "crema_nodejs_heap_size_total_bytes",
  "crema_nodejs_external_memory_bytes",
  "crema_cache_accounted_bytes",
  "crema_raft_log_bytes",
  "crema_transit_bytes",
];

expectBuilt();
exitInOrder();
// The size of the container holds with the allocator settings of the unit.
Object.assign(process.env, unitEnvironment());
const given = understood(() => {
  const text = (standard: string) => ({ type: "string", default: standard }) as const;
  const { values } = parseArgs({
    options: {
      nodes: text("1"),
      shards: text("16"),
      clients: text("200"),
      seconds: text("40"),
      only: text("redis,http,client"),
      plain: { type: "boolean", default: false },
      cgroup: { type: "string" },
    },
  });
  return {
    nodes: wholeNumber("--nodes", values.nodes),
    shards: values.shards === "auto" ? ("auto" as const) : wholeNumber("--shards", values.shards),
    clients: wholeNumber("--clients", values.clients),
    seconds: secondsOf("--seconds", values.seconds),
    interfaces: values.only.split(","),
    isPlain: values.plain,
    controlGroups: values.cgroup === undefined ? [] : [values.cgroup],
  };
}, USAGE);

const folder = mkdtempSync(join(tmpdir(), "crema-transit-"));
process.on("exit", () => rmSync(folder, { recursive: true }));
const authority = given.isPlain ? undefined : new Authority(folder, "authority");
const server = authority?.sign("server", "IP:127.0.0.1");
const serverCa = authority && readFileSync(authority.cert, "utf8");
const flags = {
  "max-memory": `${MAX_MEMORY_MIB}mb`,
  eviction: "lru",
  ...(server && { "server-cert": server.cert, "server-key": server.key }),
};
const cluster = await startCrema({ ...given, flags, serverCa, dataDirectory: null, profileDirectory: null });
const small = await RespClient.open(cluster.ports[0]);
try {
  await small.ask("ACL", "SETUSER", "app", "on", ">transit", "~*", "+@all");
  const { ready } = cluster.nodes[0];
  const clients = Math.ceil(given.clients / given.interfaces.length / 2);
  const groups = given.interfaces.flatMap((name) => [
    { name, clients, label: "quick" },
    { name, clients, label: "slow", isSlow: true },
    // Copying a long value blocks a thread for seconds, in which its other clients would lose their connections.
    ...(name === "client" ? [{ name, clients: 1, label: "long values", putsLong: true }] : []),
  ]);
  const workers = groups.map((group, number) => {
    const workerData = {
      ...group,
      ready,
      caFile: authority?.cert,
      number,
      seconds: given.seconds,
    };
    return new Worker(new URL("./clients.js", import.meta.url), { workerData });
  });
  await Promise.all(workers.map((worker) => once(worker, "message")));
  for (const worker of workers) worker.postMessage("begin");
  const reports = Promise.all(workers.map((worker) => once(worker, "message")));
  const latencies: number[] = [];
  const failures: string[] = [];
  let fullest = await cluster.nodes[0].metrics();
  for (const endMs = performance.now() + 1_000 * given.seconds; performance.now() < endMs; await sleep(20)) {
    const beganMs = performance.now();
    const key = `small:${latencies.length % 100}`;
    for (const command of [
      ["SET", key, "value"],
      ["GET", key],
    ])
      await small.ask(...command).catch((error) => failures.push(String(error)));
    latencies.push(performance.now() - beganMs);
    cluster.expectRunning();
    if (latencies.length % 4 !== 0) continue;
    const metric = await cluster.nodes[0].metrics();
    if (metric("crema_process_resident_memory_bytes") > fullest("crema_process_resident_memory_bytes"))
      fullest = metric;
  }
  for (const [at, [outcomes]] of (await reports).entries())
    console.log(`${groups[at].name}, ${groups[at].label}: ${JSON.stringify(outcomes)}`);
  await Promise.all(workers.map((worker) => worker.terminate()));
  latencies.sort((left, right) => left - right);
  const [median, longest] = [latencies[latencies.length >> 1], latencies.at(-1)].map(Math.round);
  console.log(
    `small requests: ${latencies.length} pairs, median ${median} ms, longest ${longest} ms, ${failures.length} failed ${failures[0] ?? ""}`,
  );
  for (const name of PARTS) console.log(`${name}: ${Math.round(fullest(name) / 2 ** 20)} MiB`);
  const seconds = [...sampleCpu(cluster.pids).ofProcess.values()];
  console.log(`processor time: ${seconds.map((each) => each.toFixed(1)).join(", ")} s`);
  const peaks = cluster.pids.map(peakMib);
  console.log(`peak memory: ${peaks.join(", ")} MiB of ${CONTAINER_MIB}`);
  if (failures.length > 0 || Math.max(...peaks) > CONTAINER_MIB) process.exitCode = 1;
} finally {
  small.close();
  await cluster.close();
}

function peakMib(pid: number): number {
  return Math.round(Number(/VmHWM:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, "utf8"))[1]) / 1_024);
}
