/**
 * Groups that begin as one half of another. Each replica of the parent opens the child when it applies the split entry, at that
 * entry's index and with the parent's voters, so no data is sent and nothing large is written first.
 *
 * For a while the child's data can therefore be rebuilt only from the parent's log. Invariants:
 * - Until the child has a checkpoint here, the parent's stored log reaches back before the split: it takes no checkpoint, accepts no
 *   snapshot and is not destroyed. After a restart the child waits until the parent has applied the split again.
 * - Until the child has committed an entry, and so is on a majority, the parent sends no snapshot and keeps its members. Either would
 *   remove the child's data from a replica that has not split yet.
 * @see docs/decisions/0062-splits-and-merges.md
 */

import { termInGeneration } from "../../foundation/base/generations.ts";
import { type GroupId, groupId, type LogIndex } from "../../foundation/base/ids.ts";
import { ByteReader } from "../../foundation/encoding/byte-reader.ts";
import { ByteWriter } from "../../foundation/encoding/byte-writer.ts";
import type { Clock } from "../../foundation/ports/clock.ts";
import type { DamagedGroup, StoredGroup } from "../log-store/log-store.ts";
import { withoutLeases } from "../raft/configuration.ts";
import type { Tombstone } from "../raft/tombstone.ts";
import type { Beginning } from "./group-beginning.ts";
import type { RaftGroup } from "./raft-group.ts";
import type { StateMachine } from "./state-machine.ts";

/** The prefix of the stored checkpoint of a child that has none of its own yet. No slice of a snapshot begins like this. */
const DERIVED = "split of";
const DERIVED_BYTES = 1 + DERIVED.length + 4;
/** Pauses between the first candidacies of a child, whose other replicas open a moment later. */
const CAMPAIGNS_MS = [5, 10, 20, 40, 80, 160] as const;
/** A checkpoint that is not there after this time is requested again, unless it is still being written. */
const CHECKPOINT_RETRY_MS = 10_000;

/** The operations on a node's Raft groups that splits need. */
export interface SplitHost {
  readonly durable: boolean;
  readonly failedGroups: ReadonlySet<GroupId>;
  get(group: GroupId): RaftGroup<unknown> | undefined;
  tombstone(group: GroupId): Tombstone | undefined;
  enterGeneration(group: GroupId, generation: number): boolean;
  remove(group: GroupId): void;
  bury(group: DamagedGroup): void;
  markDirty(group: GroupId): void;
  reopen(stored: StoredGroup, machine: StateMachine<unknown>): unknown;
}

/** Opens a new replica, and stores its beginning with `checkpoint`. */
type BeginGroup = (
  group: GroupId,
  machine: StateMachine<unknown>,
  at: Beginning,
  checkpoint: readonly Uint8Array[],
) => void;

interface Child {
  readonly parent: GroupId;
  /** The log index of the split entry. */
  readonly index: LogIndex;
  /** The child's state as an earlier process stored it, or null once the child is open. */
  stored: StoredGroup | null;
  /** The request for the child's first checkpoint, or null until one is made. */
  checkpoint: { requestedAtMs: number; readonly isTaken: () => boolean } | null;
}

export class GroupSplits {
  readonly #host: SplitHost;
  readonly #clock: Clock;
  readonly #begin: BeginGroup;
  /** Children that still depend on their parents. Nearly always empty. */
  readonly #children = new Map<GroupId, Child>();

  constructor(host: SplitHost, clock: Clock, begin: BeginGroup) {
    this.#host = host;
    this.#clock = clock;
    this.#begin = begin;
  }

