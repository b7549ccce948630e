/** This episode plays ordinary operations on a fleet, none of which may cost a write or a majority. */
import type { FleetLife } from "../machine.ts";
import { pick } from "../pick.ts";
import { type Episode, namesOf, runningSeeds } from "./episode.ts";

const READY_LIMIT_MS = 90_000;
const STOP_LIMIT_MS = 120_000;
const STOPS_WITHIN_MS = 1_500;
const NEW_MACHINES = 3;
const LAG_MS = 300;
const LAGGED_WRITES = 8;
const LATE_MS = 4_000;

/** Plays one of the operations that the fleet allows. */
export async function playTurnover(episode: Episode): Promise<void> {
  const { fleet, random, durable } = episode;
  if (!fleet.lives.every(({ node }) => node.control.map?.shards.every(({ wanted }) => wanted.length === 3)))
    return;
  episode.history.startWriting();
  await pick(random, durable ? [replaceWhenReady, stopOldMachines, loseLogEnd] : [replaceWhenReady])(episode);
}

/** Each node is killed as soon as the replacement of the one before is ready. */
async function replaceWhenReady(episode: Episode): Promise<void> {
  const { fleet, history, random } = episode;
  for (const { host } of random.shuffle([...fleet.lives]).slice(0, 3)) {
    if (host.life === null) continue;
    const keepsAddress = random.nextBelow(2) === 0;
    episode.inject("turnover", `${host.life.name} is killed and replaced`);
    fleet.kill(host.life, random.nextBelow(2) === 0 ? "killed" : "power-lost");
    fleet.replaceDisk(host);
    if (!keepsAddress) fleet.readdress(host);
    fleet.boot(host, runningSeeds(episode, host));
    const isReady = await history.until(() => host.life?.node.notReadyReason() === null, READY_LIMIT_MS);
    history.demand(isReady, "a replacement becomes ready", () => `${host.life?.node.notReadyReason()}`);
  }
  await history.audit("a rolling replacement");
}

/** New machines join, and all old ones get SIGTERM at about the same time. They never return. */
async function stopOldMachines(episode: Episode): Promise<void> {
  const { fleet, history, random } = episode;
  const old = fleet.lives;
  for (let added = 0; added < NEW_MACHINES; added++) {
    const machine = fleet.addMachine();
    fleet.boot(machine, runningSeeds(episode, machine));
  }
  await history.audit("new machines have joined");
  history.startWriting();
  episode.inject("turnover", `${namesOf(old.map(({ host }) => host))} are stopped`);
  const withinMs = random.nextFloat() ** 2 * STOPS_WITHIN_MS;
  for (const life of old) fleet.clock.setTimer(random.nextFloat() * withinMs, () => void fleet.stop(life));
  const isGone = ({ host }: FleetLife): boolean => host.life === null;
  history.demand(await history.until(() => old.every(isGone), STOP_LIMIT_MS), "stopped nodes exit");
  for (const { host } of old) host.lost = true;
  await history.audit("the stop of the old machines");
}

/** One voter misses writes, another loses them with the end of its log, and the third returns last. */
async function loseLogEnd(episode: Episode): Promise<void> {
  const { fleet, history, judge, random } = episode;
  const writer = pick(random, fleet.lives);
  const tag = `{${random.nextBelow(100)}}`;
  const voters = writer.node.control.map?.shards[writer.node.router.shardOf(tag)]?.wanted ?? [];
  const [behind, damaged, intact] = random.shuffle(
    fleet.lives.filter(({ node }) => voters.includes(node.nodeId)),
  );
  const disk = damaged?.host.disk;
  if (behind === undefined || damaged === undefined || intact === undefined || disk == null)
    return history.audit("nothing");
  // The checks of Raft would report a forgotten entry first, and this episode is about the writes.
  judge.allowForks();
  episode.inject(
    "turnover",
    `${behind.name} lags, ${damaged.name} loses what it lacks, and ${intact.name} is late`,
  );
  const machines = fleet.lives.map(({ host }) => host);
  await fleet.settle(fleet.stop(behind), STOP_LIMIT_MS);
  const kept = disk.recordCount;
  for (let count = 0; count < LAGGED_WRITES; count++) history.write(intact, tag);
  await history.pass(LAG_MS);
  for (const life of fleet.lives) fleet.kill(life, "killed");
  disk.cut(kept);
  const seeds = machines.map(({ name }) => name);
  for (const machine of machines) if (machine !== intact.host) fleet.boot(machine, seeds);
  await history.pass(LATE_MS);
  if (behind.host.life !== null) await history.auditDegraded("the damage of one log", behind.host.life);
  fleet.boot(intact.host, seeds);
  await history.audit("the damage of one log");
}
