/**
 * The members as the planner of moves needs them: looked up by id, the map's word joined with that of gossip.
 */

import type { NodeId } from "../../../foundation/base/ids.ts";
import type { MapMember } from "../cluster-map.ts";
import type { ControlSituation } from "../control-situation.ts";
import { placementState } from "../holders.ts";
import { hostOf } from "../machine-members.ts";
import { isMajority } from "../quorum.ts";

export class MemberFacts {
  readonly #members: ReadonlyMap<NodeId, MapMember>;
  readonly #gossip: ControlSituation["gossip"];
  readonly #trends: ControlSituation["trends"];

  constructor({ map, gossip, trends }: Pick<ControlSituation, "map" | "gossip" | "trends">) {
    this.#trends = trends;
    this.#members = new Map(
      map.members.map((member) => [member.nodeId, { ...member, state: placementState(member) }]),
    );
    this.#gossip = gossip;
  }

  /** May hold replicas for good: alive by the map. */
  isAlive(node: NodeId): boolean {
    return this.#members.get(node)?.state === "alive";
  }

  /** Told to leave, and there to hand over what it holds. */
  isDraining(node: NodeId): boolean {
    const heard = this.#gossip.get(node)?.state;
    return this.#members.get(node)?.state === "draining" && heard !== "dead" && heard !== "left";
  }

  /** Dead by the map, gone while it was to leave, or no member at all. */
  isDead(node: NodeId): boolean {
    return !this.isAlive(node) && !this.isDraining(node);
  }

  /** Can vote now, as far as anybody knows: quicker than the map, which waits for the grace. */
  isLive(node: NodeId): boolean {
    const state = this.#gossip.get(node)?.state;
    return !this.isDead(node) && state !== "dead" && state !== "left";
  }

  /** Whether `node` is alive by the map, and gossip does not even suspect it. */
  isHealthy(node: NodeId): boolean {
    return this.isAlive(node) && this.#gossip.get(node)?.state === "alive";
  }

  /** Whether `node` has passed the probation of a newcomer. */
  isProven(node: NodeId): boolean {
    return this.#trends?.unproven.has(node) !== true;
  }

  /** Whether `node` is anything but a newcomer that has only just joined after others died. */
  isTrusted(node: NodeId): boolean {
    return this.#trends?.distrusted.has(node) !== true;
  }

  hasLiveMajority(voters: readonly NodeId[]): boolean {
    return isMajority(voters, (node) => this.isLive(node));
  }

  machineOf(node: NodeId): string {
    return this.#members.get(node)?.worker?.machine ?? node;
  }

  hostOf(node: NodeId): string {
    const member = this.#members.get(node);
    return member === undefined ? node : hostOf(member);
  }

  zoneOf(node: NodeId): string {
    return this.#members.get(node)?.zone ?? "";
  }
}
