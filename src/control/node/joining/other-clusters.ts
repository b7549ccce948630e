/**
 * Collects what a node learns from members of other clusters, for `start-decision.ts`, and stops the node's service while that decision
 * says so. A node that is alone in an empty cluster gives it up instead, and joins the other one, unless it has no seeds and another
 * preset (`join-check.ts`). @see docs/decisions/0006-cluster-founding.md
 */

import { workersWith } from "../../../fleet/cluster/machine-members.ts";
import type { AddressSurvey } from "../../../fleet/cluster/seeds/address-survey.ts";
import type { Member } from "../../../fleet/member/member.ts";
import { type Address, formatAddress, sameAddress } from "../../../foundation/base/address.ts";
import type { ClusterId, NodeId } from "../../../foundation/base/ids.ts";
import type { Random } from "../../../foundation/base/random.ts";
import { IDLE, SOON } from "../../../foundation/scheduler/tasks.ts";
import { noResponse } from "../../../network/transport/call.ts";
import { isLoneAndEmpty, isWritten, wasAlwaysAlone, wasAlwaysOneMachine } from "./cluster-switch.ts";
import type { JoinCheck } from "./join-check.ts";
import { isOrphanedMember } from "./orphan-watch.ts";
import type { OwnCluster, StartDecision } from "./start-decision.ts";

/**
 * Two lone founders that meet must not both give up: each does so only at a later meeting, after a pause drawn at random, and
 * whoever gave up first has no cluster to be met with any more.
 */
const PAUSE_MIN_MS = 500;
const PAUSE_MAX_MS = 3_000;
/** A cluster that was not met for so long is news again. */
const FORGET_MS = 600_000;
const CLUSTERS_MAX = 64;

export interface Encounter {
  readonly clusterId: ClusterId;
  /** Where its member is. */
  readonly from: Address;
  /** The member of theirs that they look for at this node's address; null: nobody. */
  readonly seeks: NodeId | null;
  /** Where this node dialled; null: they came. */
  readonly dialled: Address | null;
}

export interface OtherClustersDeps extends Member {
  readonly hooks: { onGiveUp(successor: Address): void };
  readonly joinCheck: Pick<JoinCheck, "mayFollow">;
  readonly survey: AddressSurvey;
  /** Clients must be refused for this reason from now on, or served again (null). */
  readonly onRefusal: (reason: string | null) => void;
}

export class OtherClusters {
  /** Why nobody may be answered from this node's cluster, for people; null when it may serve. */
  refusal: string | null = null;
  /** A member of the own cluster was met in this life. */
  hasCompany = false;
  /** Called when the facts for the decision have changed. */
  onEvidence: () => void = () => {};
  readonly #node: OtherClustersDeps;
  readonly #pauseMs: number;
  /** When each was met last, the longest ago first. */
  readonly #metAtMs = new Map<ClusterId, number>();
  #firstMeetingMs: number | null = null;
  /** Who owns the address of this node. */
  #owner: Encounter | null = null;
  #isCheckingOwner = false;
  #decision: Extract<StartDecision, { reason: string }> | null = null;
  /** Further reasons to refuse requests. */
  readonly #bars = new Map<string, string | null>();
  /** People were told what to do about it. */
  #told = false;
  #isCheckingPreset = false;
  /** A cluster that this node has met has another preset, so the node keeps its own even if that is empty. */
  #hasOtherPreset = false;

  constructor(node: OtherClustersDeps, random: Random) {
    this.#node = node;
    this.#pauseMs = random.nextBetween(PAUSE_MIN_MS, PAUSE_MAX_MS);
    node.tasks.add(() => {
      const successor = this.#successor();
      if (successor !== null) this.#giveUp(successor);
      return this.givesWay && !this.#told ? SOON : IDLE;
    });
  }

  /** @see OwnCluster.claim */
  get claim(): OwnCluster["claim"] {
    return this.#owner && { clusterId: this.#owner.clusterId, address: formatAddress(this.#owner.from) };
  }

  /** Whether the node refuses requests only for the moment after its restart, in which it surveys its address and its seeds. */
  get isChecking(): boolean {
    return this.#decision?.isBrief === true;
  }

  /** Another cluster answers for this node's fleet, and this node has stopped. */
  get givesWay(): boolean {
    return this.#decision?.type === "refuse" && !this.#isCheckingOwner;
  }

