/**
 * The latency of writes through two healthy members of three, while the third is paused for 0.7 s every 2 s. Crema and etcd both sync
 * every write. Writes are sent at a fixed rate, each on a connection of its own, so a late reply delays no later write.
 */
import { setTimeout as sleep } from "node:timers/promises";
import type { Cluster } from "./clusters/cluster.ts";
import { startCrema } from "./clusters/crema.ts";
import { startEtcd } from "./clusters/etcd.ts";
import type { Shards } from "./command-line.ts";
import { Histogram } from "./histogram.ts";
import { keyText, valueText } from "./job.ts";
import { askOnce } from "./load/ask-once.ts";
import { callEtcd } from "./load/etcd-call.ts";
import { grpcMessage, PUT_PATH, putRequest } from "./load/etcd-messages.ts";
import { findPrograms } from "./programs.ts";
import { TemporaryDirectory } from "./temporary-directory.ts";

const PAUSE_MS = 700;
const PAUSE_EVERY_MS = 2_000;
const WRITE_EVERY_MS = 20;
const WARM_UP_MS = 20_000;
const MEASURED_MS = 20_000;
const TIMEOUT_MS = 10_000;
const LATE_MS = 250;

type Write = (port: number, key: string) => Promise<void>;

/** One line for each system and choice of the slow member. */
export async function* besideSlowMember(shards: Shards): AsyncGenerator<string> {
  const directory = new TemporaryDirectory();
  const crema = await startCrema({
    nodes: 3,
    shards,
    dataDirectory: directory.path,
    profileDirectory: null,
  });
  try {
    yield await measure("Crema, no slow member", crema, writeToCrema, null);
    const leader = (await crema.status()).shards[0]?.leader;
    const slow = crema.nodes.findIndex(({ ready }) => ready.nodeId === leader);
    if (slow < 0) throw new Error("the first shard has no leader");
    yield await measure("Crema, a slow leader", crema, writeToCrema, slow);
  } finally {
    await crema.close();
  }
  const { path } = findPrograms().etcd;
  if (path === null) {
    yield "etcd is not installed";
    return;
  }
  const etcd = await startEtcd(path, new TemporaryDirectory().path);
  try {
    yield await measure("etcd, no slow member", etcd, writeToEtcd, null);
    yield await measure("etcd, a slow follower", etcd, writeToEtcd, ((await leaderOfEtcd(etcd)) + 1) % 3);
    yield await measure("etcd, a slow leader", etcd, writeToEtcd, await leaderOfEtcd(etcd));
  } finally {
    await etcd.close();
  }
}

async function measure(name: string, cluster: Cluster, write: Write, slow: number | null): Promise<string> {
  const ports = cluster.ports.filter((_, at) => at !== (slow ?? 0));
  const stop = new AbortController();
  const pid = slow === null ? undefined : cluster.pids[slow];
  const pausing = pid === undefined ? null : pauseRepeatedly(pid, stop.signal);
  try {
    await latencies(ports, write, WARM_UP_MS);
    const times = await latencies(ports, write, MEASURED_MS);
    const histogram = new Histogram();
    for (const time of times) histogram.record(time);
    const figures = [0.5, 0.9, 0.99, 1].map((at) => `p${at * 100} ${histogram.quantileMs(at).toFixed(1)} ms`);
    const late = (100 * times.filter((time) => time > LATE_MS).length) / times.length;
    return `${name}: ${figures.join(", ")}; ${late.toFixed(1)} % of ${times.length} writes over ${LATE_MS} ms`;
  } finally {
    stop.abort();
    await pausing;
  }
}

async function pauseRepeatedly(pid: number, signal: AbortSignal): Promise<void> {
  while (!signal.aborted) {
    process.kill(pid, "SIGSTOP");
    await sleep(PAUSE_MS);
    process.kill(pid, "SIGCONT");
    await sleep(PAUSE_EVERY_MS - PAUSE_MS);
  }
}

/** A write that fails counts with the whole timeout. */
async function latencies(
  ports: readonly number[],
  write: Write,
  durationMs: number,
): Promise<readonly number[]> {
  const writes: Promise<number>[] = [];
  const beganMs = performance.now();
  for (let at = 0; at * WRITE_EVERY_MS < durationMs; at++) {
    await sleep(Math.max(0, beganMs + at * WRITE_EVERY_MS - performance.now()));
    const sentMs = performance.now();
    const failed = (error: Error): number => {
      console.error(`  a write failed: ${error.message}`);
      return TIMEOUT_MS;
    };
    writes.push(
      write(ports[at % ports.length] as number, keyText(at)).then(() => performance.now() - sentMs, failed),
    );
  }
  return Promise.all(writes);
}

async function writeToCrema(port: number, key: string): Promise<void> {
  const reply = await askOnce(port, TIMEOUT_MS, "SET", key, valueText(0));
  if (!reply.startsWith("+OK")) throw new Error(reply);
}

function writeToEtcd(port: number, key: string): Promise<void> {
  return callEtcd(port, PUT_PATH, grpcMessage(putRequest(key, valueText(0))), TIMEOUT_MS);
}

async function leaderOfEtcd({ ports }: Cluster): Promise<number> {
  for (const [at, port] of ports.entries()) {
    const metrics = await (await fetch(`http://127.0.0.1:${port}/metrics`)).text();
    if (/^etcd_server_is_leader 1$/m.test(metrics)) return at;
  }
  throw new Error("etcd has no leader");
}
