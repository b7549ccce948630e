/**
 * A draining node that runs out of time notifies the leaders of its groups. They then remove its votes without waiting for a
 * replacement, while the node is still there to commit that change. @see shard-steps.ts
 */

import type { MultiRaft } from "../../../consensus/host/multi-raft.ts";
import type { NodeId } from "../../../foundation/base/ids.ts";
import type { Clock } from "../../../foundation/ports/clock.ts";
import { defineCall } from "../../../network/transport/call.ts";
import type { Rpc } from "../../../network/transport/rpc.ts";

const EXITS = defineCall("cluster.exits", { isRepeatable: true, timeoutMs: 1_000 });
/** A notice expires, because a node with a disk may return under the same id. */
const VALID_MS = 5_000;

export interface ExitNoticesDeps {
  readonly groups: MultiRaft;
  readonly calls: Rpc;
  readonly clock: Clock;
}

/** Sends the notices of this node, and remembers those of others. */
export class ExitNotices {
  readonly #self: NodeId;
  readonly #deps: ExitNoticesDeps;
  readonly #validUntilMs = new Map<NodeId, number>();

  constructor(self: NodeId, deps: ExitNoticesDeps, onNotice: () => void) {
    this.#self = self;
    this.#deps = deps;
    deps.calls.handle(EXITS, (_params, { node }) => {
      for (const known of this.#validUntilMs.keys()) if (!this.has(known)) this.#validUntilMs.delete(known);
      this.#validUntilMs.set(node, deps.clock.nowMs() + VALID_MS);
      onNotice();
    });
  }

  /** Whether `node` is about to exit. */
  has(node: NodeId): boolean {
    return (this.#validUntilMs.get(node) ?? Number.NEGATIVE_INFINITY) > this.#deps.clock.nowMs();
  }

  /** Notifies the current leaders. The caller repeats this, which covers failed calls and new leaders. */
  send(): void {
    const { groups, calls } = this.#deps;
    const leaders = new Set<NodeId>();
    for (const { raft } of groups.groups())
      if (raft.leader !== null && raft.configuration.voters.includes(this.#self)) leaders.add(raft.leader);
    leaders.delete(this.#self);
    void Promise.allSettled([...leaders].map((leader) => calls.call(leader, EXITS, null)));
  }
}
