/**
 * In this episode, one member of a healthy fleet turns slow, recovers and relapses; or all turn slow together. The checker
 * `slow-member` bounds the latency through the other members, and the number of leadership moves.
 */

import { findMember, SLOW_CAUSES, type SlowCause, type Slowness } from "../../fleet/cluster/cluster-map.ts";
import { type GroupId, SYSTEM_GROUP } from "../../foundation/base/ids.ts";
import { sleep } from "../../foundation/ports/clock.ts";
import { findImbalance } from "../balance.ts";
import { stallRepeatedly } from "../faults/slow-faults.ts";
import type { FleetLife } from "../machine.ts";
import { pick } from "../pick.ts";
import { FleetGroups } from "../scenarios/fleet-groups.ts";
import type { Episode } from "./episode.ts";
import { RunOver } from "./one-history.ts";

const REQUEST_EVERY_MS = 100;
const KEYS = 32;
/** A member can be found slow for delays that ended this long ago. Such a verdict belongs to the time before the episode. */
const VERDICT_LAG_MS = 4_000;
const BASELINE_MS = 6_000;
const MOVED_WITHIN_MS = 15_000;
const MEASURED_MS = 10_000;
/**
 * This limit exceeds the longest time for which a slow member is kept from leading. The earlier random faults may have caused
 * such a hold.
 */
const RETURNED_WITHIN_MS = 660_000;
/** A group that is led from a stalling process may hold elections until the process is found slow. */
const TERMS_UNTIL_MOVED_MAX = 12;
/** The second hold is at least 5 s longer than the first. */
const GROWTH_MIN_MS = 2_500;

export async function playSlowMember(episode: Episode): Promise<void> {
  const { fleet, random, durable } = episode;
  const view = new FleetGroups(fleet);
  const shards = view.groups.filter((group) => group !== SYSTEM_GROUP);
  if (view.groups.some((group) => view.votersOf(group).length < 3)) return;
  await untilBalanced(episode, "leaderships return after the faults");
  await fleet.clock.runUntil(() => false, VERDICT_LAG_MS);
  await untilBalanced(episode, "leaderships return after a late verdict");
  const cause = pick(
    random,
    SLOW_CAUSES.filter((each) => durable || each !== "disk"),
  );
  const victim = view.leaderOf(pick(random, shards));
  if (victim === null) return;
  if (random.nextBelow(4) === 0) await allAreSlow(episode, view, cause);
  else await oneIsSlow(episode, view, cause, victim);
}

async function oneIsSlow(
  episode: Episode,
  view: FleetGroups,
  cause: SlowCause,
  victim: FleetLife,
): Promise<void> {
  const { fleet } = episode;
  const healthy = fleet.lives.filter((life) => life !== victim);
  const boundMs = 2 * Math.max(...(await latencies(episode, healthy, BASELINE_MS))) + 20;
  const holdsMs: number[] = [];
  for (const isRelapse of [false, true]) {
    episode.inject("slow-member", `${victim.name}: ${cause}`);
    const terms = view.terms();
    const heal = slowDown(episode, victim, cause, "alone");
    const hasMoved = (): boolean =>
      slownessOf(episode, victim)?.isRecovering === false &&
      view.groups.every((group) => view.leaderOf(group, healthy) !== null);
    await latencies(episode, healthy, MOVED_WITHIN_MS, hasMoved);
    demand(episode, hasMoved(), "a slow member loses its leaderships", victim.name);
    const named = slownessOf(episode, victim)?.cause;
    demand(episode, named === cause, "the cause of slowness is named", `${named} instead of ${cause}`);
    demandMoves(episode, view, terms, TERMS_UNTIL_MOVED_MAX);
    if (!isRelapse) await demandFast(episode, view, healthy, boundMs);
    heal();
    await episode.history.until(
      () => slownessOf(episode, victim)?.isRecovering !== false,
      RETURNED_WITHIN_MS,
    );
    const healedAtMs = fleet.nowMs;
    await untilBalanced(episode, "a member that has recovered gets its leaderships back");
    holdsMs.push(fleet.nowMs - healedAtMs);
  }
  const [first = 0, second = 0] = holdsMs;
  demand(episode, second > first + GROWTH_MIN_MS, "the hold grows after a relapse", `${holdsMs} ms`);
}

async function demandFast(
  episode: Episode,
  view: FleetGroups,
  healthy: readonly FleetLife[],
  boundMs: number,
): Promise<void> {
  // Members without a replica of a shard learn of its new leader with their next request.
  await latencies(episode, healthy, 2_000);
  const terms = view.terms();
  const times = await latencies(episode, healthy, MEASURED_MS);
  const late = times.filter((tookMs) => tookMs > boundMs).map(Math.round);
  const details = `${late.length} of ${times.length} took over ${Math.round(boundMs)} ms: ${late}`;
  demand(episode, late.length <= times.length / 50, "requests through healthy members stay fast", details);
  demandMoves(episode, view, terms, 0);
}

