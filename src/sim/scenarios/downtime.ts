/**
 * Time passes for keys with a TTL while no leader counts it: the leader of an idle shard dies, a majority is lost, the whole fleet is down. Wall
 * clocks disagree by up to an hour, and one of them jumps during the downtime.
 *
 * After each phase the remaining TTL of every key must match real time. It may be longer by the margin of a step (100 ms), the round trips of
 * two clock readings and the delay of one entry, for each of the leaders so far: 2 s in all. It is never shorter, except by drift.
 */
import { CremaError } from "../../foundation/base/errors.ts";
import { promisedReply } from "../../requests/contracts/promised-reply.ts";
import { outcomeOf } from "../faults/checked-workload.ts";
import { CLOCK_DRIFT_MAX } from "../faults/clock-faults.ts";
import type { FleetLife } from "../machine.ts";
import type { Scenario } from "./scenario.ts";
import type { ScenarioWorld } from "./scenario-world.ts";

const HOUR_MS = 3_600_000;
const KEYS = 16;
const LONG_TTL_MS = 10 * HOUR_MS;
const SHORT_TTL_MS = 4_000;
const LATE_MS = 2_000;
const IDLE_MS = { min: 8_000, max: 15_000 };
const DOWN_MS = { min: 8_000, max: 600_000 };
const STARTS_WITHIN_MS = 500;
const ANSWER_LIMIT_MS = 10_000;
const WHOLE_LIMIT_MS = 60_000;

/** Keys that were written between two moments of real time. */
interface Written {
  readonly keys: readonly string[];
  readonly ttlMs: number;
  readonly sentMs: number;
  readonly answeredMs: number;
}

export const downtime: Scenario = {
  name: "downtime",
  meaning:
    "leaders die, a majority is lost, and all nodes stop while one wall clock jumps: TTLs follow real time",
  storage: "disk",
  clockDriftMax: CLOCK_DRIFT_MAX,
  async run(world) {
    const { fleet, random } = world;
    await world.found(world.pick([1, 3, 3, 5] as const), (machine) => {
      const rate = 1 + (random.nextFloat() * 2 - 1) * CLOCK_DRIFT_MAX;
      machine.clocks = { wallSkewMs: world.drawMs(2 * HOUR_MS) - HOUR_MS, rate };
      return {};
    });
    const lasting = await write(world, "lasting", LONG_TTL_MS);
    if (fleet.machines.length > 1) await loseIdleLeader(world, lasting);
    const short = await write(world, "short", SHORT_TTL_MS);
    // Let the survivor's replicas apply the keys before the other nodes are killed.
    await world.pass(1_000);
    const [survivor, ...others] = random.shuffle([...fleet.lives]) as [FleetLife, ...FleetLife[]];
    if (random.nextBelow(2) === 0) {
      for (const life of others) fleet.kill(life, world.drawManner());
      await world.pass(SHORT_TTL_MS);
      demandHidden(world, [survivor], short, "without a majority");
    }
    await stopAndStart(world, short);
    await demandRemaining(world, short, "after downtime");
    await demandRemaining(world, lasting, "after downtime");
    await stopInTransaction(world, world.pick([SHORT_TTL_MS, LONG_TTL_MS]));
    world.workload.start();
    await world.pass(2_000);
  },
};

async function write(world: ScenarioWorld, name: string, ttlMs: number): Promise<Written> {
  const keys = Array.from({ length: KEYS }, (_, at) => `${name}-${at}`);
  const sentMs = world.nowMs;
  const puts = Promise.all(keys.map((key) => world.reader().node.cache.put(key, "alive", { ttlMs })));
  await world.settled(puts, "writes are answered", ANSWER_LIMIT_MS);
  await puts;
  return { keys, ttlMs, sentMs, answeredMs: world.nowMs };
}

/** Kills a node after an idle period, so that the next leader finds only an old stamp in the log. */
async function loseIdleLeader(world: ScenarioWorld, written: Written): Promise<void> {
  const { fleet, random } = world;
  await world.pass(random.nextBetween(IDLE_MS.min, IDLE_MS.max));
  const victim = world.pick(fleet.lives);
  fleet.kill(victim, world.drawManner());
  await world.pass(4_000);
  fleet.boot(victim.host, world.livingSeeds());
  await world.whole("the cluster is healthy after a restart", WHOLE_LIMIT_MS);
  await demandRemaining(world, written, "after a change of leaders");
}

