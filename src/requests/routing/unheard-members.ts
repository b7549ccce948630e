/**
 * Members that the cluster map lists and gossip does not know. Such a member has just joined, or it is dead: gossip does not pass dead members on
 * to a node that starts, and the map calls them active until `--dead-grace` has passed. Only time tells which.
 */

import { findMember } from "../../fleet/cluster/cluster-map.ts";
import type { NodeId } from "../../foundation/base/ids.ts";
import type { Member, PresumedState } from "../contracts/member.ts";

/** Gossip has spread the news of a living member by then. */
const SUSPECT_AFTER_MS = 2_000;
const DEAD_AFTER_MS = 8_000;

type Observer = Pick<Member, "nodeId" | "clock" | "control" | "gossip" | "links">;

export class UnheardMembers {
  readonly #node: Observer;
  /** Includes members that gossip calls dead, because it forgets them later. */
  #sinceMs = new Map<NodeId, number>();

  constructor(node: Observer) {
    this.#node = node;
  }

  /** To be called about once a second. */
  look(): void {
    const { control, gossip, clock } = this.#node;
    const sinceMs = new Map<NodeId, number>();
    for (const { nodeId } of control.map?.members ?? []) {
      const state = gossip.member(nodeId)?.state;
      if (state !== "alive" && state !== "suspect")
        sinceMs.set(nodeId, this.#sinceMs.get(nodeId) ?? clock.nowMs());
    }
    this.#sinceMs = sinceMs;
  }

  stateOf(member: NodeId): PresumedState {
    const { nodeId, control, links, clock } = this.#node;
    const { map } = control;
    if (map === null || member === nodeId || links.isUp(member)) return "alive";
    if (findMember(map, member)?.state === "dead" || map.removed.includes(member)) return "dead";
    const unheardMs = clock.nowMs() - (this.#sinceMs.get(member) ?? clock.nowMs());
    return unheardMs >= DEAD_AFTER_MS ? "dead" : unheardMs >= SUSPECT_AFTER_MS ? "suspect" : "alive";
  }
}
