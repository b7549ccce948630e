/**
 * One thread against two on a shared store, in elapsed time. The main thread times slices of about a millisecond, and adds
 * what the worker did meanwhile. A slice of two threads counts only if the worker ran in each quarter of it, so that the
 * result survives other load on the machine.
 */
import { once } from "node:events";
import { isMainThread, parentPort, Worker, workerData } from "node:worker_threads";
import type { Result } from "./rows.ts";
import { filled, mix, ours } from "./sides.ts";
import { median, product } from "./workload.ts";

const WARM_UP_OPERATIONS = 400_000;
const QUARTER_OPERATIONS = 400;
const WORKER_STEP_OPERATIONS = 20;
const SLICES_PER_ROUND = 150;
/** Words of a shared array, in different cache lines. */
const [IS_RUNNING, PROGRESS] = [0, 32];

export async function twoThreads(keys: number, setsOfFive: number, rounds: number): Promise<Result> {
  const store = product.SharedStore.create({ maxBytes: 2 ** 30 });
  const loop = mix(filled(ours(store), keys, 64), keys, 64, setsOfFive);
  const words = new Int32Array(new SharedArrayBuffer(256));
  const worker = new Worker(new URL(import.meta.url), {
    workerData: { handle: store.handle, keys, setsOfFive, words },
  });
  await once(worker, "message");
  loop(WARM_UP_OPERATIONS);

  /** Nanoseconds per operation of both threads together, or null if the worker was not always in the expected state. */
  const slice = (withWorker: boolean): number | null => {
    const startMs = performance.now();
    const counts = [Atomics.load(words, PROGRESS)];
    while (counts.length <= 4) {
      loop(QUARTER_OPERATIONS);
      counts.push(Atomics.load(words, PROGRESS));
    }
    const elapsedNs = (performance.now() - startMs) * 1e6;
    const isValid = counts.every((count, at) => at === 0 || count > counts[at - 1] === withWorker);
    return isValid ? elapsedNs / (4 * QUARTER_OPERATIONS + counts[4] - counts[0]) : null;
  };
  const [one, two]: number[][] = [[], []];
  for (let round = 0; round < 4 * rounds; round++) {
    const withWorker = round % 2 === 1;
    Atomics.store(words, IS_RUNNING, Number(withWorker));
    Atomics.notify(words, IS_RUNNING);
    for (let left = SLICES_PER_ROUND; left > 0; left--) {
      const time = slice(withWorker);
      if (time !== null) (withWorker ? two : one).push(time);
    }
  }
  await worker.terminate();
  const note = `${two.length} of ${2 * rounds * SLICES_PER_ROUND} slices count`;
  return { ours: median(two), peer: median(one), ratio: median(one) / median(two), note };
}

if (!isMainThread) {
  const { handle, keys, setsOfFive, words } = workerData;
  const loop = mix(ours(product.SharedStore.attach(handle)), keys, 64, setsOfFive, 2);
  loop(WARM_UP_OPERATIONS);
  parentPort?.postMessage("ready");
  for (;;) {
    if (Atomics.load(words, IS_RUNNING) === 0) Atomics.wait(words, IS_RUNNING, 0);
    Atomics.add(words, PROGRESS, loop(WORKER_STEP_OPERATIONS));
  }
}