  /** Whether `group` must keep its stored log and its replica for a child. */
  keepsLog(group: GroupId): boolean {
    if (!this.#host.durable) return false;
    for (const { parent } of this.#children.values()) if (parent === group) return true;
    return false;
  }

  /** Whether `group` has a child that may not be on a majority yet. */
  awaitsChild(group: GroupId): boolean {
    for (const [id, { parent, index }] of this.#children)
      if (parent === group && (this.#host.get(id)?.raft.commit ?? 0) <= index) return true;
    return false;
  }

  /** Whether `group` is stored here, and waits for its parent to apply the split again. */
  isAwaited(group: GroupId): boolean {
    return this.#children.get(group)?.stored != null;
  }

  /** Returns the lowest commit index that `group` is known to have, because it has applied its splits before. */
  committedIn(group: GroupId): number {
    const indexes = [...this.#children.values()].map(({ parent, index }) => (parent === group ? index : 0));
    return Math.max(0, ...indexes);
  }

  /** Runs at startup. Holds back the children among `groups` that have no checkpoint yet, and returns the other groups. */
  holdBack(groups: readonly StoredGroup[]): readonly StoredGroup[] {
    const usable = new Map<GroupId, StoredGroup>();
    // A parent has a lower id than its children.
    for (const stored of [...groups].sort((one, other) => one.group - other.group)) {
      const { group, base } = stored;
      const parent = parentIn(stored);
      const source = parent === null ? undefined : usable.get(parent);
      if (parent !== null && (source === undefined || !holdsEntry(source, base.index, base.term))) {
        this.#bury(stored);
        continue;
      }
      usable.set(group, stored);
      if (parent !== null) this.#children.set(group, { parent, index: base.index, stored, checkpoint: null });
    }
    return groups.filter(({ group }) => usable.has(group) && !this.#children.has(group));
  }

  /**
   * Opens `child` of `generation` with the result of `createMachine`, while `parent` applies the split entry at `index`. Does nothing if this
   * node has had a replica of the child already. Returns whether the child was opened.
   */
  found(
    parent: GroupId,
    index: LogIndex,
    child: GroupId,
    generation: number,
    createMachine: () => StateMachine<unknown>,
  ): boolean {
    const host = this.#host;
    const source = host.get(parent);
    const awaited = this.#children.get(child);
    // A log that is applied again can hold several splits for one child, with merges between them.
    const stored = awaited?.index === index ? awaited.stored : null;
    if (awaited?.stored != null && index < awaited.index) return false;
    if (stored === null && !host.enterGeneration(child, generation)) return false;
    const open = host.get(child);
    const wasFilled = (open?.raft.lastIndex ?? 0) > 0 || (host.tombstone(child)?.lastIndex ?? 0) > 0;
    if (source === undefined || host.failedGroups.has(child) || (stored === null && wasFilled)) return false;
    this.#children.set(child, { parent, index, stored: null, checkpoint: null });
    if (stored !== null) {
      host.reopen({ ...stored, checkpoint: null }, createMachine());
      return true;
    }
    // The tombstone keeps the vote that the empty replica may have given.
    if (open !== undefined) host.remove(child);
    const split = source.raft.committedMetadata(index);
    // Every holder of a lease on the parent has the split entry, so the child need not wait for any.
    const base = { ...split, configuration: withoutLeases(split.configuration) };
    const term = termInGeneration(generation, base.term);
    const beginning = { base, hardState: { term, vote: null, commit: index } };
    this.#begin(child, createMachine(), beginning, [derivedFrom(parent)]);
    this.#campaign(parent, child, 0);
    return true;
  }

  /** Stops tracking the child `group`, which a merge has ended. */
  forget(group: GroupId): void {
    this.#children.delete(group);
  }

  /** Called with every tick. Takes the first checkpoints of children, and releases their parents. */
  tick(): void {
    for (const [id, child] of this.#children) if (this.#isIndependent(id, child)) this.#children.delete(id);
  }

  #isIndependent(id: GroupId, child: Child): boolean {
    const clock = this.#clock;
    if (child.stored !== null) {
      const parent = this.#host.get(child.parent);
      const mayCome = this.isAwaited(child.parent) || (parent?.raft.applied ?? child.index) < child.index;
      if (mayCome && parent?.isHalted !== true) return false;
      this.#bury(child.stored);
      return true;
    }
    const group = this.#host.get(id);
    if (group === undefined) return true;
    if (group.raft.applied <= child.index) return false;
    if (!this.#host.durable || child.checkpoint?.isTaken() === true) return true;
    child.checkpoint ??= { requestedAtMs: clock.nowMs(), isTaken: group.takeCheckpoint() };
    if (clock.nowMs() - child.checkpoint.requestedAtMs >= CHECKPOINT_RETRY_MS) {
      child.checkpoint.requestedAtMs = clock.nowMs();
      group.requestCheckpoint();
    }
    return false;
  }

  /** Replaces a child that cannot be rebuilt here with a tombstone, by which it votes until its leader has refilled it. */
  #bury({ group, base, hardState, entries }: StoredGroup): void {
    const { index: lastIndex, term: lastTerm } = entries.at(-1) ?? base;
    const tombstone = { term: hardState.term, vote: hardState.vote, lastIndex, lastTerm };
    this.#host.bury({ group, tombstone, what: "the log of its parent no longer has the split" });
  }

  /** Campaigns for the child if this node leads the parent. Every replica checks repeatedly, because that leadership may be in transfer. */
  #campaign(parent: GroupId, id: GroupId, attempt: number): void {
    const group = this.#host.get(id);
    if (group === undefined || group.raft.leader !== null) return;
    // A candidate may be waiting for disks.
    if (this.#host.get(parent)?.isLeader === true && group.raft.role !== "candidate") {
      group.raft.campaign();
      this.#host.markDirty(id);
    }
    const delayMs = CAMPAIGNS_MS[attempt];
    if (delayMs !== undefined) this.#clock.setTimer(delayMs, () => this.#campaign(parent, id, attempt + 1));
  }
}

function derivedFrom(parent: GroupId): Uint8Array {
  const writer = new ByteWriter(DERIVED_BYTES);
  writer.latin1(DERIVED);
  writer.u32(parent);
  return writer.copy();
}

/** Returns the parent of a child without a checkpoint of its own, or null. A store keeps a checkpoint this small in memory. */
function parentIn({ checkpoint }: StoredGroup): GroupId | null {
  const [slice] = Array.isArray(checkpoint) ? (checkpoint as readonly Uint8Array[]) : [];
  if (slice?.length !== DERIVED_BYTES || slice[0] !== DERIVED.length) return null;
  const reader = new ByteReader(slice);
  return reader.latin1() === DERIVED ? groupId(reader.u32()) : null;
}

function holdsEntry({ base, entries }: StoredGroup, index: number, term: number): boolean {
  return index > base.index && entries.some((entry) => entry.index === index && entry.term === term);
}
