/**
 * The copy of a child that its parent builds from its own log. It is a second shard state, which applies change records as a read
 * replica does, and already counts in the machine time of the parent.
 * @see docs/decisions/0062-splits-and-merges.md
 */
import { CremaError } from "../../../foundation/base/errors.ts";
import { NOBODY_WAITS, type WaitLine, type WaitRecord } from "../blocking/wait-line.ts";
import { ChangeHistory } from "../change-history.ts";
import { applyRecord } from "../changes/apply-record.ts";
import type { ChangeRecord } from "../changes/change-record.ts";
import type { LockTableRecord } from "../locks/lock-table.ts";
import { NO_COMPONENTS, ShardState } from "../shard-state.ts";
import type { AbsenceRecord } from "../transactions/absence-marks.ts";

/**
 * A part of a child's state other than its keys: a lock, a lease, a blocked client, an absence mark or a script. These records are sent last, after the
 * child has retired.
 */
export type SideRecord =
  | LockTableRecord
  | WaitRecord
  | AbsenceRecord
  | { readonly type: "script"; readonly name: string; readonly source: string };

export interface CopyBatch {
  /**
   * The child's machine time when the batch was made. The parent converts deadlines to its own time relative to this, so that
   * nothing expires early.
   */
  readonly nowMs: number;
  /** @see ShardState.epochMs */
  readonly epochMs: number;
  readonly records: readonly ChangeRecord[];
  /** For each of `records` that has an expiry, the child's machine time at which the key expires. */
  readonly deadlines: readonly number[];
  readonly sideRecords: readonly SideRecord[];
}

/** Converted deadlines are extended by this much. Log entries are stamped in whole milliseconds, rounded down. */
const ROUNDING_MS = 1;

/** An empty state whose keys will be numbered above `baseRevision`. */
export function createCopyState(parent: ShardState, baseRevision: number): ShardState {
  const { options, meter, runner, commands } = parent;
  const components = { ...NO_COMPONENTS, waits: storedWaits() };
  const state = new ShardState(
    { ...options, changeHistoryMax: 1 },
    () => components,
    meter,
    runner,
    commands,
  );
  state.history = new ChangeHistory(1, options.changeHistoryBytesMax, baseRevision);
  // The copy enforces no size limit. The child has already done so, and its transactions may have been allowed to exceed the
  // limit.
  state.mayOverfill = true;
  return state;
}

/** Applies a batch to the copy. Returns false if the batch does not fit the copy, which must then be discarded. */
export function addToCopy(parent: ShardState, copy: ShardState, batch: CopyBatch): boolean {
  const offsetMs = parent.machineTimeMs - batch.nowMs + ROUNDING_MS;
  const epochMs = batch.epochMs - offsetMs;
  copy.appliedIndex = parent.appliedIndex;
  copy.clockMarks = { atMs: 0, epochMs, nodes: [] };
  // The copy's clock is set to 1970, so that no key expires by itself. Keys are removed only by change records.
  copy.machineTimeMs = -epochMs;
  try {
    let expiring = 0;
    for (const record of batch.records) {
      const hasExpiry = "expiresAtMs" in record && record.expiresAtMs !== 0;
      const deadlineMs = hasExpiry ? (batch.deadlines[expiring++] as number) + offsetMs : 0;
      applyRecord(copy, record);
      const entry = hasExpiry ? copy.keyspace.get(record.key) : undefined;
      if (hasExpiry && entry !== undefined)
        copy.keyspace.setExpiry(record.key, entry, Math.max(0, deadlineMs), record.expiresAtMs);
    }
    addSideRecords(copy, batch.sideRecords, offsetMs);
    return true;
  } catch (error) {
    if (error instanceof CremaError && error.code === "CREMA_PROTOCOL") return false;
    throw error;
  } finally {
    copy.clockMarks = null;
    copy.machineTimeMs = 0;
    copy.keyspace.maintain();
  }
}

function addSideRecords(copy: ShardState, records: readonly SideRecord[], offsetMs: number): void {
  const waits: WaitRecord[] = [];
  for (const record of records) {
    if (record.type === "script") copy.scripts.restore(record);
    else if (record.type === "wait") waits.push({ ...record, sinceMs: record.sinceMs + offsetMs });
    else if (record.type === "absence") copy.absences.set(record.key, record.mark);
    else if (record.type === "tokens") copy.locks.restore(record);
    else if (record.type === "lease") copy.locks.restore({ ...record, untilMs: record.untilMs + offsetMs });
    else {
      const tickets = record.tickets.map((ticket) => ({ ...ticket, atMs: ticket.atMs + offsetMs }));
      copy.locks.absorb({ ...record, tickets });
    }
  }
  if (waits.length > 0) copy.waits.restore([...copy.waits.records(), ...waits]);
}

/** Keeps blocked clients without serving them. */
function storedWaits(): WaitLine {
  let stored: readonly WaitRecord[] = [];
  return {
    ...NOBODY_WAITS,
    records: () => stored,
    restore(records) {
      stored = records;
    },
  };
}