  /** Why the other workers of this machine must refuse requests too; null if they may serve. */
  get machineRefusal(): string | null {
    // The other workers go on serving while the first one restarts.
    const isRestart = this.isChecking && (this.#node.worker?.restarts ?? 0) > 0;
    return this.#isCheckingOwner || isRestart ? null : (this.#decision?.reason ?? null);
  }

  decided(decision: StartDecision): void {
    this.#decision = "reason" in decision ? decision : null;
    this.#told &&= decision.type === "refuse";
    this.#look();
  }

  /** The first worker of this machine refuses requests, or the cluster map is below the supported versions. null ends that. */
  bar(cause: "worker" | "version", reason: string | null): void {
    if (reason === (this.#bars.get(cause) ?? null)) return;
    this.#bars.set(cause, reason);
    this.#look();
  }

  /** A living member of the own cluster is heard. The workers of one machine come back together, and so prove nothing to each other. */
  companyMet(member?: NodeId): void {
    const { control, nodeId } = this.#node;
    if (this.hasCompany) return;
    if (member !== undefined && member !== nodeId && control.map !== null)
      if (workersWith(control.map, nodeId).includes(member)) return;
    this.hasCompany = true;
    this.onEvidence();
  }

  /** Whether gossip should still dial `seed`. After a refusal for good, only the survey asks a foreign seed. */
  mayDial(seed: Address): boolean {
    const { survey, control } = this.#node;
    if (!this.#told || (isLoneAndEmpty(this.#node) && !this.#hasOtherPreset)) return true;
    return (survey.at(seed).clusterId ?? control.clusterId) === control.clusterId;
  }

  /** A member of another cluster was met. This node may give up its own cluster for that one. */
  met(encounter: Encounter): void {
    const { clusterId, from, seeks, dialled } = encounter;
    const { lifecycle, options, survey } = this.#node;
    if (lifecycle.isClosed) return;
    this.#announce(clusterId, from);
    if (options.bootstrap === "force") return;
    const isSeed = survey.addresses.some((seed) => sameAddress(seed, dialled ?? from));
    if (isSeed) survey.at(dialled ?? from).clusterId = clusterId;
    if (seeks !== null && this.#owner === null && wasAlwaysOneMachine(this.#node)) this.#claimedBy(encounter);
    this.onEvidence();
    if (this.#mayJoin(isSeed)) this.#giveUp(from);
  }

  #giveUp(successor: Address): void {
    const { hooks, joinCheck, lifecycle, options } = this.#node;
    if (lifecycle.leavesForGood || this.#isCheckingPreset || this.#hasOtherPreset) return;
    if (options.seeds.length > 0) {
      hooks.onGiveUp(successor);
      return;
    }
    this.#isCheckingPreset = true;
    void joinCheck
      .mayFollow(successor, this.#owner !== null)
      .catch(noResponse)
      .then((mayFollow) => {
        this.#isCheckingPreset = false;
        this.#hasOtherPreset = mayFollow === false;
        if (mayFollow === true && isLoneAndEmpty(this.#node) && !lifecycle.isEnding)
          hooks.onGiveUp(successor);
      });
  }

  /**
   * As {@link met}, now and then: when the other cluster was met it may not have been known yet whether this one is empty. If it is
   * not, people are told what to do.
   */
  #successor(): Address | null {
    if (this.#told || !this.givesWay) return null;
    const written = wasAlwaysAlone(this.#node) && !this.#hasOtherPreset ? isWritten(this.#node) : true;
    if (written === false && this.#owner !== null) return this.#owner.from;
    if (written !== null && this.refusal !== null) {
      this.#told = true;
      this.#node.log("error", this.refusal);
    }
    return null;
  }

  /** The node refuses requests at once. It does nothing that is final before it knows that the other cluster still has data. */
  #claimedBy(encounter: Encounter): void {
    this.#owner = encounter;
    this.#isCheckingOwner = true;
    isOrphanedMember(this.#node, encounter.from, encounter.clusterId)
      .then((isVoid) => {
        if (isVoid) this.#owner = null;
      })
      .catch((error: unknown) => this.#node.log("error", `failed to check a claim: ${String(error)}`))
      .finally(() => {
        this.#isCheckingOwner = false;
        this.onEvidence();
        this.#node.tasks.wake();
      });
  }

  #announce(clusterId: ClusterId, address: Address): void {
    const nowMs = this.#node.clock.nowMs();
    const lastMs = this.#metAtMs.get(clusterId);
    this.#metAtMs.delete(clusterId);
    this.#metAtMs.set(clusterId, nowMs);
    const [oldest] = this.#metAtMs.keys();
    if (this.#metAtMs.size > CLUSTERS_MAX && oldest !== undefined) this.#metAtMs.delete(oldest);
    if (lastMs === undefined || nowMs - lastMs >= FORGET_MS)
      this.#node.events.emit({ type: "cluster-conflict", address, clusterId });
  }

  #mayJoin(isSeed: boolean): boolean {
    const { options, clock } = this.#node;
    if (!isLoneAndEmpty(this.#node)) return false;
    if (this.#owner !== null) return !this.#isCheckingOwner;
    if (options.seeds.length > 0 && !isSeed) return false;
    this.#firstMeetingMs ??= clock.nowMs();
    return clock.nowMs() - this.#firstMeetingMs >= this.#pauseMs;
  }

  #look(): void {
    this.#node.tasks.wake();
    // Requests wait for a node that is about to open its state.
    const own = this.isChecking && this.#decision?.staysClosed ? null : this.#decision?.reason;
    const reason = own ?? this.#bars.get("worker") ?? this.#bars.get("version") ?? null;
    if (reason === this.refusal) return;
    this.refusal = reason;
    this.#node.onRefusal(reason);
  }
}
