/** What happens to the fleet in the soak test. Each transition begins and ends with one machine in each of three zones. */
import { setTimeout as delay } from "node:timers/promises";
import { waitUntil } from "../wait-until.ts";
import { sendBatch } from "./dataset.ts";
import { workerPids } from "./resources.ts";

const PROBE_INTERVAL_MS = 1_000;
/** Enough keys to reach every shard. */
const PROBES = Array.from({ length: 200 }, (_, at) => ["SET", `cache:probe:${at}`, "x", "PX", "1000"]);

const zonesOf = (machines) => machines.map(({ zone }) => zone);

/** Replaces the machines one by one, as the upgrade guide says. The queue starts with the first machine that has a Sentinel port. */
export async function upgrade({ fleet, jobs }) {
  for (const [at, old] of [...fleet.machines].entries()) {
    const [{ host }] = await fleet.start([old.zone]);
    if (at === 0) jobs.start(fleet.hosts.address(host));
    await fleet.stop([old]);
    await fleet.untilSettled();
  }
  await fleet.crema(["upgrade"]);
}

/** These run in random order. */
export const TRANSITIONS = {
  async "scale out and in"({ fleet, random }) {
    const old = fleet.machines.slice(0, 2);
    const added = await fleet.start(zonesOf(old));
    await fleet.untilSettled();
    for (const [at, machine] of old.entries())
      await fleet.stop([random.nextBelow(2) === 0 ? machine : added[at]]);
  },

  "stop two machines together": ({ fleet }) => replaceTogether(fleet, 2),

  "stop all old machines together": ({ fleet }) => replaceTogether(fleet, 3),

  async "kill a machine"({ fleet }) {
    const [oldest] = fleet.machines;
    await fleet.kill([oldest]);
    await fleet.start([oldest.zone]);
  },

  async "kill a worker"({ fleet, random }) {
    const [{ node }] = random.shuffle([...fleet.machines]);
    const before = (await node.status()).members.map(({ nodeId }) => nodeId);
    process.kill(random.shuffle(workerPids(node))[0], "SIGKILL");
    await waitUntil("the worker has joined again", 60_000, async () =>
      (await node.status()).members.some(({ nodeId }) => !before.includes(nodeId)),
    );
  },

  async "break a link"({ fleet, random, outageMs }) {
    const [one, other] = random.shuffle([...fleet.machines]);
    fleet.hosts[random.nextBelow(2) === 0 ? "cut" : "cutOneWay"](one.host, other.host);
    await expectService(fleet, fleet.machines, outageMs);
    fleet.hosts.heal();
  },

  async "isolate a machine"({ fleet, random, outageMs }) {
    const [isolated, ...others] = random.shuffle([...fleet.machines]);
    fleet.hosts.split(
      [isolated.host],
      others.map(({ host }) => host),
    );
    await expectService(fleet, others, outageMs);
    fleet.hosts.heal();
  },
};

/** No address survives this, so the queue's application is restarted with a new one. The other traffic continues. */
export async function scaleToZero({ fleet, jobs }) {
  await jobs.stop();
  await fleet.stop(fleet.machines);
  const [{ host }] = await fleet.start();
  jobs.start(fleet.hosts.address(host));
}

/** The oldest machines get SIGTERM as soon as their replacements are ready, before those hold the data. */
async function replaceTogether(fleet, count) {
  const old = fleet.machines.slice(0, count);
  await fleet.start(zonesOf(old));
  await fleet.stop(old);
}

/** For `durationMs`, each of `machines` must write to all shards again and again. */
async function expectService(fleet, machines, durationMs) {
  const endMs = performance.now() + durationMs;
  const probe = ({ node }) =>
    waitUntil(`${node.label} serves every key`, 10_000, () =>
      fleet.withClient(node, (client) => sendBatch(client, PROBES)),
    );
  do await Promise.all([...machines.map(probe), delay(PROBE_INTERVAL_MS)]);
  while (performance.now() < endMs);
}
