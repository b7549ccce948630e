/**
 * The calls behind `join`: a node asks what runs at an address, holds the cluster that it is about to join, and invites others into its
 * own. The invited node decides, and never loses data: it comes if it is waiting for a cluster, or is alone in an empty one.
 *
 * The calls are anonymous, so they pass between clusters and change nothing by themselves. @see join.ts
 */

import { PROBE } from "../../../fleet/cluster/seeds/address-probe.ts";
import { DURABILITIES, type Durability } from "../../../fleet/cluster/settings/durability.ts";
import type { Member } from "../../../fleet/member/member.ts";
import { type Address, formatAddress, parseAddress } from "../../../foundation/base/address.ts";
import { CLUSTER_VERSION_MAX } from "../../../foundation/base/cluster-version.ts";
import { CremaError } from "../../../foundation/base/errors.ts";
import type { ClusterId, NodeId } from "../../../foundation/base/ids.ts";
import * as wire from "../../../foundation/encoding/wire.ts";
import { defineCall, WHO } from "../../../network/transport/call.ts";
import type { Rpc } from "../../../network/transport/rpc.ts";
import { lostSystemMajority } from "../../status/loss-advice.ts";
import type { NodeHooks } from "../assembly/base-layer.ts";
import type { OwnAddress } from "../membership/own-address.ts";
import type { ClusterDurability } from "./cluster-durability.ts";
import { isLoneAndEmpty, isWritten, wasAlwaysAlone } from "./cluster-switch.ts";
import { choicesOf, type FoundingChoices } from "./founding-choices.ts";
import { refuseOldCluster } from "./old-clusters.ts";

/** Asks whether a node would follow an invitation. The request says whether it should keep its cluster for {@link HOLD_MS}. */
const JOIN_STATE = defineCall("cluster.join-state", {
  request: wire.flag,
  response: wire.row({
    followsInvitation: wire.nullable(wire.flag),
    obstacle: wire.nullable(wire.string),
    choices: wire.row({ preset: wire.nullable(wire.string), count: wire.natural }),
    durability: wire.nullable(wire.oneOf(DURABILITIES)),
    isMemoryOnly: wire.flag,
  }),
});
/** Invites a node to join through the given address. */
const INVITE = defineCall("cluster.invite", {
  request: wire.string,
  response: wire.flag,
});
/** A held node keeps its cluster for this long, in which the holder has given up its own. */
const HOLD_MS = 2_000;
/** Errors that show a node, or another program, at the address. */
const BLOCKED: readonly string[] = ["CREMA_SECRET_MISMATCH", "CREMA_PROTOCOL", "CREMA_ID_CONFLICT"];

/** A node that responded at `address`. */
export interface NamedNode {
  readonly address: Address;
  readonly nodeId: NodeId;
  /** The id of the node's cluster, or null while the node waits to join one. */
  readonly clusterId: ClusterId | null;
  /** Whether an invitation makes the node give up its cluster, or null if it does not know yet whether that cluster is empty. */
  readonly followsInvitation: boolean | null;
  /** The reason why the node cannot admit a member now, or null. */
  readonly obstacle: string | null;
  /** The choices of the node's cluster. */
  readonly choices: FoundingChoices;
  /** @see ClusterDurability.current */
  readonly durability: Durability | null;
  /** @see JoinCheck.isMemoryOnly */
  readonly isMemoryOnly: boolean;
}

/** An address at which no node could be asked. */
export interface SilentAddress {
  readonly address: Address;
  readonly nodeId: null;
  readonly reason: string;
  /** Whether a node runs at the address that cannot share a cluster with this node. */
  readonly isBlocked: boolean;
}

export interface InvitationsDeps extends Member {
  readonly calls: Rpc;
  readonly ownAddress: OwnAddress;
  readonly hooks: Pick<NodeHooks, "onGiveUp">;
  readonly membership: { invited(member: Address): boolean };
  readonly otherClusters: { readonly refusal: string | null };
  readonly durability: Pick<ClusterDurability, "current">;
  readonly joinCheck: { readonly isMemoryOnly: boolean };
}

