/**
 * Clients give hash fields a TTL and read them, while wall clocks are wrong and jump, nodes restart or are cut off, and a new node receives
 * snapshots. Afterwards every replica must have removed the expired fields, although no client reads them.
 */

import { shardId } from "../../foundation/base/ids.ts";
import { isExpiringHash } from "../../storage/store/collections/hash.ts";
import { ExpiringFields } from "../checkers/expiring-fields.ts";
import { ask } from "../faults/asking-clients.ts";
import { CLOCK_DRIFT_MAX } from "../faults/clock-faults.ts";
import type { FleetLife } from "../machine.ts";
import { ENTRY } from "../virtual-process.ts";
import type { Scenario } from "./scenario.ts";
import type { ScenarioWorld } from "./scenario-world.ts";

const HOUR_MS = 3_600_000;
const SHARDS = 2;
const KEYS = ["fields-1", "fields-2", "fields-3", "fields-4", "fields-5", "fields-6"];
/** More fields than one removal handles. Only the first key gets such batches, so the others stay small. */
const LARGE_BATCH = 1_100;
const TTL_MS = { min: 50, max: 6_000 };
const LATE_MS = 2_000;
const REQUEST_EVERY_MS = 40;
const FAULT_MS = 2_500;
const TIMEOUT_MS = 3_000;
const WHOLE_LIMIT_MS = 60_000;

export const fieldExpiry: Scenario = {
  name: "field-expiry",
  meaning:
    "hash fields expire while clocks jump and leaders change: on time, at one moment, for good, and on every replica",
  storage: "either",
  shards: [SHARDS],
  clockDriftMax: CLOCK_DRIFT_MAX,
  async run(world) {
    const { fleet, random } = world;
    await world.found(3, (machine) => {
      const rate = 1 + (random.nextFloat() * 2 - 1) * CLOCK_DRIFT_MAX;
      machine.clocks = { wallSkewMs: world.drawMs(2 * HOUR_MS) - HOUR_MS, rate };
      return {};
    });
    world.workload.start();
    const checker = new ExpiringFields({ clockDriftMax: CLOCK_DRIFT_MAX, lateMs: LATE_MS });
    for (const fault of random.shuffle([restart, isolate, join])) {
      for (const life of fleet.lives) life.process.wallSkewMs += world.drawMs(2 * HOUR_MS) - HOUR_MS;
      await sendRequests(world, checker, 1_000);
      const repair = fault(world, world.pick(fleet.lives));
      await sendRequests(world, checker, FAULT_MS);
      repair();
      await sendRequests(world, checker, 1_000);
      await world.whole("the cluster is healthy after a fault", WHOLE_LIMIT_MS);
    }
    await world.pass(TIMEOUT_MS + TTL_MS.max + LATE_MS);
    demandRemoved(world);
    const reads = Promise.all(KEYS.map((key) => read(world, checker, world.reader(), key)));
    await world.settled(reads, "reads are answered", 2 * TIMEOUT_MS);
    demandRight(world, checker);
    const { present, gone } = checker.sightings;
    world.demand(present > 0 && gone > 0, "clients see fields before and after their expiry");
    world.measure("batches of fields", checker.batches.length);
  },
};

/** Kills `victim`. Like the other faults, it returns a function that repairs the fault. */
function restart(world: ScenarioWorld, victim: FleetLife): () => void {
  world.fleet.kill(victim, "killed");
  return () => void world.fleet.boot(victim.host, world.livingSeeds());
}

function isolate({ fleet }: ScenarioWorld, victim: FleetLife): () => void {
  for (const other of fleet.lives)
    if (other !== victim) fleet.network.partition(victim.address, other.address);
  return () => fleet.network.heal();
}

function join(world: ScenarioWorld): () => void {
  world.bootNew();
  return () => {};
}

async function sendRequests(world: ScenarioWorld, checker: ExpiringFields, forMs: number): Promise<void> {
  for (const untilMs = world.nowMs + forMs; world.nowMs < untilMs; await world.pass(REQUEST_EVERY_MS)) {
    const life = world.reader();
    const request = world.pick([write, write, read, read, read, persist]);
    const key = world.pick(KEYS);
    life.process.enter(ENTRY.client, 0, () => void request(world, checker, life, key));
    demandRight(world, checker);
  }
}

async function write(
  world: ScenarioWorld,
  checker: ExpiringFields,
  life: FleetLife,
  key: string,
): Promise<void> {
  const { random } = world;
  const size = key === KEYS[0] && random.nextBelow(3) === 0 ? LARGE_BATCH : random.nextBetween(1, 3);
  const batch = checker.add(key, size, random.nextBetween(TTL_MS.min, TTL_MS.max), world.nowMs);
  const args = ["HSETEX", key, "PX", `${batch.ttlMs}`, "FIELDS", `${size}`];
  const reply = await ask(
    life,
    { args: args.concat(batch.fields.flatMap((field) => [field, "v"])) },
    "write",
    TIMEOUT_MS,
  );
  if (reply === 1) batch.acknowledgedMs = world.nowMs;
}

async function read(
  world: ScenarioWorld,
  checker: ExpiringFields,
  life: FleetLife,
  key: string,
): Promise<void> {
  const sentMs = world.nowMs;
  const reply = await ask(life, { args: ["HKEYS", key] }, "read", TIMEOUT_MS);
  if (Array.isArray(reply)) checker.read(key, reply as string[], sentMs, world.nowMs);
}

/** Races HPERSIST with the expiry of a recent batch. */
async function persist(
  world: ScenarioWorld,
  checker: ExpiringFields,
  life: FleetLife,
  key: string,
): Promise<void> {
  const recent = checker.batches.filter((batch) => batch.key === key && !batch.mayPersist).slice(-4);
  if (recent.length === 0) return;
  const batch = world.pick(recent);
  batch.mayPersist = true;
  const sentMs = world.nowMs;
  const reply = await ask(
    life,
    { args: ["HPERSIST", key, "FIELDS", "1", batch.fields[0] as string] },
    "write",
    TIMEOUT_MS,
  );
  if (!Array.isArray(reply)) return;
  checker.saw(batch, reply[0] === 1, sentMs, world.nowMs);
  if (reply[0] === 1) batch.persistedMs = world.nowMs;
}

function demandRight(world: ScenarioWorld, { problem }: ExpiringFields): void {
  world.demand(problem === null, "fields expire on time, together and for good", () => problem ?? "");
}

function demandRemoved(world: ScenarioWorld): void {
  for (const life of world.fleet.lives)
    for (let shard = 0; shard < SHARDS; shard++) {
      const snapshot = life.node.shards.machine(shardId(shard))?.cache.beginWholeSnapshot();
      for (const record of snapshot?.next(Number.POSITIVE_INFINITY)?.records ?? [])
        world.demand(
          record.type !== "entry" || !isExpiringHash(record.value),
          "leaders remove expired fields",
          () => `${life.name} still holds some in shard ${shard}`,
        );
    }
}
