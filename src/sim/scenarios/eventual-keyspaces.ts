/**
 * Members and clients write eventual keyspaces in a storm, while settings change and disks are slow or fail. `FleetReplicas` checks every dropped
 * copy and every timestamp. Once the fleet has healed, all members must read the same, and the checkers `eventual-refusals` and `eventual-history`
 * compare that with what the programs were answered.
 */
import { KINDS } from "../../keyspaces/eventual/collection.ts";
import { REPAIR_INTERVAL_MS } from "../../keyspaces/eventual/repair.ts";
import { TOMBSTONES_KEPT_MS } from "../../keyspaces/eventual/replica.ts";
import { Keyspaces } from "../../library/eventual-api/keyspaces.ts";
import { LocalKeyspaces } from "../../library/eventual-api/local-keyspaces.ts";
import { FleetReplicas } from "../eventual-fleet/fleet-replicas.ts";
import type { Contents } from "../eventual-fleet/keyspace-books.ts";
import {
  contentsOf,
  KEYSPACES,
  type KeyspaceName,
  KeyspaceWorkload,
} from "../eventual-fleet/keyspace-workload.ts";
import { drawDurationMs, drawLife, type Fault } from "../faults/fault.ts";
import { FLEET_FAULTS } from "../faults/fleet-faults.ts";
import { MESSAGE_FAULTS } from "../faults/message-faults.ts";
import { bootLater, processFaults } from "../faults/process-faults.ts";
import { programsFault } from "../faults/program-faults.ts";
import { Storm } from "../faults/storm.ts";
import { WAY_FAULTS } from "../faults/way-faults.ts";
import type { Machine } from "../machine.ts";
import type { Scenario } from "./scenario.ts";
import type { ScenarioWorld } from "./scenario-world.ts";

const STORM_MS = 20_000;
const WHOLE_LIMIT_MS = 180_000;
/** Calls that are under way when the storm ends may try every member. */
const CALLS_END_MS = 15_000;
/** The time for replicas to converge after the last call: a hand-off, and then a comparison among the owners. */
const EQUAL_LIMIT_MS = 3 * REPAIR_INTERVAL_MS;
const READ_LIMIT_MS = 60_000;
const CLOCK_ERROR_MS_MAX = 500;
/** Keys per keyspace that are older than any tombstone. */
const OLD_KEYS = 20;
const LATE_KEYS = 50;
const DISK_DELAY_MS_MAX = 4_000;
const DISK_TROUBLE_MS = { typical: 3_000, longest: 10_000 };

export const eventualKeyspaces: Scenario = {
  name: "eventual-keyspaces",
  meaning:
    "eventual keyspaces under faults, reconfiguration and slow disks: confirmed writes persist, refused ones change nothing",
  storage: "either",
  shards: [1],
  async run(world) {
    const { fleet, random } = world;
    const replicas = new FleetReplicas(world, (name) =>
      name === "disk" || name === "memory" ? name : "unchecked",
    );
    const workload = new KeyspaceWorkload(world);
    const nodes = random.nextBetween(3, 5);
    await world.found(nodes);
    world.workload.start();
    await prepare(world, workload);
    world.workload.stop();
    // A node that had to leave without reaching any member logs that, and may take the only copy with it.
    let isAbandoned = false;
    fleet.onLog = (message) => {
      isAbandoned ||= message.includes("not confirmed by another member");
    };
    const crashes = world.durable && random.nextBelow(2) === 0;
    const programs = programsFault(workload, {
      kind: "collections",
      does: "use eventual keyspaces",
      tasksMax: 3,
      stepsMax: 15,
      thinkMs: 150,
    });
    const parts = {
      fleet,
      nodes,
      replicationFactor: 3,
      durable: world.durable,
      // Machines that are down count too: a process without seeds would found a second cluster.
      seedsFor: (own: Machine) =>
        fleet.machines.filter((each) => each !== own && !each.lost).map(({ name }) => name),
    };
    // One storm starts the programs, so that they do not compete with the faults for their turn.
    const storms = [[programs], drawFaults(world, replicas, crashes)].map(
      (faults) => new Storm({ ...parts, random: random.fork(), faults }),
    );
    for (const storm of storms) storm.begin();
    await world.pass(STORM_MS);
    for (const storm of storms) storm.end();
    await world.pass(CALLS_END_MS);
    await world.whole("the cluster is healthy after the faults", WHOLE_LIMIT_MS);
    const found = await agreedContents(world);
    for (const name of KEYSPACES) {
      const books = workload.books[name];
      const contents = found[name];
      const applied = books.refusedButApplied(contents, (value) => replicas.hasSeen(value));
      report(
        world,
        "eventual-refusals",
        "an error with ambiguous: false means that nothing changed",
        name,
        applied,
      );
      if (isAbandoned || (crashes && name === "memory")) continue;
      const wrong =
        name === "cycled"
          ? books.outlived(contents, workload.droppedMs - 2 * CLOCK_ERROR_MS_MAX)
          : books.lost(contents);
      report(world, "eventual-history", "a confirmed write, delete or drop stays", name, wrong);
    }
    await failAllDisks(world, replicas);
    const writes = KEYSPACES.flatMap((name) => workload.books[name].all);
    for (const outcome of ["confirmed", "open", "refused"])
      world.measure(`${outcome} writes`, writes.filter((write) => write.outcome === outcome).length);
    world.measure("copies moved", replicas.released);
    world.measure("left unconfirmed", isAbandoned ? 1 : 0);
  },
};

