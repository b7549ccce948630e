/**
 * One thread against two on a shared store, in elapsed time. Rounds are short, and only those count in which the threads
 * had their cores, so other load on the machine lengthens the run but does not change the result.
 */
import { once } from "node:events";
import { isMainThread, parentPort, Worker, workerData } from "node:worker_threads";
import type { Result } from "./rows.ts";
import { filled, mix, ours } from "./sides.ts";
import { cpuNs, median, product } from "./workload.ts";

const ROUND_OPERATIONS = 40_000;
const ROUNDS_MAX = 400;
/** A round counts if its threads ran for this share of its time. */
const RUNNING_SHARE_MIN = 0.85;
const [STARTED, FINISHED] = [0, 1];

export async function twoThreads(keys: number, setsOfFive: number, rounds: number): Promise<Result> {
  const store = product.SharedStore.create({ maxBytes: 2 ** 30 });
  const loop = mix(filled(ours(store), keys, 64), keys, 64, setsOfFive);
  const turns = new Int32Array(new SharedArrayBuffer(8));
  const worker = new Worker(new URL(import.meta.url), {
    workerData: { handle: store.handle, keys, setsOfFive, turns },
  });
  await once(worker, "message");
  loop(10 * ROUND_OPERATIONS);
  const timed = (threads: number): number | null => {
    const [startMs, startCpuNs] = [performance.now(), cpuNs()];
    const finished = Atomics.load(turns, FINISHED);
    if (threads === 2) signal(turns, STARTED);
    loop(ROUND_OPERATIONS);
    if (threads === 2) Atomics.wait(turns, FINISHED, finished);
    const elapsedNs = (performance.now() - startMs) * 1e6;
    return cpuNs() - startCpuNs < RUNNING_SHARE_MIN * threads * elapsedNs
      ? null
      : elapsedNs / (threads * ROUND_OPERATIONS);
  };
  const [one, two]: number[][] = [[], []];
  let attempts = 0;
  for (; attempts < ROUNDS_MAX && Math.min(one.length, two.length) < 2 * rounds; attempts++)
    for (const [threads, times] of [
      [1, one],
      [2, two],
    ] as const) {
      const time = timed(threads);
      if (time !== null) times.push(time);
    }
  await worker.terminate();
  return {
    ours: median(two),
    peer: median(one),
    ratio: median(one) / median(two),
    note: `${two.length} of ${attempts} rounds count`,
  };
}

function signal(turns: Int32Array, index: number): void {
  Atomics.add(turns, index, 1);
  Atomics.notify(turns, index);
}

if (!isMainThread) {
  const { handle, keys, setsOfFive, turns } = workerData;
  const loop = mix(ours(product.SharedStore.attach(handle)), keys, 64, setsOfFive, 2);
  loop(10 * ROUND_OPERATIONS);
  parentPort?.postMessage("ready");
  for (let round = 0; ; round++) {
    Atomics.wait(turns, STARTED, round);
    loop(ROUND_OPERATIONS);
    signal(turns, FINISHED);
  }
}
