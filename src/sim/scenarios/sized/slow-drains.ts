/** Several machines get SIGTERM at about the same time, and their data cannot be copied within the drain timeout. */
import type { Scenario } from "../scenario.ts";
import type { ScenarioWorld } from "../scenario-world.ts";
import { demandData, storeData } from "./stored-data.ts";

const OPTIONS = { drainTimeoutMs: 6_000, snapshotBytesPerSecondMax: 65_536 } as const;
/** New replicas need a snapshot, and the log since its start is kept. */
const SHORT_LOGS = { logBytesMin: 1_024, logBytesMax: 128 * 1_024, logEntriesMax: 10_000 } as const;
const DATA_BYTES = 2 * 1024 * 1024;
const SIGNALS_WITHIN_MS = 1_000;
/** The time allowed for the last steps of a node after its timeout. */
const CLOSE_MS = 2_500;
const COPIED_LIMIT_MS = 180_000;

export const slowDrains: Scenario = {
  name: "slow-drains",
  meaning:
    "two machines stop before their data is copied: they exit in time, and every shard keeps a majority",
  storage: "memory",
  shards: [4, 8],
  host: SHORT_LOGS,
  run: (world) => replace(world, 2, OPTIONS.drainTimeoutMs + CLOSE_MS),
};

export const lastCopiesDrain: Scenario = {
  name: "last-copies-drain",
  meaning: "all machines with data stop before it is copied: they stay until the new machines have every key",
  storage: "memory",
  shards: [4, 8],
  host: SHORT_LOGS,
  run: (world) => replace(world, 3, COPIED_LIMIT_MS),
};

/** Replaces `count` of three machines. */
async function replace(world: ScenarioWorld, count: number, exitLimitMs: number): Promise<void> {
  await world.found(3, () => OPTIONS);
  await storeData(world, DATA_BYTES);
  world.workload.start();
  await world.pass(2_000);
  const going = world.random.shuffle([...world.fleet.lives]).slice(0, count);
  const joined = going.map(() => world.bootNew(OPTIONS));
  await world.until("the new machines join", 10_000, () =>
    joined.every(({ node }) => node.control.isListed) ? null : "some are not listed",
  );
  const exits: Promise<void>[] = [];
  for (const life of going) {
    await world.pass(world.drawMs(SIGNALS_WITHIN_MS));
    exits.push(world.leave(life));
  }
  world.later(OPTIONS.drainTimeoutMs + CLOSE_MS, () => world.workload.stop());
  world.measure(
    "exited after (ms)",
    await world.settled(Promise.all(exits), "the machines exit", exitLimitMs),
  );
  await demandData(world, "every key is served after the machines have exited");
  world.measure("copies restored after (ms)", await world.whole("all copies are restored", COPIED_LIMIT_MS));
}
