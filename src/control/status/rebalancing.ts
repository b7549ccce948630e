/**
 * Moving replicas for the sake of balance, as people see and command it: whether it is paused, what is on its way, and how
 * far from even the nodes are. The decision lives in the cluster map; how many shards move at once, the node that leads
 * the system group knows.
 */

import type { Member } from "../../fleet/member/member.ts";
import { SYSTEM_GROUP } from "../../foundation/base/ids.ts";
import * as wire from "../../foundation/encoding/wire.ts";
import { defineQuery, noResponse } from "../../network/transport/call.ts";
import type { RebalanceStatus } from "../../servers/admin/status.ts";

const MOVES_MAX = defineQuery("cluster.movesMax", { response: wire.number });

export class Rebalancing {
  readonly #node: Member;

  constructor(node: Member) {
    this.#node = node;
    node.calls.handle(MOVES_MAX, () => node.options.rebalanceMovesMax);
  }

  /**
   * Pauses or resumes; resolves once that is committed and this node's own map says so, or time is over for the latter. Moves
   * that have begun are finished, and what died is replaced, paused or not. CREMA_NOT_READY, CREMA_NO_LEADER.
   */
  async setPaused(paused: boolean): Promise<void> {
    const { control, clock, options } = this.#node;
    const deadlineMs = clock.nowMs() + options.requestTimeoutMs;
    const version = await control.setRebalancePaused(paused, options.requestTimeoutMs);
    const isKnown = (): boolean => (control.map?.version ?? 0) >= version;
    await this.#node.waitFor(isKnown, Math.max(0, deadlineMs - clock.nowMs()));
  }

  /** As far as could be found out within a second. CREMA_NOT_READY while this node has no cluster map. */
  async status(): Promise<RebalanceStatus> {
    const { nodeId, control } = this.#node;
    const [progress, movesMax] = await Promise.all([control.rebalanceProgress(), this.#movesMax()]);
    return { nodeId, movesMax, ...progress };
  }

  /** Who leads the system group has it from its own options; null when that node does not answer. */
  async #movesMax(): Promise<number | null> {
    const { nodeId, options } = this.#node;
    const leader = this.#node.leaderOf(SYSTEM_GROUP);
    if (leader === null) return null;
    if (leader === nodeId) return options.rebalanceMovesMax;
    return (await this.#node.calls.call(leader, MOVES_MAX, null).catch(noResponse)) ?? null;
  }
}
