/**
 * Implements `join` on a running node, which brings the node into one cluster with all named nodes that respond. Clusters never
 * merge, so at most one of the clusters involved may have data or several members, and the others are discarded. Every round
 * first queries all nodes, so a join that cannot succeed is refused before anything changes.
 *
 * Nodes may call this in any order and at the same time. Among empty clusters, the one with a preset or with more settings
 * survives. If equal ones name each other, that is the one with the lowest id.
 *
 * Before a node discards its cluster, it places a hold on the node that it will join. Two nodes therefore never discard
 * their clusters to join each other.
 */

import { findMember } from "../../../fleet/cluster/cluster-map.ts";
import { type Address, formatAddress } from "../../../foundation/base/address.ts";
import { CremaError, type CremaErrorCode } from "../../../foundation/base/errors.ts";
import type { NodeOptions } from "../../../foundation/config/options.ts";
import type { Clock } from "../../../foundation/ports/clock.ts";
import type { ClusterNode } from "../cluster-node.ts";
import type { NodeSupervisor } from "../lifecycle/node-supervisor.ts";
import { waitFor } from "../wait-for.ts";
import { isLoneAndEmpty, isWritten, mayGiveUp, refusalToGiveUp, wasAlwaysAlone } from "./cluster-switch.ts";
import { choicesOf, compareChoices, type JoinedCluster, presetConflict } from "./founding-choices.ts";
import type { NamedNode, SilentAddress } from "./invitations.ts";
import { diskRequired } from "./join-check.ts";

const ROUND_MS = 50;
/** The pause between rounds grows up to this limit. */
const ROUND_MS_MAX = 500;
/** An address counts as dead only after this time, because a node does not respond while it changes clusters. */
const SILENCE_MS = 500;
/** After a failed join, the call waits at most this long for the node to serve again. */
const UNDO_MS = 5_000;

export interface JoinOrder {
  /** The seeds as the caller gave them. `addresses` holds what they resolve to. */
  readonly seeds: readonly Address[];
  readonly addresses: readonly Address[];
  readonly timeoutMs: number;
  /** Discards the data of a node that is alone in its cluster. */
  readonly force: boolean;
}

/**
 * Joins the node with the nodes that `order` names. Rejects with CREMA_CLUSTER_MISMATCH, CREMA_DATA_DIR_REQUIRED,
 * CREMA_UNREACHABLE, CREMA_TIMEOUT or CREMA_CLOSED.
 * The error is ambiguous if a failure in the middle of the join has left some node in another cluster than before.
 * `clock` must outlive the instances of the node.
 */
export function joinNamed(lives: NodeSupervisor, clock: Clock, order: JoinOrder): Promise<void> {
  return new Join(lives, clock, order).run();
}

class Join {
  readonly #lives: NodeSupervisor;
  readonly #clock: Clock;
  readonly #order: JoinOrder;
  readonly #startMs: number;
  /** The addresses at which a node has responded. */
  readonly #seen = new Set<string>();
  #waitingFor = "no named node has responded";
  /** Set when this call has given up the node's cluster. */
  #givenUp: { readonly options: NodeOptions; readonly wasEmpty: boolean } | null = null;
  #hasInvited = false;
  #withdrawSeeds: (() => void) | null = null;

  constructor(lives: NodeSupervisor, clock: Clock, order: JoinOrder) {
    this.#lives = lives;
    this.#clock = clock;
    this.#order = order;
    this.#startMs = clock.nowMs();
  }

