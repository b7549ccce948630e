/**
 * `--trust-seed-provider`: recovers a system group that has lost its majority, once a majority of the listed nodes confirm that the
 * lost machines are gone. The coordinator is the survivor with the best replica of that group. This file decides when;
 * `Recovery.runAsSurvivor` does it. @see docs/decisions/0015-forced-recovery.md
 */

import type { Gossip } from "../../../consensus/host/gossip.ts";
import { type Address, formatAddress, sameAddress } from "../../../foundation/base/address.ts";
import { type NodeId, SYSTEM_GROUP } from "../../../foundation/base/ids.ts";
import type { Clock } from "../../../foundation/ports/clock.ts";
import { type ClusterMap, findMember } from "../cluster-map.ts";
import type { ControlPlane } from "../control-plane.ts";
import { holdersIn, isWithoutData } from "../holders.ts";
import { machineAddress, machineCount } from "../machine-members.ts";
import type { LossClaim, LossVote, LossWitness } from "./loss-witness.ts";
import type { Survey } from "./recovery.ts";
import { RecoveryLoop } from "./recovery-loop.ts";
import { withData } from "./recovery-plan.ts";

const CHECK_EVERY_MS = 1_000;
/** Votes and the survey after them take up to 6 s. A longer round was interrupted, and its votes are outdated. */
const ROUND_MS_MAX = 10_000;

export interface SystemRecoveryDeps {
  readonly self: NodeId;
  readonly periodMs: number;
  readonly clock: Clock;
  readonly gossip: Pick<Gossip, "member">;
  readonly control: Pick<ControlPlane, "map" | "system" | "recovery" | "askForMap">;
  readonly witness: Pick<LossWitness, "vote" | "ask">;
  /** Whether gossip suggests that the system group has no majority. */
  readonly lacksMajority: () => boolean;
  readonly warn: (text: string) => void;
}

/** Watches the system group from its construction until {@link close}. */
export class SystemRecovery {
  readonly #deps: SystemRecoveryDeps;
  /** The loss that an unbroken series of surveys has found. */
  #loss: { readonly key: string; readonly sinceMs: number } | null = null;
  #loggedObstacle: string | null = null;
  readonly #loop: RecoveryLoop;

  constructor(deps: SystemRecoveryDeps) {
    this.#deps = deps;
    this.#loop = new RecoveryLoop({
      clock: deps.clock,
      warn: deps.warn,
      intervalMs: CHECK_EVERY_MS,
      check: () => this.#check(),
      // Without a leader, nothing else brings a newer map that another survivor has.
      onRefused: () => deps.control.askForMap(),
    });
  }

  close(): void {
    this.#loop.close();
  }

  async #check(): Promise<void> {
    const { clock, control, periodMs, warn } = this.#deps;
    const survey = this.#mayCoordinate() ? await control.recovery.survey() : null;
    const key = survey && this.#lossIn(survey);
    if (survey === null || key === null) {
      this.#loss = null;
      this.#loggedObstacle = null;
      return;
    }
    const askedAtMs = clock.nowMs();
    if (this.#loss?.key !== key) this.#loss = { key, sinceMs: askedAtMs };
    const obstacle = await this.#collectVotes(survey);
    if (this.#loop.isClosed) return;
    if (obstacle !== null && obstacle !== this.#loggedObstacle)
      warn(`automatic recovery of the system group is waiting: ${obstacle}`);
    this.#loggedObstacle = obstacle;
    if (obstacle !== null || askedAtMs - this.#loss.sinceMs < periodMs) return;

    const latest = await control.recovery.survey();
    if (this.#loop.isClosed || this.#lossIn(latest) !== key || clock.nowMs() - askedAtMs > ROUND_MS_MAX)
      return;
    const lost = latest.map.members.filter(({ nodeId }) => latest.plan.lost.includes(nodeId));
    warn(
      `automatic recovery of the system group: removing ${machineCount(lost)} of ${machineCount(latest.map.members)} machines, ` +
        "which the seed provider no longer lists",
    );
    await control.recovery.runAsSurvivor(latest);
  }

  /** Whether this node holds a system replica or has the lowest id, which is chosen if no replica is left. Others need not survey. */
  #mayCoordinate(): boolean {
    const { self, control, gossip, lacksMajority } = this.#deps;
    if (!lacksMajority()) return false;
    const lowest = holdersIn(control.map).find(
      ({ nodeId }) => nodeId === self || gossip.member(nodeId)?.state === "alive",
    );
    return control.system.group !== undefined || lowest?.nodeId === self;
  }

  /** Returns a key for the loss that `survey` shows, or null if there is none or another node must coordinate. */
  #lossIn({ map, plan }: Survey): string | null {
    const { steps, obstacle } = plan;
    const lost = withData(map, plan.lost);
    const [step] = steps;
    if (step?.group !== SYSTEM_GROUP || step.node !== this.#deps.self) return null;
    return obstacle === null && lost.length > 0 ? `${step.lastTerm} ${step.lastIndex} ${lost.join()}` : null;
  }

  /** Returns null if this machine and a majority of the listed nodes agree; otherwise the reason to wait. */
  async #collectVotes({ map, plan }: Survey): Promise<string | null> {
    const { self, witness } = this.#deps;
    const member = findMember(map, self);
    if (member === null) return "this node is not a member";
    const coordinator = machineAddress(map, member);
    const claim: LossClaim = {
      clusterId: map.clusterId,
      mapVersion: map.version,
      coordinator,
      lost: withData(map, plan.lost).flatMap((node) => this.#addressesOf(map, node)),
    };
    // Only the first worker of a machine has its providers.
    const own = await ((member.worker?.number ?? 1) === 1
      ? witness.vote(claim)
      : witness.ask(coordinator, claim));
    // The others are asked even if this machine objects, so that all nodes watch their providers during the same period.
    const withoutData = map.members.filter(({ nodeId }) => isWithoutData(map, nodeId));
    const listed = own.listed.filter(
      (each) => !withoutData.some(({ address }) => sameAddress(address, each)),
    );
    const votes = await Promise.all(
      listed.map((address) => (sameAddress(address, coordinator) ? own : witness.ask(address, claim))),
    );
    return own.objection ?? missingMajority(listed, votes);
  }

  #addressesOf(map: ClusterMap, node: NodeId): readonly Address[] {
    const member = findMember(map, node);
    if (member === null) return [];
    return [
      machineAddress(map, member),
      member.address,
      this.#deps.gossip.member(node)?.address ?? member.address,
    ];
  }
}

/** A node that is listed under several addresses counts once. */
function missingMajority(listed: readonly Address[], votes: readonly LossVote[]): string | null {
  const nodes = new Set(votes.map(({ voter }, at) => voter ?? at)).size;
  const agreeing = new Set(votes.flatMap(({ voter, objection }) => (objection === null ? voter : []))).size;
  if (agreeing * 2 > nodes) return null;
  const at = votes.findIndex(({ objection }) => objection !== null);
  return `only ${agreeing} of ${nodes} listed nodes agree (${listed.map(formatAddress)[at]}: ${votes[at]?.objection})`;
}