/** Creates the keyspaces with some old keys, and skews the clocks slightly. */
async function prepare(world: ScenarioWorld, workload: KeyspaceWorkload): Promise<void> {
  const { node } = world.reader();
  const keyspaces = new Keyspaces(new LocalKeyspaces(() => node));
  const stamp = { ms: Math.floor(node.clock.wallMs()) - 2 * TOMBSTONES_KEPT_MS, count: 0, writer: node.boot };
  for (const name of KEYSPACES) {
    for (let at = 0; at < OLD_KEYS; at++) {
      const [key, value] = [`old${at}`, `old ${name} ${at}`];
      const keyed = { id: KINDS.values + name, key, record: { value, stamp, expiresMs: 0 } };
      for (const {
        node: { eventual, clock },
      } of world.fleet.lives)
        eventual.replica.merge(keyed, clock.wallMs(), Math.floor(clock.wallMs()));
      Object.assign(workload.books[name].begin(key, value), { outcome: "confirmed", endedMs: world.nowMs });
    }
    await world.settled(keyspaces.create(name, workload.settingsFor(name)), "a keyspace is created", 5_000);
  }
  await world.pass(2_000);
  for (const { process } of world.fleet.lives)
    process.wallSkewMs = world.random.nextBetween(-CLOCK_ERROR_MS_MAX, CLOCK_ERROR_MS_MAX);
}

/** Draws a random subset of the faults that lose no machine. Crashes need disks: otherwise they may take every copy of a key. */
function drawFaults(world: ScenarioWorld, replicas: FleetReplicas, crashes: boolean): readonly Fault[] {
  const diskTrouble = (kind: "slow-disk" | "broken-disk"): Fault => ({
    kind,
    inject(tools) {
      const life = drawLife(tools);
      if (life === null) return null;
      const disk = replicas.diskOf(life.host);
      if (kind === "slow-disk") disk.delayMs = world.drawMs(DISK_DELAY_MS_MAX);
      else disk.isFailing = true;
      const durationMs = drawDurationMs(tools.random, DISK_TROUBLE_MS.typical, DISK_TROUBLE_MS.longest);
      world.later(durationMs, () => Object.assign(disk, { delayMs: 1, isFailing: false }));
      return `the disk for eventual keyspaces of ${life.name}, for ${durationMs.toFixed(0)} ms`;
    },
  });
  const stop: Fault = {
    kind: "leave",
    inject(tools) {
      const life = drawLife(tools);
      if (life === null) return null;
      void tools.fleet.stop(life).then(() => bootLater(tools, life.host));
      return `${life.name} stops for a while`;
    },
  };
  const processes = processFaults(world.durable).filter(
    ({ kind }) => kind === "pause" || (crashes && kind !== "machine-loss"),
  );
  const some = [...MESSAGE_FAULTS, ...WAY_FAULTS].filter(() => world.random.nextBelow(3) === 0);
  return [
    ...some,
    ...processes,
    ...FLEET_FAULTS,
    ...(world.durable ? [stop] : []),
    diskTrouble("slow-disk"),
    diskTrouble("broken-disk"),
  ];
}

/** Writes while every disk fails, which the storm rarely does. The records must be stored once the disks work again. */
async function failAllDisks(world: ScenarioWorld, replicas: FleetReplicas): Promise<void> {
  const { node } = world.reader();
  const disks = world.fleet.members.map(({ host }) => replicas.diskOf(host));
  const id = `${KINDS.values}disk`;
  const keys = Array.from({ length: LATE_KEYS }, (_, at) => `late${at}`);
  const { replica } = node.eventual;
  for (const disk of disks) disk.isFailing = true;
  for (const key of keys) {
    const stamp = replica.clock.next(node.clock.wallMs(), null);
    replica.merge({ id, key, record: { value: key, stamp, expiresMs: 0 } }, node.clock.wallMs());
  }
  await world.pass(DISK_TROUBLE_MS.typical);
  for (const disk of disks) disk.isFailing = false;
  await world.pass(DISK_TROUBLE_MS.typical);
  const lost = keys.find((key) => disks.every((disk) => disk.get(id, key) === undefined));
  report(world, "eventual-copies", "a record that a disk has refused is stored later", "disk", lost ?? null);
}

/** Waits until every member reads the same, and returns that. */
async function agreedContents(world: ScenarioWorld): Promise<Readonly<Record<KeyspaceName, Contents>>> {
  await world.pass(EQUAL_LIMIT_MS);
  const reads = Promise.all(
    world.fleet.members.map(async ({ name, node }) => {
      const [disk, memory, cycled] = await Promise.all([
        contentsOf(node, "disk"),
        contentsOf(node, "memory"),
        contentsOf(node, "cycled"),
      ]);
      return { name, found: { disk, memory, cycled } };
    }),
  );
  await world.settled(reads, "a healthy cluster can read its keyspaces", READ_LIMIT_MS);
  const [first, ...others] = await reads;
  if (first === undefined) return world.fail("a healthy cluster has members", "");
  for (const other of others)
    for (const name of KEYSPACES) {
      const difference = differenceOf(first.found[name], other.found[name]);
      const details = difference === null ? null : `${first.name} and ${other.name} differ in ${difference}`;
      report(world, "eventual-history", "all members read the same", name, details);
    }
  return first.found;
}

function differenceOf(one: Contents, other: Contents): string | null {
  if (one.count !== other.count) return `the counter: ${one.count} and ${other.count}`;
  const keys = [...one.entries.keys(), ...other.entries.keys()];
  return keys.find((key) => one.entries.get(key) !== other.entries.get(key)) ?? null;
}

function report(
  { judge }: ScenarioWorld,
  checker: string,
  rule: string,
  keyspace: string,
  details: string | null,
): void {
  if (details !== null) judge.fail(checker, rule, `keyspace ${keyspace}: ${details}`, judge.everybody());
}
