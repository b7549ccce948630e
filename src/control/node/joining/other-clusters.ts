/**
 * What a node does about other clusters that it meets. Clusters never merge, and a fleet must be answered by one, so one of two has to
 * give way, and never a healthy one of several members: a node gives way only
 *
 * - whose cluster never had another member, to a cluster that looks for a member of its own at this node's address. That one had a
 *   second member, so it never gives way itself. This is the founder that was cut off when it was started again.
 * - that has met nobody of its own cluster since it started, when a seed it was given belongs to another one. This is a disk, or a
 *   command line, of another cluster.
 *
 * It stops answering at once, and says once what to do. An empty cluster is given up instead, and the node joins the other one,
 * unless it has no seeds and another preset (`join-check.ts`).
 * `bootstrap: force` gives way to nobody. @see docs/decisions/0006-cluster-founding.md
 */

import type { Listening } from "../../../fleet/cluster/founding/listening.ts";
import { workersWith } from "../../../fleet/cluster/machine-members.ts";
import type { Member } from "../../../fleet/member/member.ts";
import { type Address, formatAddress, sameAddress } from "../../../foundation/base/address.ts";
import type { ClusterId, NodeId } from "../../../foundation/base/ids.ts";
import type { Random } from "../../../foundation/base/random.ts";
import { IDLE, SOON } from "../../../foundation/scheduler/tasks.ts";
import { noResponse } from "../../../network/transport/call.ts";
import { isLoneAndEmpty, isWritten, wasAlwaysAlone, wasAlwaysOneMachine } from "./cluster-switch.ts";
import type { JoinCheck } from "./join-check.ts";
import { isOrphanedMember } from "./orphan-watch.ts";

/**
 * Two lone founders that meet must not both give up: each does so only at a later meeting, after a pause drawn at random, and
 * whoever gave up first has no cluster to be met with any more.
 */
const PAUSE_MIN_MS = 500;
const PAUSE_MAX_MS = 3_000;
/** A cluster that was not met for so long is news again. */
const FORGET_MS = 600_000;
const CLUSTERS_MAX = 64;
/** A seed that belongs to another cluster is dialled again after this. */
const FOREIGN_SEED_MS = 60_000;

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
}

export class OtherClusters {
  readonly #node: OtherClustersDeps;
  readonly #listening: Listening;
  readonly #pauseMs: number;
  readonly #onRefusal: (reason: string | null) => void;
  /** When each was met last, the longest ago first. */
  readonly #metAtMs = new Map<ClusterId, number>();
  readonly #foreignSeeds = new Map<string, number>();
  #firstMeetingMs: number | null = null;
  /** Addresses behind the seeds. */
  #seeds: readonly Address[] = [];
  /** This node came back from its disk, and nothing tells yet that its cluster lives. */
  #returns = false;
  /** A member of the own cluster was met in this life. */
  #hasCompany = false;
  /** Who owns the address of this node. */
  #owner: Encounter | null = null;
  #isCheckingOwner = false;
  /** Who has the seed of this node. */
  #atSeed: Encounter | null = null;
  #ofOtherWorker: string | null = null;
  #ofClone: string | null = null;
  #ofOldVersion: string | null = null;
  #refusal: string | null = null;
  /** People were told what to do about it. */
  #told = false;
  #isCheckingPreset = false;
  /** A cluster that this node has met has another preset, so the node keeps its own even if that is empty. */
  #hasOtherPreset = false;

