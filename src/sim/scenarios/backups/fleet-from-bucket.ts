/** `--backup-to` and `--restore-from`: the backup survives its writers, and a new fleet restores it exactly once. */

import { isRestoring, PENDING } from "../../../fleet/cluster/settings/restore-state.ts";
import { CremaError } from "../../../foundation/base/errors.ts";
import { SYSTEM_GROUP } from "../../../foundation/base/ids.ts";
import type { FleetLife } from "../../machine.ts";
import { memberProgram } from "../../program.ts";
import { VirtualBucket } from "../../virtual-bucket.ts";
import type { Scenario } from "../scenario.ts";
import type { ScenarioWorld } from "../scenario-world.ts";

const ACCOUNTS = Array.from({ length: 12 }, (_, at) => `account:${at}`);
const COUNT = "transfers";
const LIMIT_MS = 60_000;
const LOSS_MS_MAX = 2_000;

export const fleetFromBucket: Scenario = {
  name: "fleet-from-bucket",
  meaning:
    "all machines die during transfers: new ones restore the backup, once, although its writers and restorers fail",
  storage: "memory",
  shards: [2, 4],
  oneCluster: false,
  async run(world) {
    const { fleet } = world;
    const bucket = new VirtualBucket(fleet.clock, world.random.fork());
    const options = {
      backupTo: "bucket",
      restoreFrom: "bucket",
      backupFullIntervalMs: world.pick([3_000, 600_000]),
      backupRetentionMs: 5_000,
    };
    fleet.bucket = bucket;
    await world.found(3, () => options);
    const bank = new Bank(world);
    for (let left = world.pick([0, 1, 2]); left > 0; left--)
      world.later(world.drawMs(12_000), () => doubleShards(world));
    await world.pass(2_000);
    bucket.failureRate = world.pick([0, 0.1]);
    fleet.pause(await systemLeader(world), 2_000 + world.drawMs(4_000));
    await world.pass(7_000);
    bucket.failureRate = 0;
    world.lose(await systemLeader(world), "killed");
    await world.pass(1_000);
    await world.until("another node takes the backup over", LIMIT_MS, () =>
      fleet.lives.some(({ node }) => node.automaticBackups.ageMs < 500) ? null : "the backup is old",
    );
    await world.pass(3_000 + world.drawMs(3_000));
    const version = (await call(world, cacheOf(world).getVersioned(COUNT)))?.version ?? 0;
    const stored = bank.countAt(world.nowMs - LOSS_MS_MAX);
    bank.isOpen = false;
    for (const life of [...fleet.lives]) world.lose(life);
    await world.pass(1_000);

    world.watchAnew();
    bucket.failureRate = 1;
    const machines = [1, 2, 3].map(() => fleet.addMachine());
    const seeds = machines.map(({ address }) => address);
    for (const machine of machines) fleet.boot(machine, seeds, options);
    await world.pass(6_000);
    for (const life of fleet.lives) {
      const read = await call(world, memberProgram(life).cache.consistentGet(COUNT).catch(String));
      const isClosed = life.node.notReadyReason() !== null && read?.includes("restoring") === true;
      world.demand(isClosed, "a cluster that cannot read its backup serves nothing", () => `${read}`);
    }
    bucket.failureRate = 0;
    await interruptRestorer(world);

    const serving = () =>
      fleet.lives.find(
        ({ node, process }) => process.running && node.control.isListed && !isRestoring(node.control.map),
      );
    await world.until("the restore is completed", LIMIT_MS, () => (serving() ? null : "still restoring"));
    const { cache } = memberProgram(serving() as FleetLife);
    const restored = await call(world, cache.getVersioned(COUNT));
    const count = Number(restored?.value);
    world.demand(
      stored > 0 && count >= stored,
      "at most 2 s of writes are lost",
      () => `${count} of ${stored}`,
    );
    world.measure("transfers restored", count);
    world.demand((restored?.version ?? 0) > version, "versions keep rising");
    await call(world, cache.put(COUNT, "new"));
    await world.pass(8_000);
    await world.whole("the new cluster is healthy", LIMIT_MS);
    const now = await call(world, cacheOf(world).consistentGet(COUNT));
    world.demand(now === "new", "a late restorer changes nothing", () => `${now}`);
    const balances = await call(world, Promise.all(ACCOUNTS.map((key) => cacheOf(world).consistentGet(key))));
    const total = balances.reduce((sum, balance) => sum + Number(balance), 0);
    world.demand(total === 0, "each transfer is restored wholly or not at all", () => balances.join(" "));
    const keys = Array.from({ length: bank.begun }, (_, at) => `receipt:${at}`);
    const receipts = await call(world, Promise.all(keys.map((key) => cacheOf(world).consistentGet(key))));
    const found = receipts.filter((receipt) => receipt !== null).length;
    world.demand(found === count, "the backup has no gap", () => `${found} receipts of ${count} transfers`);
    world.workload.start();
    await world.pass(1_000);
  },
};

