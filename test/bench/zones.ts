/**
 * `npm run bench -- zones` measures the latency of a read-mostly workload with one server and one client in each of three zones. A Crema
 * client uses the node in its own zone. All Redis clients use the primary in the first zone, and send `WAIT 1` with each write. The result
 * is the mean of the clients' mean latencies, so a fast client does not count more than a slow one.
 */
import { parseArgs } from "node:util";
import { freePorts } from "../support/free-ports.ts";
import { leaseFlags, startCrema } from "./clusters/crema.ts";
import { DelayedLinks } from "./clusters/delayed-links.ts";
import { startRedis } from "./clusters/redis.ts";
import { exitInOrder, secondsOf, shardsOf, understood, wholeNumber } from "./command-line.ts";
import type { RespWork } from "./job.ts";
import { median, runPairs } from "./pairing.ts";
import { findPrograms, pathOf } from "./programs.ts";
import { READ_MOSTLY } from "./rows.ts";
import { table } from "./table.ts";
import { TemporaryDirectory } from "./temporary-directory.ts";
import { WorkerProcess } from "./worker-process.ts";

const USAGE = `npm run bench -- zones [options]
  --read-leases    our nodes run with read leases
  --round-trip MS  between two zones; default 2
  --shards N|auto  default auto
  --pairs N        pairs of measurements; default 5
  --seconds S      length of one measurement; default 2
  --warm-up S      load on our nodes before the links are delayed; default 20`;
const ZONES = ["a", "b", "c"];
const WORK: RespWork = { ...READ_MOSTLY, connections: 1 };

const given = understood(readArguments, USAGE);
exitInOrder();
const directory = new TemporaryDirectory();
const links = new DelayedLinks();
const opened: { close(): unknown }[] = [links];
try {
  const ours = await startClients(await startNodes(), WORK);
  const peer = await startClients(await startPrimary(), { ...WORK, waitForReplica: "with-batch" });
  await ours(given.warmUpSeconds);
  links.delayMs = given.roundTripMs / 2;
  const { pairs } = await runPairs({
    pairs: given.pairs,
    runAgainMax: 0,
    ours: () => ours(given.seconds),
    peer: () => peer(given.seconds),
    onPair: (title, pair) =>
      console.error(`${title}: ${pair.ours.meanMs.toFixed(2)} ms | ${pair.peer.meanMs.toFixed(2)} ms`),
  });
  const cellsOf = (side: "ours" | "peer") =>
    [
      ...ZONES.map((_, at) => pairs.map((pair) => pair[side].zonesMs[at])),
      pairs.map((pair) => pair[side].meanMs),
    ].map((samples) => median(samples).toFixed(2));
  console.log(
    table(
      ["mean latency, ms", ...ZONES.map((zone) => `zone ${zone}`), "all"],
      [
        ["Crema", ...cellsOf("ours")],
        ["Redis + WAIT 1", ...cellsOf("peer")],
      ],
    ),
  );
  const ratio = median(pairs.map((pair) => pair.peer.meanMs / pair.ours.meanMs));
  console.log(`\nRedis' latency divided by ours: ${ratio.toFixed(2)}`);
} finally {
  for (const each of opened.toReversed()) await each.close();
  directory.remove();
}

function readArguments() {
  const { values } = parseArgs({
    options: {
      "read-leases": { type: "boolean", default: false },
      "round-trip": { type: "string", default: "2" },
      shards: { type: "string", default: "auto" },
      pairs: { type: "string", default: "5" },
      seconds: { type: "string", default: "2" },
      "warm-up": { type: "string", default: "20" },
    },
  });
  return {
    redisProgram: pathOf(findPrograms().redis),
    readLeases: values["read-leases"],
    roundTripMs: wholeNumber("--round-trip", values["round-trip"]),
    shards: shardsOf(values.shards),
    pairs: wholeNumber("--pairs", values.pairs),
    seconds: secondsOf("--seconds", values.seconds),
    warmUpSeconds: secondsOf("--warm-up", values["warm-up"]),
  };
}

/** Starts nodes that advertise their relays, so that all traffic between them is delayed. Returns the port for each zone's client. */
async function startNodes(): Promise<readonly number[]> {
  const nodeFlags: Record<string, string>[] = [];
  for (const [at, port] of (await freePorts(ZONES.length)).entries())
    nodeFlags.push({ zone: ZONES[at], port: String(port), advertise: `127.0.0.1:${await links.to(port)}` });
  const cluster = await startCrema({
    nodes: ZONES.length,
    shards: given.shards,
    dataDirectory: null,
    profileDirectory: null,
    flags: leaseFlags(given.readLeases),
    nodeFlags,
  });
  opened.push(cluster);
  return cluster.ports;
}

/** Starts a Redis primary with a replica in each other zone. Returns the port for each zone's client. */
async function startPrimary(): Promise<readonly number[]> {
  const cluster = await startRedis(given.redisProgram, directory.path, {
    durable: false,
    replicas: ZONES.length - 1,
    relayTo: (port) => links.to(port),
  });
  opened.push(cluster);
  const [primary] = cluster.ports;
  const relay = await links.to(primary);
  return ZONES.map((_, at) => (at === 0 ? primary : relay));
}

/** Starts a client process for each port and stores the keys. Returns a function that measures all clients at the same time. */
async function startClients(ports: readonly number[], work: RespWork) {
  const clients = await Promise.all(
    ZONES.map((zone) => WorkerProcess.start(`the client in zone ${zone}`, "./load/load-main.ts")),
  );
  opened.push(...clients);
  await clients[0].prefill({ ...WORK, connections: 16, pipeline: 16 }, ports.slice(0, 1));
  return async (seconds: number) => {
    const duration = { warmUpSeconds: 0.5, seconds };
    const hooks = { onBegin: () => {}, onEnd: () => {} };
    const outcomes = await Promise.all(
      clients.map((client, at) =>
        client.measure({ type: "measure", work, ports: [ports[at]], duration }, hooks),
      ),
    );
    // A client always has exactly one request in flight, so its mean latency is the inverse of its rate.
    const zonesMs = outcomes.map((outcome) => (1_000 * outcome.seconds) / outcome.operations);
    return { zonesMs, meanMs: zonesMs.reduce((sum, ms) => sum + ms) / zonesMs.length, disturbance: null };
  };
}
