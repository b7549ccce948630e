/**
 * Merges the state of one shard. A child retires: it keeps its state and its sessions, so that it still answers every repeated
 * command. A parent absorbs its copy of the child in one log entry. Each replica then moves those keys into the parent's own
 * keyspace in the background, which needs no further entries.
 *
 * @see docs/decisions/0062-splits-and-merges.md
 */
import { versionFloor } from "../../../foundation/base/version-floor.ts";
import { copyKey, DividedKeyspace } from "../../store/engine/divided-keyspace.ts";
import type { Keyspace } from "../../store/keyspace.ts";
import type { BlockedClients } from "../blocking/blocked-clients.ts";
import { type ShardPlacement, withNewestRules } from "../placement/shard-placement.ts";
import type { ShardState } from "../shard-state.ts";
import type { SideRecord } from "./child-copy.ts";
import type { ChildCounters, CopyProgress, MergeOrder, MergeState } from "./merge-state.ts";

/** These limits keep one background step well under a millisecond. */
const STEP_BYTES = 64 * 1024;
const STEP_KEYS = 256;
/**
 * The parent skips this many session ids and sequence numbers, which is more than a retired child can still use. A later child
 * with the same shard number therefore repeats none of them.
 */
const RETIRED_ENTRIES_MAX = 2 ** 20;
/**
 * A shard remembers this many merges. The changes from before older merges have long been dropped, so no watch could resume from
 * there.
 */
const PAST_MERGES_MAX = 8;

/** The progress of copying keys into another keyspace, where they get new creation revisions. */
interface Renumbering {
  readonly from: Keyspace;
  readonly to: Keyspace;
  /** The creation revision of the last key that was copied from `from`. `revision` is the last one that was assigned in `to`. */
  passed: number;
  revision: number;
  isDone: boolean;
}

export class ShardMerger {
  readonly #shard: ShardState;
  readonly #waits: BlockedClients;
  /** Whether a prepared entry holds entries of the keyspace, which moving their keys would invalidate. */
  readonly #isPreparing: () => boolean;
  #union: DividedKeyspace | null = null;
  /** The child's keys as {@link prepareCopy} has renumbered them. They are valid while parent and child stay at `revisions`. */
  #prepared: { readonly keys: Renumbering; readonly revisions: string } | null = null;

  constructor(shard: ShardState, waits: BlockedClients, isPreparing: () => boolean) {
    this.#shard = shard;
    this.#waits = waits;
    this.#isPreparing = isPreparing;
  }

  get state(): MergeState {
    return this.#shard.merge;
  }

  /** How far the copy of the child has come; null if there is none. */
  get copyProgress(): CopyProgress | null {
    return this.#shard.childCopy?.progress ?? null;
  }

  /** The keys in the copy of the child, or null if there is no copy. */
  get copiedKeys(): Keyspace | null {
    return this.#shard.childCopy?.state.keyspace ?? null;
  }

  /** The keys of this shard, for the sender of its copy. */
  get keys(): Keyspace {
    return this.#shard.keyspace;
  }

  get counters(): ChildCounters {
    const { revision, appliedIndex, merge, sessions } = this.#shard;
    const lastSessionId = Math.max(sessions.lastId, appliedIndex);
    return { revision, sequence: appliedIndex + merge.sequenceOffset, lastSessionId };
  }