  async run(): Promise<void> {
    const lives = this.#lives;
    for (let round = 1; ; round++) {
      await lives.change;
      const { node } = lives;
      if (node.lifecycle.isEnding)
        throw this.#error("CREMA_CLOSED", "the node has left its cluster or is closed");
      if (await this.#round(node)) break;
      const leftMs = this.#startMs + this.#order.timeoutMs - this.#clock.nowMs();
      if (leftMs <= 0) throw await this.#timedOut();
      const pauseMs = Math.min(leftMs, ROUND_MS * Math.ceil(round / 10), ROUND_MS_MAX);
      await waitFor(this.#clock, () => node.lifecycle.isClosed, pauseMs);
    }
    if (this.#givenUp !== null) lives.node.membership.addSeeds(this.#order.seeds);
  }

  /** Takes the next step. Returns whether the join is complete. */
  async #round(node: ClusterNode): Promise<boolean> {
    if (!node.control.isListed) {
      // A node that is about to found a cluster with a preset does that first.
      if (this.#givenUp === null && node.clusterId === null && choicesOf(node).preset === null)
        this.#withdrawSeeds ??= node.membership.addSeeds(this.#order.seeds);
      this.#waitingFor = node.membership.waitingFor;
      return false;
    }
    const answers = await Promise.all(this.#order.addresses.map((address) => node.invitations.ask(address)));
    if (node.lifecycle.isEnding) return false;
    const named = answers.filter((each) => each.nodeId !== null);
    const silent = answers.filter((each) => each.nodeId === null);
    for (const { address } of named) this.#seen.add(formatAddress(address));
    const others = named.filter(({ nodeId }) => nodeId !== node.nodeId);
    const unsettled = silent.find((each) => this.#isUnsettled(each));
    if (unsettled !== undefined) return this.#wait(unsettled.address, unsettled.reason);
    const founder = others.find(({ clusterId, choices }) => clusterId === null && choices.preset !== null);
    if (founder !== undefined) return this.#wait(founder.address, "it is founding a cluster with a preset");
    const foreign = others.filter(({ clusterId }) => clusterId !== null && clusterId !== node.clusterId);
    const undecided = foreign.find(({ followsInvitation }) => followsInvitation === null);
    if (undecided !== undefined) return this.#wait(undecided.address, "its shards have no leaders yet");
    if (foreign.length > 0 && wasAlwaysAlone(node) && isWritten(node) === null) return false;
    const target = await this.#targetAmong(node, foreign, others.length < named.length);
    this.#refuseLostPreset(node, foreign, target);
    await this.#refuseMemoryOnly(node, others, target);
    if (target !== null) return this.#moveTo(node, target);
    const missing = others.filter(
      ({ nodeId }) => node.control.map === null || !findMember(node.control.map, nodeId),
    );
    if (missing.length > 0) return this.#invite(node, missing);
    return others.length > 0 || silent.length === 0 || (await this.#withoutResponse(node, silent));
  }

  /**
   * Whether the join should keep waiting for a silent address. It waits for a node that is blocked or has responded earlier in
   * this join. Any other address counts as dead after `SILENCE_MS`.
   */
  #isUnsettled({ address, isBlocked }: SilentAddress): boolean {
    return (
      isBlocked || this.#seen.has(formatAddress(address)) || this.#clock.nowMs() - this.#startMs < SILENCE_MS
    );
  }

  /**
   * Returns the node whose cluster this node must join, or null if this node keeps its cluster. Throws if the clusters cannot
   * become one.
   */
  async #targetAmong(
    node: ClusterNode,
    foreign: readonly NamedNode[],
    isSelfNamed: boolean,
  ): Promise<NamedNode | null> {
    const byCluster = foreign.toSorted(
      (left, right) =>
        compareChoices(left.choices, right.choices) ||
        (String(left.clusterId) < String(right.clusterId) ? -1 : 1),
    );
    const fixed = byCluster.filter(({ followsInvitation }) => followsInvitation !== true);
    const other = fixed.find(({ clusterId }) => clusterId !== fixed[0]?.clusterId);
    const mayMove = mayGiveUp(node, this.#order.force);
    if (fixed[0] !== undefined && other !== undefined)
      throw this.#error(
        "CREMA_CLUSTER_MISMATCH",
        `${formatAddress(fixed[0].address)} and ${formatAddress(other.address)} belong to different clusters that neither can give up, and clusters never merge`,
      );
    if (fixed.length > 0 && mayMove)
      return fixed.find(({ obstacle }) => obstacle === null) ?? fixed[0] ?? null;
    if (fixed.length > 0) throw await this.#refusal(node);
    const [lowest] = byCluster;
    if (lowest === undefined || !mayMove) return null;
    const own = choicesOf(node);
    const theirPreset = lowest.choices.preset ?? own.preset;
    if (this.#order.force && own.preset !== null && theirPreset !== own.preset) return lowest;
    const order = isLoneAndEmpty(node) ? compareChoices(own, lowest.choices) : 0;
    if (order !== 0) return order < 0 ? null : lowest;
    const stays =
      node.invitations.followsInvitation !== true || String(node.clusterId) < String(lowest.clusterId);
    return isSelfNamed && stays ? null : lowest;
  }

  /** Throws if the join would discard a preset. `target` is null if this node keeps its cluster. Force covers only this node's preset. */
  #refuseLostPreset(node: ClusterNode, foreign: readonly NamedNode[], target: NamedNode | null): void {
    const clusterOf = ({ address, choices }: NamedNode): JoinedCluster => ({
      label: formatAddress(address),
      choices,
    });
    const own = { label: "this node", choices: choicesOf(node) };
    const discarded = foreign.filter(({ clusterId }) => clusterId !== target?.clusterId).map(clusterOf);
    if (!this.#order.force) discarded.push(own);
    const conflict = presetConflict(target === null ? own : clusterOf(target), discarded);
    if (conflict !== null) throw this.#error("CREMA_CLUSTER_MISMATCH", conflict);
  }

  /** Throws if a node that cannot have a data directory would join a cluster that keeps its data on disk. */
  async #refuseMemoryOnly(
    node: ClusterNode,
    others: readonly NamedNode[],
    target: NamedNode | null,
  ): Promise<void> {
    const { clusterId } = target ?? node;
    const other = others.find((each) => each.isMemoryOnly === true && each.clusterId !== clusterId);
    const isSelf = target !== null && node.joinCheck.isMemoryOnly;
    const mover = isSelf ? "this node" : other && formatAddress(other.address);
    if (mover === undefined) return;
    if ((target === null ? await node.durability.current() : target.durability) !== "disk") return;
    const cluster =
      target === null ? "this node's cluster" : `the cluster of ${formatAddress(target.address)}`;
    const { code, message } = diskRequired(cluster, mover);
    throw this.#error(code, message);
  }

  async #moveTo(node: ClusterNode, { address, clusterId }: NamedNode): Promise<false> {
    const isHeld = (): boolean => node.invitations.isHeld;
    const held = isHeld() ? null : await node.invitations.hold(address);
    if (held === null || isHeld()) return this.#wait(address, "another node is joining this one");
    if (held.nodeId === null) return this.#wait(address, held.reason);
    if (held.obstacle !== null) return this.#wait(address, held.obstacle);
    // A write or a new member may have arrived meanwhile.
    if (held.clusterId !== clusterId || node.lifecycle.isEnding || !mayGiveUp(node, this.#order.force))
      return false;
    this.#givenUp = { options: node.options, wasEmpty: isLoneAndEmpty(node) };
    this.#lives.succeed("this node is discarding its cluster", [address]);
    return false;
  }

  async #invite(node: ClusterNode, missing: readonly NamedNode[]): Promise<false> {
    const { obstacle } = node.invitations;
    const addresses = missing.map(({ address }) => formatAddress(address)).join(", ");
    this.#waitingFor = obstacle ?? `not all of ${addresses} have joined yet; they keep trying`;
    const outside = obstacle === null ? missing.filter(({ clusterId }) => clusterId !== node.clusterId) : [];
    this.#hasInvited ||= outside.length > 0;
    await Promise.all(outside.map((named) => node.invitations.invite(named)));
    return false;
  }

  /**
   * Handles a round in which no other named node has responded. Returns true if one of them is already a member. Otherwise an
   * empty node keeps waiting, and any other node fails the join.
   */
  async #withoutResponse(node: ClusterNode, silent: readonly SilentAddress[]): Promise<boolean> {
    const members = new Set(node.control.map?.members.map(({ address }) => formatAddress(address)));
    if (silent.some(({ address }) => members.has(formatAddress(address)))) return true;
    this.#waitingFor = silent.map(({ reason }) => reason).join("; ");
    if (isLoneAndEmpty(node) || (wasAlwaysAlone(node) && isWritten(node) === null)) return false;
    if (!mayGiveUp(node, this.#order.force)) throw await this.#refusal(node);
    const where = silent.map(({ address }) => formatAddress(address)).join(", ");
    throw this.#error(
      "CREMA_UNREACHABLE",
      `no member of another cluster responded at ${where}; nothing was discarded`,
    );
  }

  #wait(address: Address, reason: string): false {
    this.#waitingFor = `${formatAddress(address)}: ${reason}`;
    return false;
  }

  /**
   * Undoes the join as far as possible, and returns its timeout error. A node that has discarded an empty cluster founds a new
   * one, so that it serves as before.
   */
  async #timedOut(): Promise<CremaError> {
    const lives = this.#lives;
    await lives.change;
    if (lives.node.clusterId === null) {
      this.#withdrawSeeds?.();
      this.#withdrawSeeds = null;
    }
    if (lives.node.clusterId === null && this.#givenUp?.wasEmpty === true) {
      lives.restart("the join has failed", this.#givenUp.options);
      this.#givenUp = null;
      await waitFor(this.#clock, () => lives.change === null && lives.node.control.isListed, UNDO_MS);
    }
    return this.#error("CREMA_TIMEOUT", `failed to join a cluster: ${this.#waitingFor}`);
  }

  async #refusal(node: ClusterNode): Promise<CremaError> {
    const { code, message } = await refusalToGiveUp(node, this.#order.addresses);
    return this.#error(code, message);
  }

  #error(code: CremaErrorCode, message: string): CremaError {
    const ambiguous = this.#givenUp !== null || this.#hasInvited || this.#withdrawSeeds !== null;
    return new CremaError(code, message, {
      ambiguous,
      retryable: code === "CREMA_TIMEOUT" || code === "CREMA_UNREACHABLE",
    });
  }
}
