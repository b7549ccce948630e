/** What DEBUG asks of the replicas on this node, to find mistakes in how they are kept. */
import type { MultiRaft } from "../../consensus/host/multi-raft.ts";
import { type Clock, sleep } from "../../foundation/ports/clock.ts";
import { ShardMachine } from "./shard-machine.ts";

/** Nobody is served meanwhile. */
const RELOADED_BYTES_MAX = 64 * 1024 * 1024;
const SLICE_BYTES = 1024 * 1024;
/** For transactions to end: those of a moment ago are over in some shards, and not yet in all. */
const PATIENCE_MS = 2_000;
const LOOK_EVERY_MS = 5;

/** Writes every replica as a snapshot would be, and goes on with what is read from that. Answers why it did not; null: it did. */
export async function reloadReplicas(groups: MultiRaft, clock: Clock): Promise<string | null> {
  const untilMs = clock.nowMs() + PATIENCE_MS;
  // Those who wait for one have their answer from the machine that they asked.
  while (machinesOf(groups).some(({ cache }) => cache.hasTransactions)) {
    if (clock.nowMs() >= untilMs) return "transactions are in progress, try again";
    await sleep(clock, LOOK_EVERY_MS);
  }
  return reload(machinesOf(groups));
}

function machinesOf(groups: MultiRaft): readonly ShardMachine[] {
  return [...groups.groups()].flatMap(({ machine }) => (machine instanceof ShardMachine ? [machine] : []));
}

function reload(machines: readonly ShardMachine[]): string | null {
  if (machines.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0) > RELOADED_BYTES_MAX)
    return "this node holds too much data to reload";
  for (const machine of machines) {
    const source = machine.beginSnapshot();
    const sink = machine.beginRestore();
    for (let slice = source.next(SLICE_BYTES); slice !== null; slice = source.next(SLICE_BYTES))
      sink.write(slice);
    source.close();
    sink.finish();
    sink.install();
  }
  return null;
}