export class Invitations {
  readonly #node: InvitationsDeps;
  #heldUntilMs = Number.NEGATIVE_INFINITY;
  /** The number of this node's {@link hold} requests in flight. */
  #holding = 0;

  constructor(node: InvitationsDeps) {
    this.#node = node;
    node.calls.handle(WHO, () => node.nodeId);
    node.calls.handle(JOIN_STATE, async (hold, from) => {
      const durability = await node.durability.current();
      const obstacle = this.obstacle ?? (hold ? this.#holdFor(from.node) : null);
      const { followsInvitation } = this;
      const { isMemoryOnly } = node.joinCheck;
      return { followsInvitation, obstacle, choices: choicesOf(node), durability, isMemoryOnly };
    });
    node.calls.handle(INVITE, (address) => {
      const member = parseAddress(address);
      if (member === null || node.control.clusterId === null)
        return member !== null && node.membership.invited(member);
      const mayFollow = (): boolean => this.followsInvitation === true && !this.isHeld;
      // The node gives up its cluster after the response, because that closes the connection.
      node.clock.setTimer(0, () => mayFollow() && node.hooks.onGiveUp(member));
      return mayFollow();
    });
  }

  /** Whether another node is about to join this node's cluster, which must then not be given up. */
  get isHeld(): boolean {
    return this.#node.clock.nowMs() < this.#heldUntilMs;
  }

  /** @see NamedNode.followsInvitation */
  get followsInvitation(): boolean | null {
    const node = this.#node;
    if (node.options.seeds.length > 0 || node.options.bootstrap === "force" || node.lifecycle.isEnding)
      return false;
    return wasAlwaysAlone(node) && isWritten(node) === null ? null : isLoneAndEmpty(node);
  }

  /** @see NamedNode.obstacle */
  get obstacle(): string | null {
    const node = this.#node;
    if (node.lifecycle.isEnding) return "it is shutting down";
    return node.control.isListed
      ? (node.otherClusters.refusal ?? lostSystemMajority(node))
      : "it is not a member yet";
  }

  /** Asks the node at `address` to describe itself and its cluster. */
  ask(address: Address): Promise<NamedNode | SilentAddress> {
    return this.#ask(address, false);
  }

  /** Queries a node like {@link ask}. Unless it reports an obstacle, it keeps its cluster until this node has given up its own. */
  async hold(address: Address): Promise<NamedNode | SilentAddress> {
    this.#holding++;
    try {
      return await this.#ask(address, true);
    } finally {
      this.#holding--;
    }
  }

  /** Asks `named` to join this node's cluster. The caller finds out whether it does. */
  async invite({ address }: NamedNode): Promise<void> {
    const { calls, log, ownAddress } = this.#node;
    try {
      await calls.callAddress(address, INVITE, formatAddress(ownAddress.value), PROBE);
    } catch (error) {
      if (!(error instanceof CremaError)) throw error;
      log("debug", `failed to invite ${formatAddress(address)}: ${error.message}`);
    }
  }

  /** Holds this cluster for `holder`, or returns the obstacle. If two nodes want to join each other, the lower id stays. */
  #holdFor(holder: NodeId): string | null {
    if (this.#holding > 0 && holder < this.#node.nodeId) return "it is about to join another cluster";
    this.#heldUntilMs = this.#node.clock.nowMs() + HOLD_MS;
    return null;
  }

  async #ask(address: Address, hold: boolean): Promise<NamedNode | SilentAddress> {
    const { calls } = this.#node;
    try {
      const { remote, speaks, value } = await calls.callAddress(address, JOIN_STATE, hold, PROBE);
      if (speaks < CLUSTER_VERSION_MAX) await refuseOldCluster(calls, address);
      return { address, nodeId: remote.node, clusterId: remote.clusterId, ...value };
    } catch (error) {
      if (!(error instanceof CremaError)) throw error;
      return { address, nodeId: null, reason: error.message, isBlocked: BLOCKED.includes(error.code) };
    }
  }
}
