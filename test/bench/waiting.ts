/**
 * `npm run bench -- waiting --rounds N --shards N|auto --only TEXT`: what blocked clients cost on three nodes and on one redis-server. It measures
 * the servers' processor time while idle clients poll, and the time for single jobs beside idle workers. The servers take turns, and each
 * case reports the medians. The command fails if a ratio exceeds its floor.
 */
import { once } from "node:events";
import { readdirSync, readFileSync } from "node:fs";
import { connect, type Socket } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import type { Cluster } from "./clusters/cluster.ts";
import { startCrema } from "./clusters/crema.ts";
import { startRedis } from "./clusters/redis.ts";
import { shardsOf } from "./command-line.ts";
import { TemporaryDirectory } from "./temporary-directory.ts";

const RATIO_MAX = 5;
/** The first round of a case lets V8 compile its code. Later rounds only wait until the new clients poll steadily. */
const WARM_UP_MS = Object.freeze({ first: 20_000, later: 3_000 });
const IDLE_MS = 5_000;
const JOBS = 200;

interface Case {
  readonly clients: number;
  readonly command: string;
  /** Whether jobs are timed instead of idleness. */
  readonly hasJobs?: true;
}

const CASES: readonly Case[] = [
  { clients: 500, command: "BRPOP celery celery3 celery6 celery9 1" },
  { clients: 2_000, command: "BRPOP queue 2" },
  { clients: 2_000, command: "XREAD BLOCK 1000 STREAMS events $" },
  { clients: 2_000, command: "BRPOP jobs 2", hasJobs: true },
];

const { values } = parseArgs({
  options: {
    rounds: { type: "string", default: "3" },
    shards: { type: "string", default: "16" },
    only: { type: "string", default: "" },
    profile: { type: "string" },
  },
});
const rounds = Number(values.rounds);
if (!Number.isInteger(rounds) || rounds < 1) throw new RangeError("--rounds must be a whole number above 0");

function encode(command: string): Buffer {
  const args = command.split(" ");
  return Buffer.from(`*${args.length}\r\n${args.map((arg) => `$${arg.length}\r\n${arg}\r\n`).join("")}`);
}

/** Returns the processor time of all threads of the servers. */
function processorMs({ pids }: Cluster): number {
  const threads = pids.flatMap((pid) =>
    readdirSync(`/proc/${pid}/task`).map((id) => `/proc/${pid}/task/${id}`),
  );
  return threads.reduce(
    (ms, path) => ms + Number.parseInt(readFileSync(`${path}/schedstat`, "utf8"), 10) / 1e6,
    0,
  );
}

/** Returns the elapsed and the processor milliseconds of one round. */
async function measure(
  cluster: Cluster,
  { clients, command, hasJobs }: Case,
  warmUpMs: number,
): Promise<[number, number]> {
  const sockets: Socket[] = [];
  const errors: string[] = [];
  let onJob = (): void => {};
  const open = async (): Promise<Socket> => {
    const socket = connect({
      host: "127.0.0.1",
      port: cluster.ports[sockets.length % cluster.ports.length],
      noDelay: true,
    });
    sockets.push(socket);
    await once(socket.setEncoding("latin1"), "connect");
    return socket;
  };
  try {
    const request = encode(command);
    for (let client = 0; client < clients; client++) {
      const socket = await open();
      socket.on("data", (reply: string) => {
        if (reply.startsWith("-")) errors.push(reply);
        else socket.write(request);
        if (reply !== "*-1\r\n") onJob();
      });
      socket.write(request);
    }
    const producer = (await open()).resume();
    const runJob = (): Promise<void> =>
      new Promise((resolve) => {
        onJob = resolve;
        producer.write(encode("LPUSH jobs job"));
      });
    if (hasJobs === undefined) await sleep(warmUpMs);
    else for (const untilMs = performance.now() + warmUpMs; performance.now() < untilMs;) await runJob();
    const [startedMs, usedMs] = [performance.now(), processorMs(cluster)];
    if (hasJobs === undefined) await sleep(IDLE_MS);
    else for (let job = 0; job < JOBS; job++) await runJob();
    if (errors.length > 0) throw new Error(`${command} failed: ${errors[0]}`);
    return [performance.now() - startedMs, processorMs(cluster) - usedMs];
  } finally {
    for (const socket of sockets) socket.destroy();
  }
}

function median(numbers: readonly number[]): number {
  return numbers.toSorted((one, other) => one - other)[numbers.length >> 1];
}

const directory = new TemporaryDirectory();
const clusters: Cluster[] = [];
try {
  const profileDirectory = values.profile ?? null;
  clusters.push(
    await startCrema({ nodes: 3, shards: shardsOf(values.shards), dataDirectory: null, profileDirectory }),
  );
  clusters.push(await startRedis("redis-server", directory.path, { durable: false, replicas: 0 }));
  const [, restingMs] = await measure(clusters[0], { clients: 0, command: "PING" }, WARM_UP_MS.first);
  console.log(`no clients, processor time: ${restingMs.toFixed(0)} ms`);
  for (const each of CASES.filter(({ command }) => command.includes(values.only))) {
    const results: [number, number][][] = [[], []];
    for (let round = 0; round < rounds; round++)
      for (const [at, cluster] of clusters.entries())
        results[at].push(
          await measure(cluster, each, round === 0 && at === 0 ? WARM_UP_MS.first : WARM_UP_MS.later),
        );
    const report = (figure: string, column: number): number => {
      const [crema, redis] = results.map((all) => median(all.map((result) => result[column])));
      const ratio = crema / redis;
      console.log(
        `${each.clients} x ${each.command}, ${figure}: ${crema.toFixed(0)} ms, Redis ${redis.toFixed(0)} ms, ratio ${ratio.toFixed(1)}`,
      );
      return ratio;
    };
    const ofProcessor = report("processor time", 1);
    if ((each.hasJobs === true ? report(`${JOBS} jobs`, 0) : ofProcessor) > RATIO_MAX) process.exitCode = 1;
  }
} finally {
  for (const cluster of clusters) await cluster.close();
  directory.remove();
}
