/**
 * `npm run bench -- programs`: what a Node.js program gets from the typed API, through a `CremaClient` and with a node inside, against the
 * same calls on ioredis. Every side keeps three copies in memory.
 * @see docs/reference/benchmarks.md
 */
import { fork } from "node:child_process";
import { once } from "node:events";
import { parseArgs } from "node:util";
import { startCrema } from "../clusters/crema.ts";
import { startRedis } from "../clusters/redis.ts";
import { missingToSettle } from "../clusters/settled.ts";
import { exitInOrder, expectBuilt, secondsOf, understood, wholeNumber } from "../command-line.ts";
import { geometricMean } from "../pairing.ts";
import { findPrograms, pathOf } from "../programs.ts";
import { table } from "../table.ts";
import { TemporaryDirectory } from "../temporary-directory.ts";
import { waitUntil } from "../wait-until.ts";
import type { Order } from "./caller.ts";
import { CALLS, type Side } from "./stores.ts";

const USAGE = `npm run bench -- programs [options]
  --seconds S   length of one measurement; default 0.4
  --rounds N    measurements of each side for each row; default 3`;
const CALLERS = [1, 64];
/** Each side makes all calls in turn for this long before any is measured. */
const WARM_UP_SECONDS = 20;
const SETTLED_WITHIN_MS = 60_000;

const given = understood(() => {
  const { values } = parseArgs({
    options: { seconds: { type: "string", default: "0.4" }, rounds: { type: "string", default: "3" } },
  });
  return { seconds: secondsOf("--seconds", values.seconds), rounds: wholeNumber("--rounds", values.rounds) };
}, USAGE);

/** Starts the program of `side`. Returns a function that resolves with the calls per second of one order. */
async function startCaller(side: Side, port: number): Promise<(order: Order) => Promise<number>> {
  const child = fork(new URL("./caller.js", import.meta.url), [side, `${port}`]);
  child.on("exit", (code) => child.emit("error", new Error(`the program with ${side} ended with ${code}`)));
  await once(child, "message");
  return async (order) => {
    child.send(order);
    return (await once(child, "message"))[0];
  };
}

const median = (values: readonly number[]): number =>
  values.toSorted((one, other) => one - other)[values.length >> 1];

expectBuilt();
exitInOrder();
const startCache = (nodes: number) =>
  startCrema({
    nodes,
    shards: "auto",
    flags: { preset: "cache" },
    dataDirectory: null,
    profileDirectory: null,
  });
const redis = await startRedis(pathOf(findPrograms().redis), new TemporaryDirectory().path, {
  durable: false,
  replicas: 2,
});
const [three, two] = [await startCache(3), await startCache(2)];
const sides = [
  await startCaller("ioredis", redis.ports[0]),
  await startCaller("client", three.clusterPorts[0]),
  await startCaller("node", two.clusterPorts[0]),
];
await waitUntil("the embedded node is a voter", SETTLED_WITHIN_MS, async () =>
  missingToSettle(await two.status(), 3),
);

const orders = CALLS.flatMap((call) => CALLERS.map((callers) => ({ call, callers, seconds: given.seconds })));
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
console.log(table(["calls per second (ratio)", "callers", "ioredis", "CremaClient", "embedded node"], rows));
await Promise.all([redis, three, two].map((cluster) => cluster.close()));
process.exit();
