/**
 * Destroys replicas that nobody counts on any more; but only when the group's leader itself confirms that neither its
 * committed nor its latest configuration names this node. A removed replica often cannot know by itself.
 *
 * Invariant: a replica that a leader counts is never emptied. Should the leader add this node again right after its
 * answer, its messages arrive here before the answer is acted upon (then nothing is destroyed: `messagesStepped` has
 * moved) or after it (then they meet a fresh replica, whose acknowledgements cover only what it really holds).
 */

import type { MultiRaft } from "../../../consensus/host/multi-raft.ts";
import { isMember } from "../../../consensus/raft/configuration.ts";
import { type GroupId, type NodeId, SYSTEM_GROUP, shardOfGroup } from "../../../foundation/base/ids.ts";
import * as wire from "../../../foundation/encoding/wire.ts";
import type { Tasks } from "../../../foundation/scheduler/tasks.ts";
import { defineQuery } from "../../../network/transport/call.ts";
import type { Rpc } from "../../../network/transport/rpc.ts";
import type { ClusterMap } from "../cluster-map.ts";

const COUNTED = defineQuery("cluster.counts-replica", {
  request: wire.tuple(wire.groupId, wire.nodeId),
  response: wire.boolean,
});
const BEAT_MS = 1_000;

export interface ReplicaCleanupDeps {
  readonly self: NodeId;
  readonly groups: MultiRaft;
  readonly calls: Rpc;
  readonly tasks: Tasks;
  readonly map: () => ClusterMap | null;
  readonly leaderHint: (group: GroupId) => NodeId | null;
  readonly onClosed: (group: GroupId) => void;
}

export class ReplicaCleanup {
  readonly #parts: ReplicaCleanupDeps;
  #beats = 0;

  constructor(parts: ReplicaCleanupDeps) {
    this.#parts = parts;
    parts.calls.handle(COUNTED, ([group, node]) => this.#isCounted(group, node));
    parts.tasks.every(BEAT_MS, () => this.#beat());
  }

  #beat(): void {
    const map = this.#parts.map();
    if (map === null) return;
    this.#beats++;
    for (const group of this.#parts.groups.groups()) {
      const wanted =
        group.id === SYSTEM_GROUP ? map.systemVoters : map.shards[shardOfGroup(group.id)]?.wanted;
      if (wanted === undefined || wanted.includes(this.#parts.self) || group.isLeader) continue;
      this.#ask(group.id, wanted);
    }
  }

  #ask(group: GroupId, wanted: readonly NodeId[]): void {
    const { self, groups, calls } = this.#parts;
    const hint = this.#parts.leaderHint(group);
    // A replica that has missed its removal knows no leader. Any of the wanted nodes may lead, and any may be down.
    const target = hint !== null && hint !== self ? hint : wanted[this.#beats % wanted.length];
    const asked = groups.get(group);
    if (target === undefined || asked === undefined) return;
    const stepped = asked.messagesStepped;
    calls.call(target, COUNTED, [group, self]).then(
      (counted) => {
        const replica = groups.get(group);
        if (counted !== false || replica !== asked || replica.isLeader) return;
        if (replica.messagesStepped !== stepped || groups.splits.keepsLog(group)) return;
        groups.remove(group);
        this.#parts.onClosed(group);
      },
      () => {
        // Asked again with the next beat.
      },
    );
  }

  /** true: yes, or not known here. false: this node leads the group, and neither configuration names the asker. */
  #isCounted(group: GroupId, node: NodeId): boolean {
    const replica = this.#parts.groups.get(group);
    if (replica === undefined || !replica.isReadyLeader) return true;
    const { raft } = replica;
    return (
      isMember(raft.snapshotMetadata(raft.applied).configuration, node) || isMember(raft.configuration, node)
    );
  }
}
