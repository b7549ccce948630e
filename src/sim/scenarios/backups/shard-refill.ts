/**
 * Shards lose all their replicas, or all but one that lags, in a cluster with `--backup-to`. No client and no later backup may see them
 * without their keys, although the bucket fails and the refilling node pauses. Tags, functions and locks hold across the recovery.
 */

import { repairStateOf } from "../../../fleet/cluster/settings/repair-state.ts";
import { CremaError } from "../../../foundation/base/errors.ts";
import { SYSTEM_GROUP } from "../../../foundation/base/ids.ts";
import { promisedReply } from "../../../requests/contracts/promised-reply.ts";
import { findArchivedState } from "../../../streams/backup/archive/archive-reader.ts";
import { restoredState } from "../../../streams/backup/history/restored-state.ts";
import type { FleetLife } from "../../machine.ts";
import { memberProgram } from "../../program.ts";
import { VirtualBucket } from "../../virtual-bucket.ts";
import type { Scenario } from "../scenario.ts";
import type { ScenarioWorld } from "../scenario-world.ts";

const KEYS = Array.from({ length: 24 }, (_, at) => `order:${at}`);
const LIBRARY = "#!lua name=shop\nredis.register_function('one', function() return 1 end)";
const LIMIT_MS = 90_000;

export const shardRefill: Scenario = {
  name: "shard-refill",
  meaning:
    "shards are lost or left behind: the backup refills them before they serve, and tags, functions and locks hold",
  storage: "memory",
  shards: [4],
  losesHistory: true,
  async run(world) {
    const { fleet, view } = world;
    const bucket = new VirtualBucket(fleet.clock, world.random.fork());
    const options = { backupTo: "bucket", autoRecoverMs: world.pick([0, 2_000]) };
    fleet.bucket = bucket;
    await world.found(5, () => options);
    await world.pass(1_000);
    if (world.random.nextBelow(4) === 0) await call(world, world.reader().node.resharding.run({ shards: 8 }));
    await world.whole("the cluster is healthy", LIMIT_MS);

    // The writer of the backup has to reach every leader, so it takes no part in the partition.
    const writer = fleet.lives.find(({ node }) => node.control.system.isLeader)?.node.nodeId;
    const all = view.groups.filter((group) => group !== SYSTEM_GROUP).map((group) => view.votersOf(group));
    const apart = all.filter((nodes) => nodes.every((node) => node !== writer));
    const voters = world.pick(apart.length > 0 ? apart : all);
    const victims = world.random.shuffle(fleet.lives.filter(({ node }) => voters.includes(node.nodeId)));
    const observer = world.pick(fleet.lives.filter((life) => !victims.includes(life)));
    // Automatic recovery needs a majority of the system group.
    const laggard = options.autoRecoverMs > 0 ? victims.pop() : undefined;
    const { cache } = memberProgram(observer);
    const each = <Result>(work: (key: string) => Promise<Result>) => call(world, Promise.all(KEYS.map(work)));
    const cached = (key: string) => cache.getOrSet(key, () => "stale", { tags: [key] });
    for (const { address } of victims)
      if (laggard && apart.length > 0) fleet.network.partition(laggard.address, address);
    if (laggard !== undefined) await world.pass(2_000);
    await each((key) => cache.put(key, "paid"));
    await each((key) => cached(`early ${key}`));
    await untilStored(world, bucket, observer);

    // The backup misses what follows.
    bucket.failureRate = 1;
    await each((key) => cached(`late ${key}`));
    await loadLibrary(world, observer);
    const versions = await each((key) => cache.put(key, "paid").then(() => cache.getVersioned(key)));
    const locks = await each((key) => cache.lock(key, { ttlMs: 600_000 }));
    for (const victim of victims) world.lose(victim);
    const stopReading = keepReading(world, observer);
    await recover(world, observer, laggard === undefined);
    for (const _ of victims) world.bootNew(options);
    await world.pass(world.drawMs(1_000));
    bucket.failureRate = 0;
    if (laggard !== undefined && world.pick([true, false])) await pauseRefiller(world, observer);
    const refillMs = await world.until("the shards are refilled", LIMIT_MS, () =>
      fleet.lives.every((life) => life.process.running && repairOf(life).closed.size === 0)
        ? null
        : "some are closed",
    );

    world.measure("refilled (ms)", refillMs);
    // Wait out the pause in which a recovered shard grants no locks.
    await world.pass(7_500);
    const rivals = await each((key) => cache.tryLock(key));
    world.demand(!locks.some((lock, at) => lock.isHeld && rivals[at]), "a lock has one holder");
    await world.whole("the cluster is healthy again", LIMIT_MS);
    const missed = stopReading();
    world.demand(missed.length === 0, "no read misses a key of the backup", () => missed.join());
    const now = await each((key) => cache.consistentGet(key));
    world.demand(
      now.every((value) => value === "paid"),
      "all keys are back",
      () => now.join(),
    );
    await untilStored(world, bucket, observer);
    const next = await each((key) => cache.put(key, "shipped").then(() => cache.getVersioned(key)));
    world.demand(
      next.every((one, at) => Number(one?.version) > Number(versions[at]?.version)),
      "versions keep rising",
    );
    for (const age of ["early", "late"]) {
      const left = await each((key) =>
        cache.invalidateTag(`${age} ${key}`).then(() => cache.consistentGet(`${age} ${key}`)),
      );
      world.demand(
        left.every((value) => value === null),
        "invalidateTag removes the surviving values",
        () => left.join(),
      );
    }
    await demandSameLibraries(world, observer);
    await call(world, Promise.all([...locks, ...rivals].map((lock) => lock?.release())));
    await each((key) => cache.lock(key).then((lock) => lock.release()));
    world.workload.start();
    await world.pass(300);
  },
};