/** Restarts the whole fleet. `expired` must stay hidden from local reads at every moment of the start. */
async function stopAndStart(world: ScenarioWorld, expired: Written): Promise<void> {
  const { fleet, random } = world;
  const seeds = fleet.machines.slice(0, 3).map(({ address }) => address);
  for (const life of fleet.lives) fleet.kill(life, world.drawManner());
  await world.pass(random.nextBetween(DOWN_MS.min, DOWN_MS.max));
  // A single machine has no second clock.
  const wrong = fleet.machines.length > 1 ? world.pick(fleet.machines) : null;
  if (wrong !== null) {
    const byMs = world.pick([HOUR_MS, -HOUR_MS]);
    wrong.clocks = { ...wrong.clocks, wallSkewMs: (wrong.clocks.wallSkewMs ?? 0) + byMs };
    world.say(`the wall clock of machine ${wrong.number} jumps by ${byMs / 1_000} s`);
  }
  for (const machine of fleet.machines)
    world.later(world.drawMs(STARTS_WITHIN_MS), () => void fleet.boot(machine, seeds));
  for (const untilMs = world.nowMs + 5_000; world.nowMs < untilMs; await world.pass(10))
    demandHidden(
      world,
      fleet.lives.filter(({ host }) => host !== wrong),
      expired,
      "during a restart",
    );
  await world.whole("the cluster is healthy after its downtime", WHOLE_LIMIT_MS);
}

/** Kills all nodes at the reply to a transaction across shards, when only the deciding shard has applied its part. */
async function stopInTransaction(world: ScenarioWorld, ttlMs: number): Promise<void> {
  const { fleet, random } = world;
  const { router } = world.reader().node;
  const keys = Array.from({ length: KEYS }, (_, at) => `prepared-${at}`);
  const set = { type: "set", value: "alive", ttlMs, condition: "always", expectedVersion: 0 } as const;
  const steps = keys.map((key) => ({
    shard: router.shardOf(key),
    command: { ...set, key, returnOld: false },
    query: null,
    ignoresVersion: true,
  }));
  const sentMs = world.nowMs;
  const stopped = promisedReply((sink) => router.transact(steps, [], ANSWER_LIMIT_MS, sink)).then(() => {
    for (const life of fleet.lives) fleet.kill(life, "killed");
    return world.nowMs;
  });
  await world.settled(stopped, "a transaction is answered", ANSWER_LIMIT_MS);
  const answeredMs = await stopped;
  await world.pass(random.nextBetween(DOWN_MS.min, DOWN_MS.max));
  const seeds = fleet.machines.slice(0, 3).map(({ address }) => address);
  for (const machine of fleet.machines) fleet.boot(machine, seeds);
  await world.whole("the cluster is healthy after its downtime", WHOLE_LIMIT_MS);
  await demandRemaining(world, { keys, ttlMs, sentMs, answeredMs }, "in a transaction that a restart ends");
}

function demandHidden(
  world: ScenarioWorld,
  lives: readonly FleetLife[],
  { keys }: Written,
  when: string,
): void {
  for (const life of lives) {
    const shown = keys.filter((key) => shows(life, key));
    world.demand(
      shown.length === 0,
      `a local read hides expired keys ${when}`,
      () => `${life.name} shows ${shown.join(" ")}`,
    );
  }
}

/** Whether the replica shows `key` at any age, as it must be asked while it has no leader. */
function shows({ node }: FleetLife, key: string): boolean {
  try {
    return typeof node.shards.readNow(node.router.shardOf(key), { type: "get", key }, "stale") === "string";
  } catch (error) {
    if (error instanceof CremaError) return false;
    throw error;
  }
}

async function demandRemaining(
  world: ScenarioWorld,
  { keys, ttlMs, sentMs, answeredMs }: Written,
  when: string,
): Promise<void> {
  const askedMs = world.nowMs;
  const reads = Promise.all(keys.map((key) => outcomeOf(world.reader().node.cache.getVersioned(key))));
  await world.settled(reads, "reads are answered", ANSWER_LIMIT_MS);
  const driftMs = (world.nowMs - sentMs) * CLOCK_DRIFT_MAX + 2;
  const leastMs = sentMs + ttlMs - world.nowMs - driftMs;
  const mostMs = answeredMs + ttlMs - askedMs + driftMs;
  for (const [at, found] of (await reads).entries()) {
    if (found instanceof CremaError) world.fail("a healthy cluster responds", found.message);
    const remainingMs = found === null ? Math.min(0, mostMs) : (found.ttlMs ?? Number.POSITIVE_INFINITY);
    const details = (): string =>
      `${keys[at]} has ${remainingMs} ms left instead of ${leastMs.toFixed(0)} to ${mostMs.toFixed(0)}`;
    world.demand(remainingMs >= leastMs, `no key expires early ${when}`, details);
    world.demand(remainingMs <= mostMs + LATE_MS, `a TTL follows real time ${when}`, details);
    world.measure(`late ${when} (ms)`, Math.max(0, remainingMs - mostMs));
  }
}
