/**
 * Splits the state of one shard. Keys are divided ahead of time, in the background and unseen by the log. The split entry then hands
 * the child its keys, locks and blocked clients, and copies of the counters, scripts and libraries.
 *
 * Sessions and the decisions of transactions stay with the parent, which therefore still answers every repeated command.
 * @see docs/decisions/0062-splits-and-merges.md
 */

import { shardId } from "../../../foundation/base/ids.ts";
import { ShardMap } from "../../../foundation/sharding/shard-map.ts";
import { DividedKeyspace } from "../../store/engine/divided-keyspace.ts";
import type { Keyspace } from "../../store/keyspace.ts";
import type { BlockedClients } from "../blocking/blocked-clients.ts";
import type { WaitRecord } from "../blocking/wait-line.ts";
import { ChangeHistory } from "../change-history.ts";
import { LockTable, type LockTableRecord, recordsOfHalf } from "../locks/lock-table.ts";
import type { SessionOp } from "../log-op.ts";
import { NO_MERGES } from "../merge/merge-state.ts";
import type { ShardMerger } from "../merge/shard-merger.ts";
import { type ShardPlacement, withNewestRules } from "../placement/shard-placement.ts";
import type { ShardState } from "../shard-state.ts";
import { AbsenceMarks, type AbsenceRecord } from "../transactions/absence-marks.ts";
import { ownerAfterSplit } from "./split-routing.ts";
import { childOf, NO_SPLITS, type SplitOrder, type SplitState } from "./split-state.ts";

/** The bytes that one step of the division handles, which takes well under a millisecond. */
const STEP_BYTES = 64 * 1024;
/** A checkpoint hurries when it keeps less than this, and the budget of a copy is larger. */
const COPIED_BYTES_MAX = 48 * 1024 * 1024;

/** The initial state of a child shard. */
export interface ChildShardState {
  readonly placement: ShardPlacement;
  /** The parent's state. It must be read at once, because the parent keeps changing. */
  readonly parent: ShardState;
  readonly keyspace: Keyspace;
  readonly locks: readonly LockTableRecord[];
  readonly waits: readonly WaitRecord[];
  readonly absences: readonly AbsenceRecord[];
}

interface Division {
  readonly placement: ShardPlacement;
  readonly keyspace: DividedKeyspace;
  readonly leaves: (key: string) => boolean;
}

export class ShardSplitter {
  readonly #shard: ShardState;
  readonly #waits: BlockedClients;
  /** Whether a prepared entry holds entries of the keyspace, which moving their keys would invalidate. */
  readonly #isPreparing: () => boolean;
  /** The keys of the last merge are united before they are divided again. */
  readonly #merger: Pick<ShardMerger, "unite">;
  #division: Division | null = null;
  #half: ChildShardState | null = null;

  constructor(
    shard: ShardState,
    waits: BlockedClients,
    isPreparing: () => boolean,
    merger: Pick<ShardMerger, "unite">,
  ) {
    this.#merger = merger;
    this.#shard = shard;
    this.#waits = waits;
    this.#isPreparing = isPreparing;
  }

  /** @see ShardState.splitCount */
  get count(): number {
    return this.#shard.splitCount;
  }

  get state(): SplitState {
    return this.#shard.split;
  }

  /** Whether the division should wait for a snapshot, which keeps a copy of each key that moves before it has been read. */
  get awaitsSnapshot(): boolean {
    return this.#shard.keyspace.copiedBytes > COPIED_BYTES_MAX;
  }

  /** @see DividedKeyspace.isOutrun */
  get isOutrun(): boolean {
    return this.#division?.keyspace.isOutrun === true;
  }

  /** Whether a split to `placement` would take no time. */
  isDividedFor(placement: ShardPlacement): boolean {
    return this.#matchingDivision(this.#withNewestRules(placement))?.keyspace.isDivided === true;
  }

