/**
 * Applies the entries of one replica, and halts at one that fails. Only the machine halts: the replica still votes, appends and may lead,
 * so its group can commit the record that skips the entry.
 *
 * Invariants:
 * - A machine that failed within an entry is set aside at once. It goes on only with a rebuilt or copied state.
 * - No snapshot or checkpoint is taken between a skipped entry and its skip record. So a replica that reaches a record which it has not
 *   obeyed has applied the entry after all: it has diverged, and its state is replaced.
 * @see docs/decisions/0042-quarantine.md
 */
import { type GroupId, type LogIndex, logIndex, type NodeId } from "../../../foundation/base/ids.ts";
import type { LateResult } from "../../../foundation/base/late-result.ts";
import { WHOLE_ENTRY } from "../../../storage/shard/entry-steps.ts";
import type { DataEntry, Entry } from "../../raft/entry.ts";
import type { Raft } from "../../raft/raft.ts";
import type { MachineRecovery, StateMachine } from "../state-machine.ts";
import type { ApplyJournal } from "./apply-journal.ts";
import { isSkipRecord, NO_COMMANDS, type SkipRecord, skipRecordIn } from "./skip-record.ts";

/** The number of failures at one entry after which it is not tried again. */
const FAILURES_MAX = 2;
const REASON_CHARACTERS_MAX = 300;

type Results<Result> = readonly (Result | LateResult<Result>)[];

/** The entry at which a state machine has halted, and the cause. */
export interface Halt {
  /**
   * `failed`: the entry threw, or the process died. `diverged`: the entry is a skip record that was not obeyed. `salvaged`: one replica
   * computes the state for all. `differs`: the state is not that of the majority, and the entry is an empty stand-in for the next one.
   */
  readonly kind: "failed" | "diverged" | "salvaged" | "differs";
  readonly entry: DataEntry;
  readonly step: number;
  readonly failures: number;
  /** The number of skip records for the entry that were in force. */
  readonly skips: number;
  readonly reason: string;
  /** The members whose state must not replace this one, because a check has not confirmed it. */
  readonly distrusted?: readonly NodeId[];
}

export interface EntryGuardDeps<Result> {
  readonly group: GroupId;
  readonly raft: Raft;
  readonly machine: StateMachine<Result>;
  /** The journal of crashes, or null in memory mode. */
  readonly journal: ApplyJournal | null;
  readonly isDurable: boolean;
  /** Called when the state machine halts. `error` is the exception, or null. */
  readonly onHalt: (halt: Halt, error: unknown) => void;
}

export class EntryGuard<Result> {
  /** The current halt, or null while entries are applied. */
  halt: Halt | null = null;
  /** The machine was set aside and is empty. */
  isDamaged = false;
  /** The next entry waits, because the machine is halted or a skip record for the entry is not committed yet. */
  isBlocked = false;
  /** No other replica can serve either, so requests fail instead of being retried. Set by the node. */
  isStuck = false;
  /** A rebuild must start at or after this index: a copy has passed over entries before it. */
  rebuildFloor = 0;
  readonly #deps: EntryGuardDeps<Result>;
  readonly #heldAtStart: number;
  /** Indexes of entries that have failed or are named by a skip record. Nearly always empty. */
  readonly #suspects = new Set<number>();
  /** The committed skip records since this replica was opened. */
  readonly #records: SkipRecord[] = [];
  /** Indexes of skip records that were obeyed and are not applied yet. */
  #obeyed = new Set<number>();
  /** The index of the skip record for which this replica has salvaged its state. */
  #salvagedFor = 0;
  #noticedTo: number;

  constructor(deps: EntryGuardDeps<Result>) {
    const { raft, journal, group, machine } = deps;
    this.#deps = deps;
    this.#heldAtStart = raft.lastIndex;
    this.#noticedTo = raft.applied;
    if (machine.recovery === undefined) return;
    journal?.forget(group, (index) => index <= raft.applied || index > raft.lastIndex);
    for (const { index } of journal?.deathsIn(group) ?? []) this.#suspects.add(index);
    for (const { index } of this.recordsAhead()) this.#suspects.add(index);
  }

  /** Whether the machine may be written to a checkpoint or sent to another replica. */
  get canSnapshot(): boolean {
    return !this.isDamaged && this.#obeyed.size === 0;
  }

  /** Whether the entry is not tried again until it is skipped. */
  get hasGivenUp(): boolean {
    return this.halt !== null && this.halt.failures >= FAILURES_MAX;
  }

