/** The rows of `bench programs` beside ioredis, through a `CremaClient` and with a node inside. Every side keeps three copies in memory. */
import { fork } from "node:child_process";
import { once } from "node:events";
import { startCrema } from "../clusters/crema.ts";
import { startRedis } from "../clusters/redis.ts";
import { missingToSettle } from "../clusters/settled.ts";
import { geometricMean, median } from "../pairing.ts";
import { table } from "../table.ts";
import { TemporaryDirectory } from "../temporary-directory.ts";
import { waitUntil } from "../wait-until.ts";
import type { Order } from "./caller.ts";
import { CALLS, type Side } from "./stores.ts";

const CALLERS = [1, 64];
/** Each side makes all calls in turn for this long before any is measured. */
const WARM_UP_SECONDS = 20;
const SETTLED_WITHIN_MS = 60_000;

/** Starts the program of `side`, which runs until `signal` aborts. Returns a function that resolves with the calls per second of one order. */
async function startCaller(
  side: Side,
  port: number,
  signal: AbortSignal,
): Promise<(order: Order) => Promise<number>> {
  const child = fork(new URL("./caller.ts", import.meta.url), [side, `${port}`]);
  child.on(
    "exit",
    (code) => signal.aborted || child.emit("error", new Error(`the program with ${side} ended with ${code}`)),
  );
  signal.addEventListener("abort", () => child.disconnect());
  await once(child, "message");
  return async (order) => {
    child.send(order);
    return (await once(child, "message"))[0];
  };
}

/** Returns the table. */
export async function againstRedis(
  program: string,
  given: { seconds: number; rounds: number },
): Promise<string> {
  const ending = new AbortController();
  const startCache = (nodes: number) =>
    startCrema({
      nodes,
      shards: "auto",
      flags: { preset: "cache" },
      dataDirectory: null,
      profileDirectory: null,
    });
  const redis = await startRedis(program, new TemporaryDirectory().path, {
    durable: false,
    replicas: 2,
  });
  const [three, two] = [await startCache(3), await startCache(2)];
  const sides = [
    await startCaller("ioredis", redis.ports[0], ending.signal),
    await startCaller("client", three.clusterPorts[0], ending.signal),
    await startCaller("node", two.clusterPorts[0], ending.signal),
  ];
  await waitUntil("the embedded node is a voter", SETTLED_WITHIN_MS, async () =>
    missingToSettle(await two.status(), 3),
  );

  const orders = CALLS.flatMap((call) =>
    CALLERS.map((callers) => ({ call, callers, seconds: given.seconds })),
  );
  for (const order of orders)
    for (const measure of sides) await measure({ ...order, seconds: WARM_UP_SECONDS / orders.length });

  const rows: string[][] = [];
  const ratios: number[][] = [[], []];
  for (const order of orders) {
    const rates: number[][] = sides.map(() => []);
    for (let round = 0; round < given.rounds; round++)
      for (const at of round % 2 === 0 ? [0, 1, 2] : [2, 1, 0]) rates[at].push(await sides[at](order));
    const [baseline, ...ours] = rates;
    const cells = ours.map((own, at) => {
      const ratio = median(own.map((rate, round) => rate / baseline[round]));
      // A node answers `get` from its own memory, which would hide all other rows in the mean.
      if (at === 0 || order.call !== "get") ratios[at].push(ratio);
      return `${Math.round(median(own)).toLocaleString("en")} (${ratio.toFixed(2)})`;
    });
    rows.push([order.call, `${order.callers}`, Math.round(median(baseline)).toLocaleString("en"), ...cells]);
  }
  rows.push(["geometric mean", "", "", ...ratios.map((each) => geometricMean(each).toFixed(2))]);
  ending.abort();
  await Promise.all([redis, three, two].map((cluster) => cluster.close()));
  return table(["calls per second (ratio)", "callers", "ioredis", "CremaClient", "embedded node"], rows);
}
