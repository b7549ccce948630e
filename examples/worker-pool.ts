/**
 * A pool of worker threads with one cache. Each page is rendered once, by whichever worker is asked first, and every other
 * worker then reads it from shared memory without a message.
 */
import { once } from "node:events";
import { isMainThread, parentPort, Worker, workerData } from "node:worker_threads";
import { SharedStore } from "crema-node/local";

const WORKERS = 3;

async function main(): Promise<void> {
  const cache = SharedStore.create({ maxBytes: 64 << 20 });
  const pool = Array.from(
    { length: WORKERS },
    () => new Worker(new URL(import.meta.url), { workerData: cache.handle }),
  );
  const paths = Array.from({ length: 100 }, (_, page) => `/page/${page}`);
  const request = async (worker: Worker, some: readonly string[]): Promise<void> => {
    worker.postMessage(some);
    await once(worker, "message");
  };

  // First the workers divide the pages, then each of them serves all.
  await Promise.all(
    pool.map((worker, number) =>
      request(
        worker,
        paths.filter((_, page) => page % WORKERS === number),
      ),
    ),
  );
  await Promise.all(pool.map((worker) => request(worker, paths)));
  await Promise.all(pool.map((worker) => worker.terminate()));

  console.log("served:", cache.get("served"));
  console.log("rendered:", cache.get("rendered"));
  console.log("read by the main thread:", cache.get("/page/7"));
  cache.close();
}

function serve(): void {
  const cache = SharedStore.attach(workerData);
  const render = (path: string): string => {
    const page = `<h1>${path}</h1>`;
    cache.set(path, page, { ttlMs: 3_600_000 });
    cache.increment("rendered");
    return page;
  };
  parentPort?.on("message", (paths: readonly string[]) => {
    const pages = paths.map((path) => cache.get(path) ?? render(path));
    cache.increment("served", pages.length);
    parentPort?.postMessage(pages);
  });
}

if (isMainThread) void main();
else serve();
