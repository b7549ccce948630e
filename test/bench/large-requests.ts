/**
 * `npm run bench -- large`: how the cost of large requests grows from N to 10 N, and whether they cause elections. Processor time is that of all
 * nodes. With more than three nodes, the node that receives a request lacks some of its shards.
 */
import { parseArgs } from "node:util";
import { RespClient } from "../support/resp-client.ts";
import { startCrema } from "./clusters/crema.ts";
import { exitInOrder, expectBuilt, understood, wholeNumber } from "./command-line.ts";
import { sampleCpu } from "./machine.ts";

expectBuilt();
exitInOrder();
const { nodes, only } = understood(() => {
  const { values } = parseArgs({
    options: { nodes: { type: "string", default: "3" }, only: { type: "string", default: "" } },
  });
  return { nodes: wholeNumber("--nodes", values.nodes), only: new RegExp(values.only) };
}, "npm run bench -- large [--nodes N] [--only PATTERN]");

const cluster = await startCrema({ nodes, shards: 16, dataDirectory: null, profileDirectory: null });
const client = await RespClient.open(cluster.ports[0]);
const send = (...args) => client.ask(...args.map(String));
const range = (count, first = 0) => Array.from({ length: count }, (_, at) => first + at);
const fill = (command, argumentsOf) => async (count) => {
  for (let first = 0; first < count; first += 1_000)
    await send(...command, ...range(1_000, first).flatMap(argumentsOf));
};
const fillChain = fill(["MSET"], (at) => [`n:${at}`, at + 1]);
const script = (source) => () => send("EVAL", source, 0);
const multi = (prefix) => async (count) => {
  await send("MULTI");
  for (let first = 0; first < count; first += 5_000)
    await Promise.all(range(5_000, first).map((at) => send("SET", `${prefix}${at}`, "x", "EX", 600)));
  return (await send("EXEC")).length;
};

/** Name, N, preparation, and the request, which returns the number of items that it has handled. */
const WORKLOADS = [
  [
    "script follows a chain of keys",
    1_000,
    fillChain,
    script("local n, at = -1, 0 while at do at = redis.call('get', 'n:' .. at) n = n + 1 end return n"),
  ],
  [
    "script deletes what SCAN finds",
    5_000,
    fillChain,
    script(
      "local n, at = 0, '0' repeat local page = redis.call('scan', at) at = page[1] for _, key in ipairs(page[2]) do n = n + redis.call('del', key) end until at == '0' return n",
    ),
  ],
  ["MULTI on all shards", 20_000, null, multi("page:")],
  ["MULTI on one shard", 20_000, null, multi("{page}:")],
  [
    "RENAME of a sorted set",
    30_000,
    fill(["ZADD", "ranking:next"], (at) => [at, `${at}`.padStart(40, "0")]),
    () => send("RENAME", "ranking:next", "ranking").then(() => send("ZCARD", "ranking")),
  ],
];

try {
  for (const [name, smaller, prepare, request] of WORKLOADS.filter(([each]) => only.test(each))) {
    // The first run lets V8 compile.
    for (const [run, count] of [smaller, smaller, 10 * smaller].entries()) {
      await send("FLUSHALL");
      await prepare?.(count);
      const before = { terms: await sumOfTerms(), atMs: performance.now(), cpuMs: cpuMs() };
      const handled = await request(count);
      if (handled !== count) throw new Error(`${name}: expected ${count}, got ${handled}`);
      const figures = `${(performance.now() - before.atMs).toFixed(0)} ms, ${(cpuMs() - before.cpuMs).toFixed(0)} ms of processor time`;
      if (run > 0)
        console.log(`${name}, ${count}: ${figures}, ${(await sumOfTerms()) - before.terms} elections`);
    }
  }
} finally {
  client.close();
  await cluster.close();
}

async function sumOfTerms() {
  const { shards } = await cluster.status();
  return shards.reduce((sum, { term }) => sum + term, 0);
}

function cpuMs(): number {
  return [...sampleCpu(cluster.pids).ofProcess.values()].reduce((sum, each) => sum + each, 0) * 1_000;
}
