/**
 * In this episode, the fleet is replaced by machines with unequal memory limits, and filled with data of which a part has hash
 * tags. Machines then join, stop and crash. The data would always fit, so the checker `room` requires that no machine exceeds its
 * limit and no write is refused.
 */
import { ShardMachine } from "../../requests/replica/shard-machine.ts";
import { whatIsMissing } from "../calm.ts";
import type { FleetLife } from "../machine.ts";
import { pick } from "../pick.ts";
import { type Episode, failureOf, runningSeeds } from "./episode.ts";

const SMALLEST_BYTES = 1024 * 1024;
const SIZE_FACTORS = [1, 1, 1, 1.5, 2, 4] as const;
/** A fleet of this size gets as many equal machines instead. Two shards fill them evenly, and only the loss of one shows that two are too few. */
const EQUAL_MACHINES = 6;
const VALUE_BYTES = 8_000;
/** The data grows in this many steps, between which the planner has time to act. */
const GROWTH_STEPS = 8;
/** Each hash tag holds this share of the smallest machine. */
const TAG_FILL = 0.15;
const EVENTS = 3;
/** The fleet counts as settled once its map has not changed for this long, which is more than two polls of the sizes. */
const QUIET_MS = 4_500;
const LIMIT_MS = 240_000;

export async function playUnequalFleet(episode: Episode): Promise<void> {
  const { fleet, history, random } = episode;
  const old = fleet.lives;
  const isOrdinary = ({ node }: FleetLife): boolean =>
    node.worker === undefined &&
    node.options.zone === "" &&
    node.control.map?.replicationFactor === 3 &&
    storedBytes(node) < SMALLEST_BYTES / 8;
  if (!old.every(isOrdinary)) return;
  const evictionPolicy = pick(random, ["none", "lru"] as const);
  const areEqual = old.length === EQUAL_MACHINES;
  const add = (): FleetLife => {
    const machine = fleet.addMachine();
    const maxMemoryBytes = (areEqual ? 1 : pick(random, SIZE_FACTORS)) * SMALLEST_BYTES;
    return fleet.boot(machine, runningSeeds(episode, machine), { maxMemoryBytes, evictionPolicy });
  };
  const machines = areEqual ? EQUAL_MACHINES : random.nextBetween(4, 7);
  const limits = Array.from({ length: machines }, () => add().node.options.maxMemoryBytes);
  episode.inject("unequal-fleet", `machines with ${limits.map((bytes) => bytes / 1024).join(", ")} KiB`);
  await history.audit("unequal machines have joined");
  for (const life of old) void fleet.leave(life);
  await settle(episode);
  await call(episode, pick(random, fleet.lives).node.resharding.run({ shards: "auto" }));

  const keys = await fill(episode, (0.5 + 0.25 * random.nextFloat()) * capacityAfterLoss(limits));
  for (let event = 0; event < EVENTS; event++) {
    const victim = pick(random, fleet.lives);
    const staying = fleet.lives
      .filter((life) => life !== victim)
      .map(({ node }) => node.options.maxMemoryBytes);
    if (staying.length < 3 || capacityOf(staying) < capacityAfterLoss(limits)) {
      episode.inject("unequal-fleet", `${add().name} joins`);
    } else if (random.nextBelow(2) === 0) {
      episode.inject("unequal-fleet", `${victim.name} leaves`);
      void fleet.leave(victim);
    } else {
      episode.inject("unequal-fleet", `${victim.name} is lost`);
      fleet.kill(victim, "power-lost");
      victim.host.lost = true;
    }
    await settle(episode);
  }
  const { cache } = pick(random, fleet.lives).node;
  const values = await call(episode, Promise.all(keys.map((key) => cache.consistentGet(key))));
  demand(episode, !values.includes(null), "no key is lost while the fleet has room", "a key is missing");
}

/** Stores about `bytes`, and returns the keys. */
async function fill(episode: Episode, bytes: number): Promise<readonly string[]> {
  const { fleet, random } = episode;
  const count = Math.floor((bytes - SMALLEST_BYTES / 8) / (1.05 * VALUE_BYTES));
  const tagged = Math.floor((TAG_FILL * SMALLEST_BYTES) / VALUE_BYTES);
  const tags = random.nextBelow(5);
  const keys = random.shuffle(
    Array.from({ length: count }, (_, at) =>
      at < tags * tagged ? `{tenant-${at % tags}}:${at}` : `row:${at}`,
    ),
  );
  const value = new Uint8Array(VALUE_BYTES);
  for (let step = 0; step < GROWTH_STEPS; step++) {
    const { cache } = pick(random, fleet.lives).node;
    const write = async (): Promise<void> => {
      for (const key of keys.filter((_, at) => at % GROWTH_STEPS === step)) await cache.put(key, value);
    };
    await call(episode, write());
    await settle(episode);
  }
  return keys;
}

/** Waits until the fleet is healthy and its map has not changed for a while. */
async function settle(episode: Episode): Promise<void> {
  const { fleet, history } = episode;
  let changed = { version: 0, atMs: fleet.nowMs };
  const isSettled = (): boolean => {
    checkRoom(episode);
    const version = fleet.lives[0]?.node.control.map?.version ?? 0;
    if (version !== changed.version) changed = { version, atMs: fleet.nowMs };
    return fleet.nowMs - changed.atMs >= QUIET_MS && whatIsMissing(fleet) === null;
  };
  const hasSettled = await history.until(isSettled, LIMIT_MS);
  demand(episode, hasSettled, "the plan comes to an end", whatIsMissing(fleet) ?? "the map keeps changing");
}

/** The checker `room` fails the run if a machine exceeds its memory limit. */
export function checkRoom({ fleet, judge }: Episode): void {
  for (const { name, node } of fleet.lives)
    if (node.capacity.usedShare > 1) {
      const details = `${name} is ${Math.round(100 * node.capacity.usedShare)} % full`;
      judge.fail("room", "no machine is overfilled while the fleet has room", details, [name]);
    }
}

async function call<Result>(episode: Episode, work: Promise<Result>): Promise<Result> {
  const failure = await failureOf(episode, work, LIMIT_MS);
  demand(episode, failure === null, "no request fails while the fleet has room", `${failure}`);
  return work;
}

function demand({ judge, history }: Episode, holds: boolean, promise: string, details: string): void {
  if (!holds) judge.fail("room", promise, details, judge.everybody());
  history.demand(true, promise);
}

/** The most data of which machines with these `limits` can hold three copies. */
function capacityOf(limits: readonly number[]): number {
  const sorted = limits.toSorted((left, right) => right - left);
  // A machine holds one copy at most, so the largest may not be filled.
  const shared = (from: number): number =>
    sorted.slice(from).reduce((sum, each) => sum + each, 0) / (3 - from);
  return Math.min(shared(0), shared(1), shared(2));
}

function capacityAfterLoss(limits: readonly number[]): number {
  return capacityOf(limits.toSorted((left, right) => right - left).slice(1));
}

/** An estimate of the data in the whole cluster, from the replicas of `node`. */
function storedBytes({ groups, control }: FleetLife["node"]): number {
  const sizes = [...groups.groups()].flatMap(({ machine }) =>
    machine instanceof ShardMachine ? machine.cache.accountedBytes : [],
  );
  return Math.max(0, ...sizes) * (control.map?.shardCount ?? 0);
}
