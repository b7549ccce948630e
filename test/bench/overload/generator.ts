/**
 * The load of one row of `bench overload`, in a process of its own. It measures the sustainable rate, and then offers multiples of it
 * without a pause between them. Requests arrive by the clock, whether or not earlier ones have ended. The parent kills this process, so all
 * clients leave at once.
 */
import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { Worker } from "node:worker_threads";
import { MixCounter } from "./mix.ts";
import { type Ports, SENDERS } from "./senders.ts";
import { type Interface, WORKLOADS } from "./workloads.ts";

const ATTEMPTS_MAX = 3;
const RETRY_PAUSE_MS = 100;
const TICK_MS = 5;

export interface Order {
  readonly workload: string;
  readonly via: Interface;
  readonly nodes: Ports;
  readonly warmUpSeconds: number;
  readonly calibrationSeconds: number;
  readonly phases: readonly { readonly factor: number; readonly seconds: number }[];
}

export interface PhaseResult {
  readonly factor: number;
  /** The successful requests per second. */
  readonly rate: number;
  /** The number of failed attempts, by their error. */
  readonly errors: Readonly<Record<string, number>>;
}

const order: Order = JSON.parse(process.argv[2]);
const workload = WORKLOADS[order.workload];
let requests = 0;
const successes = new MixCounter(workload.period ?? 1);
/** The deliveries and restarts of the receivers. */
const counts = new Float64Array(new SharedArrayBuffer(16));
let errors: Record<string, number> = {};
process.on("disconnect", () => process.exit());
const sender = await SENDERS[order.via](workload, order.nodes);
if (workload.receivers !== undefined) {
  const workerData = { via: order.via, nodes: order.nodes, receivers: workload.receivers, counts };
  await once(new Worker(new URL("./receivers.ts", import.meta.url), { workerData }), "message");
}
/** The callers without a request. The lowest numbers are taken first, so a light load has few connections. */
const idle = Array.from({ length: sender.callersMax }, (_, at) => sender.callersMax - 1 - at);

/** Sends one request through an idle caller, and retries it after a random pause. */
async function call(): Promise<void> {
  const [caller, number] = [idle.pop(), requests++];
  for (let attempt = 1; attempt <= ATTEMPTS_MAX; attempt++) {
    try {
      await sender.send(caller, number);
      successes.add(number);
      break;
    } catch (error) {
      const kind = error.code ?? error.message.replace(/\d+/g, "N").slice(0, 60);
      errors[kind] = (errors[kind] ?? 0) + 1;
      await sleep(RETRY_PAUSE_MS * attempt * (0.5 + Math.random()));
    }
  }
  idle.push(caller);
}

/** Returns the successful requests per second while `work` runs. */
async function rateDuring(work: () => Promise<unknown>): Promise<number> {
  const { receivers } = workload;
  const done = () => (receivers === undefined ? successes.count : counts[0] / receivers.count);
  successes.reset();
  const [before, beganMs] = [done(), performance.now()];
  await work();
  return (1_000 * (done() - before)) / (performance.now() - beganMs);
}

async function offer(rate: number, seconds: number): Promise<void> {
  const beganMs = performance.now();
  for (let offered = 0, elapsedMs = 0; elapsedMs < 1_000 * seconds; await sleep(TICK_MS)) {
    elapsedMs = performance.now() - beganMs;
    const due = Math.ceil((rate * elapsedMs) / 1_000);
    for (let left = Math.min(due - offered, idle.length); left > 0; left--) void call();
    offered = due;
  }
}

let isCalibrating = true;
for (let left = Math.min(workload.busyCallers, sender.callersMax); left > 0; left--)
  void (async () => {
    while (isCalibrating) await call();
  })();
await sleep(1_000 * order.warmUpSeconds);
const sustainable = await rateDuring(() => sleep(1_000 * order.calibrationSeconds));
isCalibrating = false;
const results: PhaseResult[] = [];
for (const { factor, seconds } of order.phases) {
  process.send({ begins: factor });
  errors = {};
  const restarts = counts[1];
  const rate = await rateDuring(() => offer(factor * sustainable, seconds));
  if (counts[1] > restarts) errors["a receiver fell behind"] = counts[1] - restarts;
  results.push({ factor, rate, errors });
}
process.send({ sustainable, results });
