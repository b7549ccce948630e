/**
 * In this episode, programs open a node each, call `join` with any lists at any times, and then leave in any order while they are
 * busy.
 */

import { CremaError } from "../../foundation/base/errors.ts";
import { sleep } from "../../foundation/ports/clock.ts";
import type { Machine } from "../machine.ts";
import { pick } from "../pick.ts";
import { type Episode, namesOf } from "./episode.ts";

const OPEN_LIMIT_MS = 15_000;
const JOIN_TIMEOUT_MS = 20_000;
const CALLS_WITHIN_MS = [0, 5, 100, 2_000];
const LEAVE_LIMIT_MS = 20_000;
const BUSY_LOOPS = 3;
const BUSY_PAUSE_MS = 1;
const KEY = "own-data";

export async function playJoiningPrograms(episode: Episode): Promise<void> {
  const { fleet, history, judge, random } = episode;
  judge.allowForks();
  const member = pick(random, fleet.members).host;
  const programs = Array.from({ length: random.nextBetween(2, 4) }, () => fleet.addMachine());
  for (const machine of programs) fleet.boot(machine, [], { shards: 1, backupTo: "" });
  await demandServing(episode, programs, "a program without seeds founds a cluster");
  const owner = random.nextBelow(3) === 0 ? pick(random, programs) : null;
  if (owner?.life != null) await fleet.settle(owner.life.node.cache.put(KEY, "kept"), OPEN_LIMIT_MS);

  const known = random.nextBelow(4) === 0 ? [...programs, member] : programs;
  const isSameList = random.nextBelow(2) === 0;
  const mustResolve = isSameList && (owner === null || known === programs);
  const withinMs = pick(random, CALLS_WITHIN_MS);
  const calls = programs.map(async (machine) => {
    const named = isSameList ? known : random.shuffle([...known]).slice(random.nextBelow(known.length));
    await sleep(fleet.clock, random.nextFloat() * withinMs);
    return join(episode, machine, named, mustResolve);
  });
  const results = Promise.all(calls);
  history.demand(await fleet.settle(results, 2 * JOIN_TIMEOUT_MS), "every join ends");
  const wrong = (await results).find((result) => result !== null);
  history.demand(
    wrong === undefined,
    "a join puts its node into one cluster with those that it names",
    () => `${wrong}`,
  );
  await demandServing(episode, programs, "every program serves after the joins");
  if (owner?.life != null) {
    const read = owner.life.node.cache.consistentGet(KEY);
    await fleet.settle(read, OPEN_LIMIT_MS);
    history.demand((await read) === "kept", "a join discards no data");
  }
  for (const machine of random.shuffle([...programs])) await leaveBusy(episode, machine, member);
  await history.audit("programs have joined and left");
}

async function demandServing(
  { history }: Episode,
  programs: readonly Machine[],
  promise: string,
): Promise<void> {
  const reasons = (): readonly (string | null)[] =>
    programs.map(({ life }) => (life === null ? "it does not run" : life.node.notReadyReason()));
  const serves = await history.until(() => reasons().every((reason) => reason === null), OPEN_LIMIT_MS);
  history.demand(serves, promise, () => reasons().join("; "));
}

/** Joins `machine` with the `named` machines. Resolves with a description of the violation, or null if the outcome is correct. */
async function join(
  episode: Episode,
  machine: Machine,
  named: readonly Machine[],
  mustResolve: boolean,
): Promise<string | null> {
  episode.inject("joining-programs", `m${machine.number} joins ${namesOf(named)}`);
  const addresses = named.map(({ life, address }) => life?.node.address ?? address);
  try {
    await episode.fleet.join(machine, addresses, JOIN_TIMEOUT_MS);
  } catch (error) {
    if (!(error instanceof CremaError)) throw error;
    return mustResolve || error.code !== "CREMA_CLUSTER_MISMATCH"
      ? `the join of m${machine.number} failed: ${error.message}`
      : null;
  }
  const members = machine.life?.node.control.map?.members.map(({ nodeId }) => nodeId) ?? [];
  const apart = named.filter(
    (other) => other !== machine && !members.some((nodeId) => nodeId === other.life?.node.nodeId),
  );
  return apart.length === 0 ? null : `the join of m${machine.number} resolved without ${namesOf(apart)}`;
}

async function leaveBusy(episode: Episode, machine: Machine, member: Machine): Promise<void> {
  const { fleet, history } = episode;
  const { life } = machine;
  if (life === null) return;
  const ambiguous: string[] = [];
  const increment = (): void => {
    const again = (): void => void life.process.setTimer(BUSY_PAUSE_MS, increment);
    life.node.cache.increment("busy", 1).then(again, (error: unknown) => {
      if (!(error instanceof CremaError) || error.ambiguous) ambiguous.push(String(error));
    });
  };
  for (let loop = 0; loop < BUSY_LOOPS; loop++) increment();
  episode.inject("joining-programs", `${life.name} leaves while it is busy`);
  history.demand(
    await fleet.settle(fleet.leave(life), LEAVE_LIMIT_MS),
    "a busy program leaves in time",
    () => life.name,
  );
  history.demand(ambiguous.length === 0, "a leave cuts off no accepted write", () => ambiguous.join("; "));
  const late = fleet.join(machine, [member.address], JOIN_TIMEOUT_MS).then(
    () => "it resolved",
    (error: unknown) => (error instanceof CremaError ? error.code : String(error)),
  );
  await fleet.settle(late, JOIN_TIMEOUT_MS);
  history.demand((await late) === "CREMA_CLOSED", "a join after a leave is refused");
}