  /** `onRefusal`: clients must be refused for this reason from now on, or served again (null). */
  constructor(
    node: OtherClustersDeps,
    listening: Listening,
    random: Random,
    onRefusal: (reason: string | null) => void,
  ) {
    this.#node = node;
    this.#listening = listening;
    this.#pauseMs = random.nextBetween(PAUSE_MIN_MS, PAUSE_MAX_MS);
    this.#onRefusal = onRefusal;
    node.tasks.add(() => {
      const successor = this.#successor();
      if (successor !== null) this.#giveUp(successor);
      return this.givesWay && !this.#told ? SOON : IDLE;
    });
    void listening.over.then(() => this.#look());
  }

  /** Why nobody may be answered from this node's cluster, for people; null when it may serve. */
  get refusal(): string | null {
    return this.#refusal;
  }

  /** Whether the node refuses requests for the moment after its restart, in which another cluster could claim its address. */
  get isChecking(): boolean {
    return this.#returns && !this.#hasCompany && !this.#listening.isOver;
  }

  /** The addresses behind the seeds of this node. */
  get seeds(): readonly Address[] {
    return this.#seeds;
  }

  /** This node belongs to a cluster since an earlier life. */
  returns(): void {
    this.#returns = true;
    this.#look();
  }

  /** Another worker of this machine has given way for `reason`, or no longer does (null). */
  workerGaveWay(reason: string | null): void {
    this.#ofOtherWorker = reason;
    this.#look();
  }

  /** A clone of this node runs, as `reason` says, or none does (null). @see clone-watch.ts */
  cloneFound(reason: string | null): void {
    this.#ofClone = reason;
    this.#look();
  }

  /** The cluster map is below the supported versions, as `reason` says, or has reached them (null). */
  oldVersionFound(reason: string | null): void {
    if (reason === this.#ofOldVersion) return;
    this.#ofOldVersion = reason;
    this.#look();
  }

  /** Why the other workers of this machine must refuse requests too; null if they may serve. */
  get machineRefusal(): string | null {
    return this.givesWay ? this.#refusal : this.#ofClone;
  }

  /** A living member of the own cluster is heard. The workers of one machine come back together, and so prove nothing to each other. */
  companyMet(member?: NodeId): void {
    const { control, nodeId } = this.#node;
    if (this.#hasCompany) return;
    if (member !== undefined && member !== nodeId && control.map !== null)
      if (workersWith(control.map, nodeId).includes(member)) return;
    this.#hasCompany = true;
    this.#look();
  }

  /** The seeds lead to these addresses. Answers those worth dialling: not where another cluster answered a moment ago. */
  seedsResolved(addresses: readonly Address[]): readonly Address[] {
    this.#seeds = addresses;
    const nowMs = this.#node.clock.nowMs();
    for (const [text, atMs] of this.#foreignSeeds)
      if (nowMs - atMs >= FOREIGN_SEED_MS) this.#foreignSeeds.delete(text);
    return addresses.filter((address) => !this.#foreignSeeds.has(formatAddress(address)));
  }

  /** A member of another cluster was met. This node may give up its own cluster for that one. */
  met(encounter: Encounter): void {
    const { clusterId, from, seeks, dialled } = encounter;
    this.#announce(clusterId, from);
    if (this.#node.options.bootstrap === "force") return;
    const isSeed = this.#seeds.some((seed) => sameAddress(seed, dialled ?? from));
    if (dialled !== null && isSeed && this.#told)
      this.#foreignSeeds.set(formatAddress(dialled), this.#node.clock.nowMs());
    if (seeks !== null && this.#owner === null && wasAlwaysOneMachine(this.#node)) this.#claimedBy(encounter);
    if (isSeed) this.#atSeed ??= encounter;
    this.#look();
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
      .mayFollow(successor)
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
    if (written === false) return this.#owner?.from ?? null;
    if (written === true && this.#refusal !== null) {
      this.#told = true;
      this.#node.log("error", this.#refusal);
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
        this.#look();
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
    const reason = this.#reason() ?? this.#ofClone ?? this.#ofOtherWorker ?? this.#ofOldVersion;
    if (reason === this.#refusal) return;
    this.#refusal = reason;
    this.#onRefusal(reason);
  }

  /** Another cluster answers for this node's fleet, and this node has stopped. */
  get givesWay(): boolean {
    return (this.#owner !== null && !this.#isCheckingOwner) || (this.#atSeed !== null && !this.#hasCompany);
  }

  #reason(): string | null {
    const { durable } = this.#node;
    const { clusterId } = this.#node.control;
    if (this.#owner !== null) {
      const { clusterId: theirs, from } = this.#owner;
      const found =
        `this node founded cluster ${clusterId} while cluster ${theirs}, which had a member at ` +
        `this address, still exists (${formatAddress(from)} is trying to reach that member)`;
      return `${found}. The node refuses requests and keeps its data: ${wayOut(theirs, durable)}`;
    }
    if (this.#hasCompany) return null;
    if (this.#atSeed !== null) {
      const { clusterId: theirs, from, dialled } = this.#atSeed;
      const found =
        `this node's data belongs to cluster ${clusterId}, whose other members are unreachable, ` +
        `but its seed ${formatAddress(dialled ?? from)} belongs to cluster ${theirs}`;
      return `${found}. The node refuses requests and keeps its data: start it with the --seed of its own cluster, or ${wayOut(theirs, durable)}`;
    }
    if (this.isChecking)
      return "this node is checking whether its address or its seeds now belong to another cluster";
    return null;
  }
}

function wayOut(clusterId: ClusterId, durable: boolean): string {
  const start = durable ? "start it with an empty --data-dir" : "restart it";
  return `save the data with 'crema backup' if you need it, then ${start} to join cluster ${clusterId}`;
}
