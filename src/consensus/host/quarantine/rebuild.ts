/**
 * Rebuilds the machine of a halted replica from a checkpoint and the log after it, in background steps and beside the empty machine that
 * stands in for it. In memory mode that is possible only while the log is complete.
 */

import type { Background } from "../../../foundation/scheduler/background.ts";
import type { LogStore, StoredReplica } from "../../log-store/log-store.ts";
import { FOUNDING_INDEX } from "../group-beginning.ts";
import type { RaftGroup } from "../raft-group.ts";
import type { StateMachine } from "../state-machine.ts";
import { skipRecordIn } from "./skip-record.ts";

/** The limits on the entries, and on their bytes, that one background step replays. */
const ENTRIES_PER_STEP_MAX = 64;
const BYTES_PER_STEP_MAX = 64 * 1024;

/** Returns the checkpoint and log from which `group` can be rebuilt, or null if there are none. */
export async function sourceOf(group: RaftGroup<unknown>, store: LogStore): Promise<StoredReplica | null> {
  const { raft, guard } = group;
  const hasWholeLog = raft.firstIndex === FOUNDING_INDEX + 1;
  const source = hasWholeLog
    ? { index: FOUNDING_INDEX, checkpoint: null, entries: raft.entriesAfter(FOUNDING_INDEX) }
    : ((await store.reread?.(group.id)) ?? null);
  // A replica that has diverged needs a state from before the skipped entry.
  const skipped = guard.halt?.kind === "diverged" ? skipRecordIn(guard.halt.entry)?.index : undefined;
  if (source === null || source.index >= (skipped ?? Number.POSITIVE_INFINITY)) return null;
  return source.index >= guard.rebuildFloor ? source : null;
}

/** Brings the machine of `group` back to its applied index. Rejects if `source` cannot be read or replayed; does nothing once the halt is over. */
export async function rebuild(
  group: RaftGroup<unknown>,
  source: StoredReplica,
  background: Background,
): Promise<void> {
  const { guard, machine } = group;
  const { halt } = guard;
  const scratch = machine.recovery?.blank();
  if (scratch === undefined) return;
  const obeyed = new Set<number>();
  const isWanted = (): boolean => !group.closed && guard.halt === halt;
  if (!(await inBackground(replay(group, source, scratch, obeyed), background, isWanted))) return;
  guard.rebuilt(obeyed);
  group.adopt(scratch);
}

/** Runs `work` one step at a time. Resolves with false if it was not wanted any more. */
export async function inBackground(
  work: Iterator<void, void>,
  background: Background,
  isWanted: () => boolean,
): Promise<boolean> {
  for (let isDone = false; ; isDone = work.next().done === true) {
    await new Promise<void>((resolve) => background.queue("rebuild", resolve));
    if (!isWanted()) {
      work.return?.();
      return false;
    }
    if (isDone) return true;
  }
}

function* replay(
  { guard, raft }: RaftGroup<unknown>,
  { index, checkpoint, entries }: StoredReplica,
  scratch: StateMachine<unknown>,
  obeyed: Set<number>,
): Generator<void, void> {
  if (checkpoint !== null) {
    const sink = scratch.beginRestore();
    for (const slice of checkpoint) yield sink.write(slice);
    sink.finish();
    sink.install();
  }
  let reached: number = index;
  let bytes = 0;
  for (const entry of entries) {
    if (entry.index !== reached + 1 || entry.index > raft.applied) continue;
    reached++;
    if (entry.kind !== "data") continue;
    guard.replay(scratch, entry, obeyed);
    bytes += entry.data.length + BYTES_PER_STEP_MAX / ENTRIES_PER_STEP_MAX;
    if (bytes < BYTES_PER_STEP_MAX) continue;
    bytes = 0;
    yield;
  }
  if (reached !== raft.applied)
    throw new Error(`the stored log ends at ${reached}, before the applied index ${raft.applied}`);
}
