/** A consumer of the change stream, such as a backup or a read replica, copies a shard while several times its backlog is written. */
import { memberProgram } from "../../program.ts";
import type { Scenario } from "../scenario.ts";
import { storeData } from "./stored-data.ts";

const KIB = 1_024;
const OPTIONS = { changeBacklogBytes: 128 * KIB, snapshotBytesPerSecondMax: 256 * KIB } as const;
const KEY = "busy";
const LIMIT_MS = 60_000;

export const busyConsumer: Scenario = {
  name: "busy-consumer",
  meaning:
    "writes overflow the backlog of changes during a consumer's snapshot: that snapshot suffices, and no change is missed",
  storage: "either",
  shards: [1],
  async run(world) {
    await world.found(3, () => OPTIONS);
    await storeData(world, 768 * KIB);
    world.workload.start();
    const life = world.pick(world.fleet.lives);
    const seen = { snapshots: 0, isConsistent: false, numbers: [] as number[] };
    const reading = (async () => {
      for await (const { events, position } of life.node.changes.open()) {
        for (const event of events) {
          if (event.type === "snapshot-begin") seen.snapshots++;
          for (const record of "records" in event ? event.records : [])
            if (record.type === "set" && record.key === KEY) seen.numbers.push(Number(record.value));
        }
        seen.isConsistent = position.isConsistent;
        if (seen.isConsistent) return;
      }
    })();
    const untilMs = world.nowMs + LIMIT_MS;
    for (let number = 0; !seen.isConsistent; number++) {
      const written = memberProgram(life).cache.put(KEY, `${number}`.padEnd(12 * KIB));
      await world.settled(written, "a write is acknowledged", LIMIT_MS);
      await written;
      await world.pass(50);
      world.demand(seen.snapshots <= 1 && world.nowMs < untilMs, "one snapshot suffices");
    }
    await reading;
    world.measure("writes during the copy", seen.numbers.length);
    const [first = 0] = seen.numbers;
    world.demand(
      seen.numbers.length > 1 && seen.numbers.every((number, at) => number === first + at),
      "each write arrives once and in order",
      () => seen.numbers.join(" "),
    );
  },
};