  /** Returns the shard's state other than its keys: locks, blocked clients, scripts and absence marks. */
  sideRecords(): readonly SideRecord[] {
    const { locks, scripts, absences } = this.#shard;
    return [...locks.records(), ...this.#waits.records(), ...scripts.records(), ...absences.records()];
  }

  /** Whether the keys of the last child are in the shard's own keyspace. */
  get isUnited(): boolean {
    // A flush or a snapshot replaces the keyspace.
    if (this.#union !== this.#shard.keyspace) this.#union = null;
    return this.#union === null;
  }

  /**
   * Moves some of the absorbed keys into the shard's own keyspace, and returns {@link isUnited}. It does not affect the result of
   * any command, so each replica can do it at its own pace.
   */
  unite(isBetweenEntries = true): boolean {
    if (this.isUnited || (isBetweenEntries && this.#isPreparing())) return this.isUnited;
    const [shard, union] = [this.#shard, this.#union as DividedKeyspace];
    union.advance(STEP_BYTES);
    if (!union.isDivided) return false;
    this.#wrap(union.leaving);
    shard.keyspace.maintain();
    return true;
  }

  /** Called at the end of each entry while the shard is resharding. Carries out the pending merge unless a transaction holds keys. */
  endEntry(): void {
    const shard = this.#shard;
    const { pending } = shard.merge;
    if (!this.isUnited) this.#union?.keepUp();
    if (pending === null || shard.claimed.count !== 0) return;
    const placement = withNewestRules(pending.placement, shard.fence?.placement);
    if (pending.role === "retire") {
      shard.merge = { ...shard.merge, halvings: pending.halvings, pending: null, isRetired: true };
      shard.childCopy = null;
    } else this.#absorb(pending);
    shard.place(placement);
    if (pending.role !== "retire")
      shard.observers.merged(pending.role === "absorb" ? pending.child.sequence : 0);
  }

  /**
   * Does one step of the work of {@link mergeCopy} in advance, so that the merge does not block the event loop. Returns true when
   * no work is left.
   */
  prepareCopy(child: ShardMerger): boolean {
    if (!this.unite()) return false;
    const [own, other] = [this.#shard, child.#shard];
    const revisions = `${own.revision} ${other.revision}`;
    if (this.#prepared?.keys.from !== other.keyspace || this.#prepared.revisions !== revisions)
      this.#prepared = { keys: renumbering(other.keyspace, own.keyspace, own.revision), revisions };
    return renumber(this.#prepared.keys);
  }

  /**
   * Takes over the keys of `child` at once. This is for copies of shards, such as those of read replicas, which apply no log
   * entries.
   */
  mergeCopy(child: ShardMerger, placement: ShardPlacement): void {
    while (!this.prepareCopy(child));
    const { to, revision } = (this.#prepared as { readonly keys: Renumbering }).keys;
    this.#prepared = null;
    this.#join(to);
    this.#takeAbsences(child.#shard);
    this.#shard.raiseRevision(Math.max(revision, child.#shard.revision));
    this.#shard.place(placement);
  }

  #absorb({ role, halvings, placement, child }: MergeOrder): void {
    const shard = this.#shard;
    const { merge, split, revision } = shard;
    const { shardCount } = placement;
    // After a forced recovery the shard may continue in a layout in which the keys of the copy are not its own.
    const isWanted = 2 * shardCount <= (shard.fence?.placement.shardCount ?? 0);
    const copy = isWanted && shard.childCopy?.progress.position != null ? shard.childCopy : null;
    shard.childCopy = null;
    let highest = Math.max(revision + 1, child.revision, copy?.progress.position?.revision ?? 0);
    if (copy !== null) {
      highest = Math.max(highest, this.#takeKeys(copy.state, copy.progress.baseRevision));
      this.#takeSideState(copy.state);
      this.#takeAbsences(copy.state);
    }
    if (role === "absorb") shard.raiseRevision(highest, true);
    else {
      // The lost child may have issued versions and fencing tokens that no replica remembers, so both counters jump ahead.
      shard.skipLostHistory(versionFloor(highest));
      shard.locks.tokens.raiseTo(shard.epochMs + Math.floor(shard.machineTimeMs));
      shard.locks.pauseGrants();
    }
    shard.sessions.raiseLastId(child.lastSessionId + RETIRED_ENTRIES_MAX);
    shard.lastChanges.replacedAll(shard.revision);
    shard.marksCompleteSinceMs = shard.machineTimeMs;
    const splitRevision = split.past.find((each) => each.shardCount === 2 * shardCount)?.revision ?? null;
    const done = { halvings, shardCount, revision, childRevision: child.revision, splitRevision };
    shard.split = { ...split, past: split.past.filter((each) => each.shardCount <= shardCount) };
    shard.merge = {
      halvings,
      pending: null,
      isRetired: false,
      sequenceOffset: Math.max(
        merge.sequenceOffset,
        child.sequence + RETIRED_ENTRIES_MAX - shard.appliedIndex,
      ),
      past: [...merge.past, done].slice(-PAST_MERGES_MAX),
    };
  }

  /** Takes over the keys of `copy`. Returns the highest creation revision that the keys of `copy` may have. */
  #takeKeys(copy: ShardState, baseRevision: number): number {
    const shard = this.#shard;
    while (!this.unite(false));
    if (shard.revision <= baseRevision) {
      this.#join(copy.keyspace);
      return copy.revision;
    }
    // The keys need new numbers, because a restore or a recovery has raised the parent's revision since the last batch.
    const keys = renumbering(copy.keyspace, shard.keyspace, shard.revision);
    while (!renumber(keys));
    this.#join(keys.to);
    return keys.revision;
  }

  #takeSideState({ locks, waits, scripts }: ShardState): void {
    const shard = this.#shard;
    for (const record of locks.records()) shard.locks.absorb(record);
    for (const script of scripts.records()) shard.scripts.restore(script);
    this.#waits.absorb(waits.records());
  }

  #takeAbsences({ absences }: ShardState): void {
    for (const { key, mark } of absences.records()) this.#shard.absences.set(key, mark);
    this.#shard.absences.trim();
  }

  /** Makes the keys of `younger` part of the shard. All of them must have higher creation revisions than the shard's own keys. */
  #join(younger: Keyspace): void {
    if (younger.size === 0) return;
    this.#union = new DividedKeyspace(younger, () => true, this.#shard.keyspace);
    this.#wrap(this.#union);
  }

  #wrap(keyspace: Keyspace): void {
    this.#shard.observers.keyspaceWrapped(this.#shard.keyspace, keyspace);
    this.#shard.keyspace = keyspace;
  }
}

function renumbering(from: Keyspace, like: Keyspace, revision: number): Renumbering {
  return { from, to: like.createEmpty(), passed: 0, revision, isDone: false };
}

/** Copies the next few keys, and returns whether all keys have been copied. */
function renumber(keys: Renumbering): boolean {
  const cursor = keys.from.cursor(keys.passed);
  for (let [left, bytes] = [STEP_KEYS, 0]; left > 0 && bytes < STEP_BYTES && !keys.isDone; left--) {
    keys.isDone = !cursor.next();
    if (keys.isDone) break;
    keys.passed = cursor.entry.createdRevision;
    bytes += copyKey(keys.from, cursor.key, cursor.entry, keys.to, ++keys.revision);
  }
  keys.to.maintain();
  return keys.isDone;
}