async function allAreSlow(episode: Episode, view: FleetGroups, cause: SlowCause): Promise<void> {
  const { lives } = episode.fleet;
  await latencies(episode, lives, BASELINE_MS);
  episode.inject("slow-member", `all: ${cause}`);
  const terms = view.terms();
  const heals = lives.map((life) => slowDown(episode, life, cause, "together"));
  const blamed = (): FleetLife | undefined => lives.find((life) => slownessOf(episode, life) !== undefined);
  await latencies(episode, lives, MOVED_WITHIN_MS, () => blamed() !== undefined);
  demand(episode, blamed() === undefined, "no member is slow when all are", `${blamed()?.name}`);
  demandMoves(episode, view, terms, 0);
  for (const heal of heals) heal();
  await untilBalanced(episode, "the cluster is healthy after all were slow");
}

/**
 * Makes a member slow, and returns a function that undoes it. When all members are slowed together, the delays stay below the
 * election timeout.
 */
function slowDown(
  { fleet, random }: Episode,
  life: FleetLife,
  cause: SlowCause,
  how: "alone" | "together",
): () => void {
  const isAlone = how === "alone";
  if (cause === "link") {
    fleet.network.slowDown(life.address, isAlone ? 180 : 30);
    return () => fleet.network.slowDown(life.address, 0);
  }
  const { disk } = life.host;
  if (cause === "disk" && disk !== null) {
    const before = disk.conditions;
    disk.setConditions({ syncMeanMs: isAlone ? 100 : 25, slowRate: 0 });
    return () => disk.setConditions(before);
  }
  let lasts = true;
  const pace = isAlone
    ? { stallMs: random.nextBetween(400, 900), everyMs: 1_500 }
    : { stallMs: 250, everyMs: 1_000 };
  const later = (delayMs: number, callback: () => void): void => void fleet.clock.setTimer(delayMs, callback);
  later(random.nextFloat() * 500, () => stallRepeatedly(fleet, life, pace, later, () => lasts));
  return () => {
    lasts = false;
  };
}

/**
 * Writes and reads through `lives` for `durationMs`, or until `isDone`. Returns the latencies, with infinity for a request that
 * fails or does not end.
 */
async function latencies(
  { fleet, random }: Episode,
  lives: readonly FleetLife[],
  durationMs: number,
  isDone = (): boolean => false,
): Promise<readonly number[]> {
  const times: number[] = [];
  const requests: Promise<void>[] = [];
  for (const endMs = fleet.nowMs + durationMs; fleet.nowMs < endMs && !isDone();) {
    const { process, node } = pick(random, lives);
    const [key, beganMs] = [`slow-${random.nextBelow(KEYS)}`, fleet.nowMs];
    const at = times.push(Number.POSITIVE_INFINITY) - 1;
    const send = (): Promise<unknown> =>
      at % 2 === 0 ? node.cache.put(key, "x") : node.cache.consistentGet(key);
    const sent = sleep(process, 0).then(send);
    requests.push(
      sent.then(() => {
        times[at] = fleet.nowMs - beganMs;
      }),
    );
    requests
      .at(-1)
      ?.catch((error: unknown) => fleet.trace.say(fleet.nowMs, "storm", `${key}: ${String(error)}`));
    await fleet.clock.runUntil(() => false, REQUEST_EVERY_MS);
  }
  if (!isDone()) await fleet.settle(Promise.allSettled(requests), MEASURED_MS);
  return times;
}

async function untilBalanced(episode: Episode, promise: string): Promise<void> {
  const { fleet, history } = episode;
  const missing = (): string | null =>
    fleet.lives.find((life) => slownessOf(episode, life) !== undefined)?.name ?? findImbalance(fleet);
  await history.until(() => missing() === null, RETURNED_WITHIN_MS);
  demand(episode, missing() === null, promise, `${missing()}`);
}

function slownessOf({ fleet }: Episode, { node }: FleetLife): Slowness | undefined {
  const map = fleet.lives[0]?.node.control.map ?? null;
  return map === null ? undefined : findMember(map, node.nodeId)?.slowness;
}

function demandMoves(
  episode: Episode,
  view: FleetGroups,
  before: ReadonlyMap<GroupId, number>,
  most: number,
): void {
  for (const [group, term] of view.terms()) {
    const moves = term - (before.get(group) ?? term);
    demand(
      episode,
      moves <= most,
      "leaderships move seldom",
      `group ${group}: ${moves} terms, at most ${most}`,
    );
  }
}

function demand({ judge }: Episode, holds: boolean, promise: string, details: string): void {
  if (!holds) judge.fail("slow-member", promise, details, judge.everybody());
  if (judge.failure !== null) throw new RunOver(promise);
}