/** Transfers between accounts on different shards, which also count themselves. */
class Bank {
  isOpen = true;
  begun = 0;
  readonly #world: ScenarioWorld;
  readonly #acknowledgedAtMs: number[] = [];
  #busyUntilMs = 0;

  constructor(world: ScenarioWorld) {
    this.#world = world;
    this.#transfer();
  }

  countAt(timeMs: number): number {
    return this.#acknowledgedAtMs.filter((atMs) => atMs <= timeMs).length;
  }

  #transfer(): void {
    const world = this.#world;
    if (!this.isOpen) return;
    world.later(20 + world.drawMs(200), () => this.#transfer());
    // All transfers lock the counter, so they must not pile up.
    if (world.nowMs < this.#busyUntilMs) return;
    this.#busyUntilMs = world.nowMs + 2_000;
    const by = 1 + world.random.nextBelow(100);
    cacheOf(world)
      .transaction([
        { type: "increment", key: world.pick(ACCOUNTS), by },
        { type: "increment", key: world.pick(ACCOUNTS), by: -by },
        { type: "increment", key: COUNT, by: 1 },
        { type: "increment", key: `receipt:${this.begun++}`, by: 1 },
      ])
      .then(
        () => {
          this.#acknowledgedAtMs.push(world.nowMs);
          this.#busyUntilMs = 0;
        },
        (error: unknown) => {
          if (!(error instanceof CremaError)) throw error;
        },
      );
  }
}

/** Proposes a split directly, because the plan would refuse while a node is paused. The scenario does not depend on its success. */
function doubleShards(world: ScenarioWorld): void {
  const { control } = world.pick(world.fleet.lives.filter(({ process }) => process.running)).node;
  if (control.map === null || isRestoring(control.map)) return;
  const { shardCount, version } = control.map;
  const command = {
    type: "set-shard-target",
    target: 2 * shardCount,
    isPaused: false,
    mapVersion: version,
  } as const;
  control.system.propose(command, LIMIT_MS).catch((error: unknown) => {
    if (!(error instanceof CremaError)) throw error;
  });
}

/** Kills or pauses the restoring node soon after it has begun to write. */
async function interruptRestorer(world: ScenarioWorld): Promise<void> {
  const { fleet } = world;
  const find = () => fleet.lives.find(({ node }) => node.control.map?.shared?.restore.get(PENDING) !== "0");
  await fleet.clock.runUntil(() => find() !== undefined, LIMIT_MS);
  const restorer = find() ?? world.fail("a restore begins", "no node has reserved revisions");
  await world.pass(world.pick([0, world.drawMs(100)]));
  if (world.random.nextBelow(3) > 0) fleet.pause(restorer, 8_000);
  else {
    world.lose(restorer, "killed");
    world.bootNew({ backupTo: "bucket", restoreFrom: "bucket" });
  }
}

async function systemLeader(world: ScenarioWorld): Promise<FleetLife> {
  const find = () => world.fleet.lives.find(({ node }) => node.groups.get(SYSTEM_GROUP)?.isLeader);
  await world.until("the system group has a leader", LIMIT_MS, () => (find() ? null : "none"));
  return find() as FleetLife;
}

function cacheOf(world: ScenarioWorld) {
  return memberProgram(world.pick(world.fleet.lives.filter(({ process }) => process.running))).cache;
}

async function call<Result>(world: ScenarioWorld, work: Promise<Result>): Promise<Result> {
  await world.settled(work, "a call is answered", LIMIT_MS);
  return work.catch((error: unknown) => world.fail("a healthy cluster answers", String(error)));
}