  /** The skip record that orders this replica to salvage its state, unless that is done. */
  get salvageOrder(): SkipRecord | null {
    const order = this.halt === null ? undefined : sourceAmong(this.#recordsFor(this.halt.entry.index));
    return order?.source === this.#deps.raft.self && order.at !== this.#salvagedFor ? order : null;
  }

  /** Returns the skip records in the log that are not applied yet, committed or not. */
  recordsAhead(after: number = this.#deps.raft.applied): readonly SkipRecord[] {
    return this.#deps.raft.entriesAfter(after).flatMap((entry) => skipRecordIn(entry) ?? []);
  }

  /** Notes that `entry` is committed and queued, and remembers it if it is a skip record. */
  notice(entry: Entry): void {
    this.#noticedTo = entry.index;
    const record = this.#deps.machine.recovery === undefined ? null : skipRecordIn(entry);
    if (record === null) return;
    this.#records.push(record);
    if (record.index > this.#deps.raft.applied) this.#suspects.add(record.index);
  }

  /** Applies `entry`. Returns null if the entry is still being prepared, or if {@link isBlocked} is set. */
  apply(entry: DataEntry, isTimeUp: () => boolean): Results<Result> | null {
    const { machine, journal, group } = this.#deps;
    const { recovery } = machine;
    const { index, data } = entry;
    if (recovery === undefined)
      return machine.prepare?.(index, data, isTimeUp) === false ? null : machine.apply(index, data);
    if (this.#suspects.size !== 0 && this.#suspects.has(index)) return this.#applySuspect(entry, recovery);
    if (this.#records.length !== 0 && isSkipRecord(data)) return this.#passRecord(entry, recovery);
    if (index <= this.#heldAtStart) journal?.mark({ group, index, step: WHOLE_ENTRY, skips: 0 });
    let isPrepared = false;
    try {
      isPrepared = machine.prepare?.(index, data, isTimeUp) ?? true;
      return isPrepared ? machine.apply(index, data) : null;
    } catch (error) {
      // Preparing changes nothing.
      if (isPrepared) return this.#threw(entry, recovery, [], error);
      const halt = { entry, step: WHOLE_ENTRY, failures: 1, skips: 0, reason: reasonOf(error) };
      return this.#stop({ kind: "failed", ...halt }, error);
    }
  }

  /** Drops a state that differs from that of the majority, and halts before the next entry. */
  haltAsDiffering(distrusted: readonly NodeId[]): void {
    const { raft, machine } = this.#deps;
    const entry: DataEntry = {
      kind: "data",
      index: logIndex(raft.applied + 1),
      term: raft.term,
      data: NO_COMMANDS,
    };
    const reason = "its state differs from that of the majority";
    const halt: Halt = {
      kind: "differs",
      entry,
      step: WHOLE_ENTRY,
      failures: 0,
      skips: 0,
      reason,
      distrusted,
    };
    this.isDamaged = true;
    this.halt = halt;
    machine.recovery?.setAside(false);
    this.#stop(halt, null);
  }

  /** Clears the journal's mark when the host pauses applying. */
  pause(): void {
    this.#deps.journal?.clear();
  }

  /** Applies `entry` to a machine that is being rebuilt, as {@link apply} would. Adds the records that it obeys to `obeyed`. */
  replay(machine: StateMachine<Result>, { index, data }: DataEntry, obeyed: Set<number>): void {
    const records = this.#recordsFor(index);
    if (sourceAmong(records) !== undefined) throw new Error(`the state after entry ${index} was salvaged`);
    if (isSkipRecord(data) && !obeyed.delete(index)) throw new Error(`skip record ${index} was not applied`);
    if (records.length === 0 || machine.recovery === undefined)
      machine.apply(index, isSkipRecord(data) ? NO_COMMANDS : data);
    else machine.recovery.applyGuarded(index, dataAfter(records, data), (step) => !skipsStep(records, step));
    for (const { at } of records) obeyed.add(at);
  }

  /** Records that the machine holds the state before the halted entry again. `obeyed` is the set that {@link replay} filled. */
  rebuilt(obeyed: Set<number>): void {
    this.#obeyed = obeyed;
    this.isDamaged = false;
  }

  /** Records that the machine holds the state that `order` asked for. */
  salvaged(order: SkipRecord): void {
    this.#salvagedFor = order.at;
    this.rebuildFloor = order.index;
    this.isDamaged = false;
  }

  /** Resumes after another replica's state at `index` was installed. Crashes stay on record until a checkpoint has passed them. */
  replaced(index: LogIndex): void {
    for (const suspect of this.#suspects) if (suspect <= index) this.#suspects.delete(suspect);
    this.#noticedTo = Math.max(this.#noticedTo, index);
    this.#obeyed.clear();
    this.isDamaged = false;
    this.#resume();
  }

  #applySuspect(entry: DataEntry, recovery: MachineRecovery<Result>): Results<Result> | null {
    const { journal, group } = this.#deps;
    const { index } = entry;
    const records = this.#recordsFor(index);
    const skips = records.length;
    this.isBlocked = true;
    if (this.isDamaged || (this.hasGivenUp && this.halt?.skips === skips)) return null;
    if (this.recordsAhead(this.#noticedTo).some((record) => record.index === index)) return null;
    const order = sourceAmong(records);
    if (order !== undefined && order.at !== this.#salvagedFor) {
      const reason = `the entry was skipped, and node ${order.source} provides the state after it`;
      return this.#setAside(
        { kind: "salvaged", entry, step: WHOLE_ENTRY, failures: 0, skips, reason },
        recovery,
      );
    }
    if (skips === 0 && isSkipRecord(entry.data)) return this.#passRecord(entry, recovery);
    const death = journal?.deathsIn(group).find((each) => each.index === index && each.skips === skips);
    if (death !== undefined && death.count >= FAILURES_MAX) {
      const reason = "the process crashed repeatedly while applying the entry";
      const step = stepToSkip(records, death.step);
      return this.#stop({ kind: "failed", entry, step, failures: death.count, skips, reason }, null);
    }
    return this.#applyStepwise(entry, recovery, records);
  }

  /** Applies `entry` and marks each step, so that a crash can be attributed to one command. */
  #applyStepwise(
    entry: DataEntry,
    recovery: MachineRecovery<Result>,
    records: readonly SkipRecord[],
  ): Results<Result> | null {
    const { journal, group } = this.#deps;
    const { index } = entry;
    const guard = (step: number): boolean => {
      journal?.mark({ group, index, step, skips: records.length });
      return !skipsStep(records, step);
    };
    let results: Results<Result>;
    try {
      guard(WHOLE_ENTRY);
      results = recovery.applyGuarded(index, dataAfter(records, entry.data), guard);
    } catch (error) {
      return this.#threw(entry, recovery, records, error);
    }
    journal?.forget(group, (other) => other === index);
    this.#obeyed.delete(index);
    for (const { at } of records) this.#obeyed.add(at);
    this.#suspects.delete(index);
    this.#resume();
    return results;
  }

  #passRecord(entry: DataEntry, recovery: MachineRecovery<Result>): Results<Result> | null {
    if (!this.#obeyed.delete(entry.index)) {
      const reason = `this replica applied entry ${skipRecordIn(entry)?.index}, which was skipped later`;
      return this.#setAside(
        { kind: "diverged", entry, step: WHOLE_ENTRY, failures: 0, skips: 0, reason },
        recovery,
      );
    }
    this.#suspects.delete(entry.index);
    this.#resume();
    return this.#deps.machine.apply(entry.index, NO_COMMANDS);
  }

  #threw(
    entry: DataEntry,
    recovery: MachineRecovery<Result>,
    records: readonly SkipRecord[],
    error: unknown,
  ): null {
    const skips = records.length;
    const failures = this.halt?.skips === skips ? this.halt.failures + 1 : 1;
    const step = stepToSkip(records, recovery.step());
    return this.#setAside(
      { kind: "failed", entry, step, failures, skips, reason: reasonOf(error) },
      recovery,
      error,
    );
  }

  #setAside(halt: Halt, recovery: MachineRecovery<Result>, error: unknown = null): null {
    this.isDamaged = true;
    this.halt = halt;
    recovery.setAside(!this.#deps.isDurable || halt.kind !== "failed");
    return this.#stop(halt, error);
  }

  #stop(halt: Halt, error: unknown): null {
    this.halt = halt;
    this.isBlocked = true;
    this.#suspects.add(halt.entry.index);
    this.#deps.onHalt(halt, error);
    return null;
  }

  #resume(): void {
    this.halt = null;
    this.isBlocked = false;
    this.isStuck = false;
  }

  #recordsFor(index: number): readonly SkipRecord[] {
    return this.#records.filter((record) => record.index === index);
  }
}

/** Returns the newest record that names a source. */
function sourceAmong(records: readonly SkipRecord[]): SkipRecord | undefined {
  return records.findLast(({ source }) => source !== null);
}

function skipsStep(records: readonly SkipRecord[], step: number): boolean {
  return records.some((record) => record.step === step);
}

function dataAfter(records: readonly SkipRecord[], data: Uint8Array): Uint8Array {
  return skipsStep(records, WHOLE_ENTRY) ? NO_COMMANDS : data;
}

/** Returns the step that has failed, or the whole entry if that step is already skipped. */
function stepToSkip(records: readonly SkipRecord[], failed: number): number {
  return skipsStep(records, failed) ? WHOLE_ENTRY : failed;
}

function reasonOf(error: unknown): string {
  return String(error).slice(0, REASON_CHARACTERS_MAX);
}
