/**
 * A standby that stops in order says so, and nobody waits for it: where one machine decides alone, its commits would else be held back
 * for an election timeout before it is sure that the other one is silent. A hint, nothing more: should it be lost, that is what happens.
 * @see raft/standby.ts
 */

import type { MultiRaft } from "../../consensus/host/multi-raft.ts";
import type { NodeId } from "../../foundation/base/ids.ts";
import { defineCall } from "../../network/transport/call.ts";
import type { Rpc } from "../../network/transport/rpc.ts";

const STOPS = defineCall("cluster.stops", { isRepeatable: true, timeoutMs: 500 });

export class StopNotice {
  readonly #self: NodeId;
  readonly #groups: MultiRaft;
  readonly #calls: Rpc;

  constructor(self: NodeId, groups: MultiRaft, calls: Rpc) {
    this.#self = self;
    this.#groups = groups;
    this.#calls = calls;
    calls.handle(STOPS, (_params, { node }) => {
      for (const group of groups.groups()) {
        if (!group.isLeader) continue;
        group.raft.excuse(node);
        groups.markDirty(group.id);
      }
    });
  }

  /** Resolves when all who may wait for this node know, or do not answer. */
  async give(): Promise<void> {
    const waiting = new Set<NodeId>();
    for (const { raft } of this.#groups.groups())
      if (raft.leader !== null && raft.configuration.learners.includes(this.#self)) waiting.add(raft.leader);
    const told = [...waiting].map((leader) => this.#calls.call(leader, STOPS, null));
    await Promise.allSettled(told);
  }
}
