/**
 * The last resort without a checkpoint: the half-applied state is copied into a fresh machine, which rebuilds its indexes and accounting,
 * and the keys that the failed step touched are removed. One replica does this, and all others copy the result.
 */

import { inBackground } from "../../../consensus/host/quarantine/rebuild.ts";
import type { SkipRecord } from "../../../consensus/host/quarantine/skip-record.ts";
import type { RaftGroup } from "../../../consensus/host/raft-group.ts";
import { assert } from "../../../foundation/base/assert.ts";
import type { Background } from "../../../foundation/scheduler/background.ts";
import type { CacheMachine } from "../../../storage/shard/cache-machine.ts";
import { ShardMachine } from "../shard-machine.ts";
import { commandsIn, possiblyDamagedKeys } from "./failed-entry.ts";

const SLICE_BYTES = 64 * 1024;

/** Runs the salvage that `order` asks for. If the state is unreadable, drops it and rejects, so the next plan picks another replica. */
export async function salvage(
  group: RaftGroup<unknown>,
  order: SkipRecord,
  background: Background,
): Promise<void> {
  const { machine, guard } = group;
  const { halt } = guard;
  if (!(machine instanceof ShardMachine) || machine.setAside === null || halt === null) return;
  const state = machine.setAside;
  const [reader, salvaged] = [machine.recovery.blank(), machine.recovery.blank()];
  assert(reader instanceof ShardMachine && salvaged instanceof ShardMachine, "a blank machine is of a shard");
  const isWanted = (): boolean => !group.closed && guard.halt === halt;
  try {
    if (!(await inBackground(copy(state.cache, reader, salvaged), background, isWanted))) return;
    salvaged.cache.discardFailed(
      halt.entry.index,
      possiblyDamagedKeys(state, commandsIn(halt.entry.data), halt.step),
    );
  } catch (error) {
    machine.setAside = null;
    throw error;
  }
  guard.salvaged(order);
  group.adopt(salvaged);
}

/** Copies `cache` through an encoded snapshot, so that the copy shares no structure with the original. */
function* copy(cache: CacheMachine, reader: ShardMachine, to: ShardMachine): Generator<void, void> {
  reader.cache = cache;
  const source = reader.beginSnapshot();
  const sink = to.beginRestore();
  try {
    for (let slice = source.next(SLICE_BYTES); slice !== null; slice = source.next(SLICE_BYTES))
      yield sink.write(slice);
  } finally {
    source.close();
  }
  sink.finish();
  sink.install();
}
