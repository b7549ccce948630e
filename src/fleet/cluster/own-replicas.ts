/**
 * The replicas that a node holds: those of an earlier life, those it founds, and those that a leader wants it to have.
 */

import type { MultiRaft } from "../../consensus/host/multi-raft.ts";
import type { StateMachine } from "../../consensus/host/state-machine.ts";
import type { DamagedGroup, StoredGroup } from "../../consensus/log-store/log-store.ts";
import type { RaftMessage } from "../../consensus/raft/messages.ts";
import { CremaError } from "../../foundation/base/errors.ts";
import { generationOf } from "../../foundation/base/generations.ts";
import {
  type GroupId,
  groupOfShard,
  type NodeId,
  SYSTEM_GROUP,
  shardOfGroup,
} from "../../foundation/base/ids.ts";
import type { Clock } from "../../foundation/ports/clock.ts";
import { shardsOf } from "../../foundation/sharding/shard-map.ts";
import { countAtBirth, parentOf } from "../../foundation/sharding/shard-tree.ts";
import type { ClusterMap } from "./cluster-map.ts";
import { holdersIn } from "./holders.ts";
import { workersWith } from "./machine-members.ts";
import { SystemMachine } from "./system-machine.ts";

/** Pauses between the first candidacies of a group that was just founded. */
const FIRST_CAMPAIGNS_MS = [100, 200, 300] as const;
/** A parent that has not split after this time may be waiting for a snapshot, which its leader sends only when the child has a majority. */
const SPLIT_WAIT_MS = 1_000;
/** The same while the parent has entries to apply, as on a busy node with hundreds of shards that split at once. */
const SPLIT_BACKLOG_WAIT_MS = 30_000;

export interface OwnReplicasParts {
  readonly self: NodeId;
  readonly groups: MultiRaft;
  readonly clock: Clock;
  /** The machine of a new replica of a shard. */
  readonly shardMachine: (group: GroupId) => StateMachine<unknown>;
  readonly map: () => ClusterMap | null;
  /** The replica of the system group here has applied a map. */
  readonly onMapDecided: (map: ClusterMap) => void;
}

export class OwnReplicas {
  readonly #parts: OwnReplicasParts;
  /** By child, when a message for it first arrived before its parent had split here. */
  readonly #awaitedSinceMs = new Map<GroupId, number>();
  #closed = false;

  constructor(parts: OwnReplicasParts) {
    this.#parts = parts;
  }

  close(): void {
    this.#closed = true;
  }

  /** Takes up what an earlier life held, which knew the map `known`. The machine of the system group, if it is here. */
  reopen(groups: readonly StoredGroup[], known: ClusterMap | null): SystemMachine | null {
    let system: StoredGroup | null = null;
    for (const stored of this.#parts.groups.splits.holdBack(groups)) {
      if (stored.group === SYSTEM_GROUP) system = stored;
      else this.#parts.groups.reopen(stored, this.#parts.shardMachine(stored.group));
    }
    const machine = system === null ? null : this.#reopenSystem(system);
    if (system === null && known !== null) this.#refoundSystem(known);
    return machine;
  }

  /** Destroys the replicas of groups that merges have ended, and ignores their messages from now on. */
  followMerges(): void {
    const { groups } = this.#parts;
    const map = this.#parts.map();
    if (map?.halvings === undefined) return;
    for (const { id } of [...groups.groups()])
      if (id !== SYSTEM_GROUP) groups.enterGeneration(id, leastGenerationOf(map, id));
  }

