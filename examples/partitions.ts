/**
 * Workers that come and go divide eight partitions among themselves. Each lists itself under a lease, derives its share from that list, and
 * locks the partitions of its share. A write counts only while its lock is held, so a paused worker cannot overwrite its successor.
 */
import { CremaError, CremaNode, type Lock } from "crema-node";
import { CremaClient } from "crema-node/client";

const PARTITIONS = [0, 1, 2, 3, 4, 5, 6, 7];

/** Runs a worker until the returned function is called, or until its lease is lost. */
async function startWorker(crema: CremaClient, name: string): Promise<() => Promise<void>> {
  const lease = await crema.lease({ ttlMs: 10_000 });
  const workers = crema.namespace<true>("workers");
  const members = await workers.liveMap();
  const claims = new Map<number, AbortController>();

  async function work(partition: number, lock: Lock): Promise<void> {
    await crema.transaction([lock.ifHeld, { type: "put", key: `owner:${partition}`, value: name }]);
  }

  async function claim(partition: number, signal: AbortSignal): Promise<void> {
    const lock = await crema.lock(`partition:${partition}`, { lease, signal });
    try {
      await work(partition, lock);
      if (!signal.aborted) await new Promise((resolve) => signal.addEventListener("abort", resolve));
    } finally {
      await lock.release();
    }
  }

  function rebalance(): void {
    const names = [...members.keys()].sort();
    for (const partition of PARTITIONS) {
      const isOwn = lease.isHeld && names[partition % names.length] === name;
      if (isOwn === claims.has(partition)) continue;
      claims.get(partition)?.abort();
      if (claims.delete(partition)) continue;
      const stop = new AbortController();
      claims.set(partition, stop);
      claim(partition, stop.signal).catch(async (error: unknown) => {
        // A worker that cannot serve a partition gives up its lease, and the others take over.
        if (!(error instanceof CremaError)) throw error;
        if (!stop.signal.aborted) await lease.release();
      });
    }
  }

  members.on("change", rebalance);
  lease.signal.addEventListener("abort", rebalance);
  await workers.put(name, true, { lease });
  return async () => {
    await lease.release();
    rebalance();
    await crema.close();
  };
}

const node = await CremaNode.open({ port: 0 });
const owners = await node.liveMap("owner:");
const join = async (name: string) =>
  startWorker(await CremaClient.connect({ nodes: [node.clusterAddress] }), name);

/** Prints the owners once every partition belongs to one of `names` in turn. */
async function show(what: string, names: readonly string[]): Promise<void> {
  const current = (): (string | undefined)[] =>
    PARTITIONS.map((partition) => owners.get(`owner:${partition}`));
  await new Promise<void>((resolve) => {
    const check = (): void => {
      if (!current().every((owner, partition) => owner === names[partition % names.length])) return;
      stop();
      resolve();
    };
    const stop = owners.on("change", check);
    check();
  });
  console.log(`${what}:`, current().join(" "));
}

const stopA = await join("a");
await show("one worker", ["a"]);
const [stopB, stopC] = [await join("b"), await join("c")];
await show("three workers", ["a", "b", "c"]);
await stopA();
await show("after the first has left", ["b", "c"]);
await Promise.all([stopB(), stopC()]);
await node.close();
