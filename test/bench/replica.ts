/**
 * `npm run bench -- replica --megabytes N --seconds N`: a read replica of three nodes that are written at half their maximum rate.
 * Prints the rate of its first sync, and its lag: the time from the acknowledgement of a write until the replica returns it.
 */
import { setTimeout as delay } from "node:timers/promises";
import { parseArgs } from "node:util";
import { Redis } from "ioredis";
import { startCrema } from "./clusters/crema.ts";
import { CremaProcess } from "./clusters/crema-process.ts";
import { Histogram } from "./histogram.ts";
import { DEFAULT_DATA, KEY_BYTES, KEY_COUNT, type RespWork } from "./job.ts";
import { RespLoad } from "./load/resp-load.ts";
import { Tally } from "./tally.ts";
import { waitUntil } from "./wait-until.ts";

const STORED_VALUE_BYTES = 1_000;
const PROBE_PAUSE_MS = 2;
const WRITES: RespWork = {
  type: "resp",
  command: "SET",
  connections: 64,
  pipeline: 16,
  waitForReplica: "no",
  readOnly: false,
  perSecond: null,
  data: DEFAULT_DATA,
};

const { values } = parseArgs({
  options: {
    megabytes: { type: "string", default: "200" },
    seconds: { type: "string", default: "10" },
    profile: { type: "string" },
  },
});
const [megabytes, seconds] = [Number(values.megabytes), Number(values.seconds)];
if (!Number.isInteger(megabytes) || megabytes < 1 || !(seconds > 0))
  throw new RangeError("--megabytes must be a whole number above 0, and --seconds above 0");

const cluster = await startCrema({ nodes: 3, shards: 16, dataDirectory: null, profileDirectory: null });
const opened: (() => unknown)[] = [() => cluster.close()];
try {
  const keys = megabytes * 1_000;
  await fill(keys);
  const maximum = await writing(WRITES, () => delay(seconds * 500));
  const half = { ...WRITES, perSecond: maximum / 2 / WRITES.pipeline };
  console.log(`maximum write rate: ${Math.round(maximum)} per second`);
  const rate = await writing(half, async () => {
    const flags = { "replica-of": `127.0.0.1:${cluster.clusterPorts?.[0]}` };
    const startedAtMs = performance.now();
    const replica = new CremaProcess("replica", flags, { profileDirectory: values.profile ?? null });
    opened.push(() => replica.server.stop());
    // The polls of `untilReady` are too far apart for a measurement.
    await waitUntil("the replica is ready", 30_000, () =>
      replica.server.isReady ? null : replica.server.tail(),
    );
    const syncSeconds = (performance.now() - startedAtMs) / 1_000;
    const bytes = keys * (KEY_BYTES + STORED_VALUE_BYTES) + KEY_COUNT * (KEY_BYTES + DEFAULT_DATA.valueBytes);
    console.log(
      `first sync, with the start of the process: ${(bytes / 1e6 / syncSeconds).toFixed(1)} MB/s (floor 30)`,
    );
    const lag = await measureLag(replica.respPort);
    const [p50, p99] = [0.5, 0.99].map((quantile) => lag.quantileMs(quantile).toFixed(1));
    console.log(`lag of ${lag.total} writes: p50 ${p50} ms, p99 ${p99} ms (floor 50)`);
  });
  console.log(`write rate meanwhile: ${Math.round(rate)} per second`);
} finally {
  for (const close of opened.reverse()) await close();
}

function connect(port: number): Redis {
  const redis = new Redis({ host: "127.0.0.1", port });
  opened.push(() => redis.disconnect());
  return redis;
}

async function fill(keys: number): Promise<void> {
  const redis = connect(cluster.ports[0] as number);
  const value = "x".repeat(STORED_VALUE_BYTES);
  for (let first = 0; first < keys; first += 1_000)
    await Promise.all(
      Array.from({ length: 1_000 }, (_, at) => redis.set(`${first + at}`.padStart(KEY_BYTES, "s"), value)),
    );
}

/** Returns the writes per second during `task`. */
async function writing(work: RespWork, task: () => Promise<void>): Promise<number> {
  const tally = new Tally();
  const load = new RespLoad(work, cluster.ports, tally, false);
  try {
    tally.begin();
    await Promise.race([task(), load.finished]);
    tally.end();
    load.stop();
    await load.finished;
  } finally {
    load.destroy();
  }
  const { operations, seconds: took } = tally.outcome();
  return operations / took;
}

/** Each sample includes the round trip of the read that finds the write. */
async function measureLag(replicaPort: number): Promise<Histogram> {
  const [source, replica] = [connect(cluster.ports[0] as number), connect(replicaPort)];
  const lag = new Histogram();
  const untilMs = performance.now() + seconds * 1_000;
  for (let number = 0; performance.now() < untilMs; number++) {
    const key = `probe${number % 64}`;
    await source.set(key, number);
    const acknowledgedAtMs = performance.now();
    while ((await replica.get(key)) !== `${number}`) await delay(1);
    lag.record(performance.now() - acknowledgedAtMs);
    await delay(PROBE_PAUSE_MS);
  }
  return lag;
}