const repairOf = ({ node }: FleetLife) => repairStateOf(node.control.map?.shared);

/** Resolves when the recovery has closed the shards. */
async function recover(world: ScenarioWorld, observer: FleetLife, isManual: boolean): Promise<void> {
  if (isManual) {
    const { recovery } = observer.node.control;
    do await world.pass(1_000);
    while ((await call(world, recovery.plan())).obstacle !== null);
    await call(
      world,
      recovery.plan().then(({ lost }) => recovery.run(lost)),
    );
  }
  await world.until("a recovery begins", LIMIT_MS, () => (repairOf(observer).epoch > 0 ? null : "none"));
}

async function pauseRefiller(world: ScenarioWorld, spared: FleetLife): Promise<void> {
  const find = () => world.fleet.lives.find((life) => repairOf(life).reserved > 0);
  await world.fleet.clock.runUntil(() => find() !== undefined, LIMIT_MS);
  const refiller = find() ?? world.fail("a refill begins", "no node has reserved revisions");
  await world.pass(world.drawMs(300));
  if (refiller !== spared) world.fleet.pause(refiller, 2_500);
}

/** Returns a function that stops the reads, and returns the keys that were reported absent. */
function keepReading(world: ScenarioWorld, life: FleetLife): () => readonly string[] {
  const missed: string[] = [];
  let isOver = false;
  const read = async (): Promise<void> => {
    if (isOver) return;
    world.later(50, () => void read());
    const key = world.pick(KEYS);
    try {
      if ((await memberProgram(life).cache.consistentGet(key)) === null) missed.push(key);
    } catch (error) {
      if (!(error instanceof CremaError)) throw error;
    }
  };
  void read();
  return () => {
    isOver = true;
    return missed;
  };
}

/** Waits for a backup of the present, and demands all keys in it. */
async function untilStored(world: ScenarioWorld, bucket: VirtualBucket, { node }: FleetLife): Promise<void> {
  const sinceMs = world.nowMs;
  await world.until("the backup is up to date", LIMIT_MS, () =>
    world.fleet.lives.some(
      (life) =>
        life.node.groups.get(SYSTEM_GROUP)?.isLeader &&
        life.node.automaticBackups.ageMs < world.nowMs - sinceMs,
    )
      ? null
      : "it is old",
  );
  const store = bucket.storesFor(node.clock, node.options).backupTo;
  const missing = new Set(KEYS);
  const read = async (): Promise<void> => {
    const state = store && (await findArchivedState(store));
    for await (const piece of state ? restoredState(state.history, state.point, node.changes.hashModulo) : [])
      if (piece.type === "keys") for (const { key } of piece.entries) missing.delete(key);
  };
  await call(world, read());
  world.demand(missing.size === 0, "the latest backup has all keys", () => [...missing].join());
}

async function loadLibrary(world: ScenarioWorld, { node: { router } }: FleetLife): Promise<void> {
  const command = { type: "change-libraries", removed: [], added: [LIBRARY], replaces: false } as const;
  const steps = router.shardMap.ids.map((shard) => ({ shard, command, query: null }));
  await call(
    world,
    promisedReply((sink) => router.transact(steps, [], LIMIT_MS, sink)),
  );
}

async function demandSameLibraries(world: ScenarioWorld, { node: { router } }: FleetLife): Promise<void> {
  const reads = router.shardMap.ids.map((shard) =>
    promisedReply((sink) => router.read(shard, { type: "libraries" }, "linearizable", LIMIT_MS, sink)),
  );
  const counts = (await call(world, Promise.all(reads))).map((reply) => (reply as readonly unknown[]).length);
  world.demand(new Set(counts).size === 1, "a function exists on all shards or none", () => counts.join());
}

async function call<Result>(world: ScenarioWorld, work: Promise<Result>): Promise<Result> {
  await world.settled(work, "a call is answered", LIMIT_MS);
  return work.catch((error: unknown) => world.fail("a healthy cluster answers", String(error)));
}