  /** A raft message came for a group that is not open here. Only a leader may bring a replica into being, and a candidate of a child. */
  openFor(group: GroupId, message: Pick<RaftMessage, "type" | "term">): boolean {
    const fromLeader =
      message.type === "append-request" ||
      message.type === "heartbeat" ||
      message.type === "install-snapshot";
    if (this.#parts.groups.failedGroups.has(group)) return false;
    if (group === SYSTEM_GROUP) {
      if (!fromLeader) return false;
      this.openSystem(null, []);
      return true;
    }
    const map = this.#parts.map();
    if (map === null || !shardsOf(map).has(shardOfGroup(group))) return false;
    if (generationOf(message.term) < leastGenerationOf(map, group)) return false;
    const fromCandidate = message.type === "pre-vote-request" || message.type === "vote-request";
    if (!(fromLeader || (fromCandidate && this.#mayBeVoterOf(group, map))) || this.#awaitsSplit(group, map))
      return false;
    const founding = map.shards[shardOfGroup(group)]?.founding ?? [];
    this.#openShard(group, founding.includes(this.#parts.self) ? founding : []);
    return true;
  }

  /**
   * A child inherits its parent's voters. One that was down, or got a snapshot of the parent, never applies the split. Its vote may be
   * needed at any later time, until a leader has filled its replica.
   */
  #mayBeVoterOf(group: GroupId, { split, shardCount, foundingShards = shardCount }: ClusterMap): boolean {
    const shard = shardOfGroup(group);
    if (split?.isDoubling === true && 2 * shard >= shardCount) return true;
    return shard >= foundingShards && (this.#parts.groups.tombstone(group)?.lastIndex ?? 0) === 0;
  }

  /** Whether the replica of the parent here will probably open `group` soon, which spares it a snapshot. */
  #awaitsSplit(group: GroupId, { foundingShards, shardCount }: ClusterMap): boolean {
    const { groups, clock } = this.#parts;
    if (groups.splits.isAwaited(group)) return true;
    const [shard, founding] = [shardOfGroup(group), foundingShards ?? shardCount];
    const parentShard = parentOf(shard, founding);
    const parent = parentShard === null ? undefined : groups.get(groupOfShard(parentShard));
    if (parent === undefined || parent.raft.applied === 0) return false;
    if ((parent.machine.splitCount ?? 0) >= countAtBirth(shard, founding)) return false;
    const sinceMs = this.#awaitedSinceMs.get(group) ?? clock.nowMs();
    this.#awaitedSinceMs.set(group, sinceMs);
    const hasBacklog = parent.raft.lastIndex > parent.raft.applied;
    return clock.nowMs() - sinceMs < (hasBacklog ? SPLIT_BACKLOG_WAIT_MS : SPLIT_WAIT_MS);
  }

  /** @see MultiRaft.force. A replica that is not here begins with what this node knows, because nobody knows more. */
  force(group: GroupId, ballot: number, first?: Uint8Array): boolean {
    const { groups, shardMachine } = this.#parts;
    const map = this.#parts.map();
    if (group === SYSTEM_GROUP) return groups.force(group, () => this.#systemMachine(map), ballot, first);
    if (map !== null) groups.enterGeneration(group, leastGenerationOf(map, group));
    return groups.force(group, () => shardMachine(group), ballot, first);
  }

  #systemMachine(initial: ClusterMap | null): SystemMachine {
    const machine = new SystemMachine(initial);
    machine.onMap = (map) => this.#parts.onMapDecided(map);
    return machine;
  }

  openSystem(initial: ClusterMap | null, voters: readonly NodeId[]): void {
    this.#parts.groups.open(SYSTEM_GROUP, this.#systemMachine(initial), { voters });
    if (voters[0] === this.#parts.self) this.#campaignSoon(SYSTEM_GROUP, 0);
  }

  /**
   * A founding whose decision was kept and whose system group was not: it had not written yet, or its first write was lost, so
   * this replica has promised nothing, and is what a founding one is. The founding map is version 1, and only founders see it.
   */
  #refoundSystem(map: ClusterMap): void {
    if (map.version !== 1 || !map.systemVoters.includes(this.#parts.self)) return;
    if (this.#parts.groups.hasTombstone(SYSTEM_GROUP)) return;
    this.openSystem(map, map.systemVoters);
  }

  #reopenSystem(stored: StoredGroup): SystemMachine {
    const machine = new SystemMachine(null);
    this.#parts.groups.reopen(stored, machine);
    machine.onMap = (map) => this.#parts.onMapDecided(map);
    return machine;
  }

  #openShard(group: GroupId, voters: readonly NodeId[]): void {
    if (this.#parts.groups.get(group) !== undefined) return;
    this.#parts.groups.open(group, this.#parts.shardMachine(group), { voters });
  }

  /** Opens the groups that were founded with this node among their voters: once in the life of a node id. */
  found(map: ClusterMap): void {
    const { groups } = this.#parts;
    for (const shard of shardsOf(map).ids) {
      const group = groupOfShard(shard);
      const founding = map.shards[shard]?.founding ?? [];
      if (!founding.includes(this.#parts.self) || groups.get(group) !== undefined) continue;
      if (groups.hasTombstone(group) || groups.failedGroups.has(group)) continue;
      this.#openShard(group, founding);
      if (map.shards[shard]?.wanted[0] === this.#parts.self) this.#campaignSoon(group, 0);
    }
  }

  /** A new group need not wait for an election timeout: the preferred leader stands at once, and again while others start. */
  #campaignSoon(group: GroupId, attempt: number): void {
    const replica = this.#parts.groups.get(group);
    if (replica === undefined || replica.raft.leader !== null || this.#closed) return;
    replica.raft.campaign();
    this.#parts.groups.markDirty(group);
    const delayMs = FIRST_CAMPAIGNS_MS[attempt];
    if (delayMs !== undefined)
      this.#parts.clock.setTimer(delayMs, () => this.#campaignSoon(group, attempt + 1));
  }
}

/** A shard that is not in the map has ended, unless a split has made it after the last halving that the map knows. */
function leastGenerationOf({ shards, halvings = 0 }: ClusterMap, group: GroupId): number {
  const placement = shards[shardOfGroup(group)];
  return placement === undefined ? halvings : (placement.generation ?? 0);
}

/** What is damaged here can be filled again from elsewhere, unless there is no elsewhere. */
export function refuseDamage(damaged: readonly DamagedGroup[], map: ClusterMap | null, self: NodeId): void {
  const [first] = damaged;
  const own = map === null ? [] : workersWith(map, self);
  const others = holdersIn(map).filter(({ nodeId }) => !own.includes(nodeId)).length;
  if (first === undefined || others > 0) return;
  throw new CremaError(
    "CREMA_STORE_DAMAGED",
    `group ${first.group} is damaged, and this node is the only member of its cluster: ${first.what}`,
  );
}
