/**
 * The members of a fleet get their signals at different times, while programs write eventual records through all of them. The cluster
 * removes some members before the last ones know that nobody stays, and those members may have records that nobody else has.
 */

import { CremaError } from "../../../foundation/base/errors.ts";
import { EventualKeyspace } from "../../../library/eventual-api/eventual-keyspace.ts";
import { Keyspaces } from "../../../library/eventual-api/keyspaces.ts";
import { LocalKeyspaces } from "../../../library/eventual-api/local-keyspaces.ts";
import type { FleetLife } from "../../machine.ts";
import { VirtualBucket } from "../../virtual-bucket.ts";
import type { Scenario } from "../scenario.ts";
import type { ScenarioWorld } from "../scenario-world.ts";

const LIMIT_MS = 60_000;
const KEYSPACE = "sessions";
const OPTIONS = Object.freeze({ backupTo: "bucket", restoreFrom: "bucket" });
const WRITE_PAUSE_MS_MAX = 60;
/** A member's servers may take this long to close. Its program writes meanwhile. */
const CLOSING_MS_MAX = 1_500;

export const staggeredStop: Scenario = {
  name: "staggered-stop",
  meaning:
    "the members of a fleet leave at different times under --backup-to: the final backup has every eventual record",
  storage: "either",
  shards: [1, 2],
  oneCluster: false,
  async run(world) {
    const { fleet, random } = world;
    fleet.bucket = new VirtualBucket(fleet.clock, random.fork());
    await world.found(random.nextBetween(2, 7), () => OPTIONS);
    const { node } = world.reader();
    const created = new Keyspaces(new LocalKeyspaces(() => node)).create(KEYSPACE, {
      replicas: world.pick([1, 1, 2]),
    });
    await world.settled(created, "a keyspace is created", LIMIT_MS);
    await world.until("a backup exists", LIMIT_MS, () =>
      fleet.lives.every((life) => life.node.automaticBackups.lastStatus?.ageMs != null) ? null : "none",
    );
    const acknowledged: string[] = [];
    for (const life of fleet.lives) keepWriting(world, life, acknowledged);
    await world.pass(500);
    await stopFleet(world);
    world.measure("records written", acknowledged.length);

    world.watchAnew();
    const successor = fleet.boot(fleet.addMachine(), [], OPTIONS);
    await world.whole("the backup is restored", LIMIT_MS);
    const restored = keyspaceOf(successor);
    const reads = Promise.all(acknowledged.map((key) => restored.get(key)));
    await world.settled(reads, "the restored keyspace is read", LIMIT_MS);
    const values = await reads;
    const lost = acknowledged.filter((key, at) => values[at] !== key);
    world.demand(
      lost.length === 0,
      "a graceful stop stores every acknowledged write",
      () => `${lost.length} of ${acknowledged.length} records are missing, such as ${lost[0]}`,
    );
    world.workload.start();
    await world.pass(1_000);
  },
};

function keyspaceOf({ node }: FleetLife): EventualKeyspace {
  return new EventualKeyspace(KEYSPACE, new LocalKeyspaces(() => node));
}

/** Writes new keys through `life` until its process ends. */
function keepWriting(world: ScenarioWorld, life: FleetLife, acknowledged: string[], count = 0): void {
  if (!life.process.running) return;
  const key = `${life.name}:${count}`;
  world.later(world.drawMs(WRITE_PAUSE_MS_MAX), () => keepWriting(world, life, acknowledged, count + 1));
  keyspaceOf(life)
    .put(key, key)
    .then(
      () => acknowledged.push(key),
      (error: unknown) => {
        if (!(error instanceof CremaError)) throw error;
      },
    );
}

async function stopFleet(world: ScenarioWorld): Promise<void> {
  const { fleet } = world;
  const spreadMs = world.pick([0, 500, 1_500, 8_000]);
  const leave = async (life: FleetLife): Promise<void> => {
    const pause = (ms: number): Promise<void> => new Promise((resolve) => world.later(ms, resolve));
    const closingMs = world.pick([0, world.drawMs(CLOSING_MS_MAX)]);
    await pause(world.drawMs(spreadMs));
    await fleet.leave(life, () => pause(closingMs));
  };
  const stopped = Promise.all([...fleet.lives].map(leave));
  await world.settled(stopped, "the fleet stops", LIMIT_MS);
  await stopped.catch((error: unknown) =>
    world.fail("every member confirms its final backup", String(error)),
  );
}