  /** Runs one step of dividing the keys for a split to `placement`. It does not affect the result of any command. */
  divide(placement: ShardPlacement): void {
    if (!this.#isPreparing() && this.#merger.unite())
      this.#divisionFor(placement).keyspace.advance(STEP_BYTES);
  }

  /** Divides the keys until `isTimeUp`, if the entry with `commands` may split the shard. Returns whether nothing is left to do. */
  prepare(commands: readonly SessionOp[], isTimeUp: () => boolean): boolean {
    const placement = (this.#shard.split.pending ?? findSplitOrder(commands))?.placement;
    if (placement === undefined || placement.shardCount <= this.count) return true;
    while (!this.#merger.unite(false)) if (isTimeUp()) return false;
    const { keyspace } = this.#divisionFor(placement);
    while (!keyspace.isDivided) {
      keyspace.advance(STEP_BYTES);
      if (isTimeUp()) return false;
    }
    return true;
  }

  /** Called at the end of each entry while the shard is resharding. Carries out the pending split unless a transaction holds keys. */
  endEntry(): void {
    const shard = this.#shard;
    const { pending, past } = shard.split;
    if (this.#division?.keyspace === shard.keyspace) this.#division.keyspace.keepUp();
    else this.#division = null;
    if (pending === null || shard.claimed.count !== 0) return;
    const placement = this.#withNewestRules(pending.placement);
    const { keyspace, leaves } = this.#divisionFor(placement);
    shard.entryMeter.beginCommand();
    const waits = this.#waits.takeLeaving(leaves);
    const absences = shard.absences.takeLeaving(leaves);
    shard.removeDroppedGuards();
    shard.raiseRevision(placement.movedRevision);
    while (!keyspace.isDivided) keyspace.advance(STEP_BYTES);
    const locks = shard.locks.records();
    this.#restoreLocks(recordsOfHalf(locks, (name) => !leaves(name)));
    this.#division = null;
    shard.childCopy = null;
    shard.keyspace = keyspace.staying;
    shard.place(placement);
    shard.observers.split(placement.shard);
    shard.split = {
      pending: null,
      past: [...past, { shardCount: placement.shardCount, revision: shard.revision }],
    };
    if (!pending.foundsChild) return;
    this.#half = {
      placement: { ...placement, shard: childOf(placement) },
      parent: shard,
      keyspace: keyspace.leaving,
      locks: recordsOfHalf(locks, leaves),
      waits,
      absences,
    };
  }

  /** For a copy of a shard, which applies no entries: splits it now, and returns the state of its child. */
  splitCopy(placement: ShardPlacement): ChildShardState {
    this.#shard.split = { ...NO_SPLITS, pending: { placement, foundsChild: true } };
    this.endEntry();
    this.#shard.split = NO_SPLITS;
    return this.takeChildState() as ChildShardState;
  }

  /** Returns and clears the state of the child that the last entry has split off. */
  takeChildState(): ChildShardState | null {
    const half = this.#half;
    this.#half = null;
    return half;
  }

  /** Makes an empty shard the child of a split. It continues at its parent's log index, revision and machine time. */
  adopt({ placement, parent, keyspace, locks, waits, absences }: ChildShardState): void {
    const shard = this.#shard;
    const { changeHistoryMax, changeHistoryBytesMax } = shard.options;
    shard.keyspace = keyspace;
    const { halvings, sequenceOffset } = parent.merge;
    if (halvings > 0) shard.merge = { ...NO_MERGES, halvings, sequenceOffset };
    shard.place(placement);
    shard.history = new ChangeHistory(changeHistoryMax, changeHistoryBytesMax, parent.revision);
    shard.appliedIndex = parent.appliedIndex;
    shard.lastChanges.replacedAll(parent.revision);
    shard.machineTimeMs = parent.machineTimeMs;
    shard.clockMarks = parent.clockMarks;
    shard.recordsUntilMs = parent.recordsUntilMs;
    shard.marksCompleteSinceMs = parent.marksCompleteSinceMs;
    shard.usage.epoch = parent.usage.epoch;
    shard.libraries = parent.libraries;
    shard.absences = new AbsenceMarks(absences);
    // After a forced recovery this child may replace a lost one, whose session ids routers still use.
    shard.sessions.raiseLastId(parent.sessions.lastId);
    for (const script of parent.scripts.records()) shard.scripts.restore(script);
    this.#restoreLocks(locks);
    this.#waits.restore(waits);
  }

  #restoreLocks(records: readonly LockTableRecord[]): void {
    const locks = new LockTable(this.#shard);
    for (const record of records) locks.restore(record);
    this.#shard.locks = locks;
  }

  #withNewestRules(placement: ShardPlacement): ShardPlacement {
    return withNewestRules(placement, this.#shard.fence?.placement);
  }

  /** Returns the current division if it matches the placement. A flush or a snapshot replaces the keyspace, which discards it. */
  #matchingDivision({ shardCount, rules }: ShardPlacement): Division | null {
    if (this.#division?.keyspace !== this.#shard.keyspace) this.#division = null;
    const known = this.#division?.placement;
    return known?.shardCount === shardCount && known.rules === rules ? this.#division : null;
  }

  #divisionFor(wanted: ShardPlacement): Division {
    const placement = this.#withNewestRules(wanted);
    const known = this.#matchingDivision(placement);
    if (known !== null) return known;
    while (!this.#merger.unite(false));
    const shard = this.#shard;
    const map = new ShardMap({ ...placement, keyRules: placement.rules }, shard.runner.hashModulo);
    const leaves = (key: string): boolean =>
      ownerAfterSplit(map, shardId(placement.shard), key) !== placement.shard;
    const keyspace = new DividedKeyspace(shard.keyspace, leaves);
    shard.observers.keyspaceWrapped(shard.keyspace, keyspace);
    shard.keyspace = keyspace;
    this.#division = { placement, keyspace, leaves };
    return this.#division;
  }
}

function findSplitOrder(commands: readonly SessionOp[]): SplitOrder | null {
  for (const sent of commands) if (sent.session === 0 && sent.command.type === "split") return sent.command;
  return null;
}
