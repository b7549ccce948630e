/**
 * The fleet at one moment, and the answers to two questions about it: does each group keep its quorum and its copies, and does the
 * data fit? A snapshot is pure. It has no clock, so no answer changes by waiting.
 * @see docs/decisions/0064-planner.md
 */
import { type GroupId, type NodeId, SYSTEM_GROUP } from "../../foundation/base/ids.ts";
import { systemVoterTarget } from "../placement/system-voters.ts";
import type { ClusterMap } from "./cluster-map.ts";
import { type GroupReport, standbysOf } from "./group-report.ts";
import { holdersIn } from "./holders.ts";
import { machineCount } from "./machine-members.ts";
import { hasQuorum } from "./quorum.ts";

/** The observations from which a snapshot is made. */
export interface FleetFacts {
  readonly map: ClusterMap;
  /** The best report of each group. A group without a report from its leader has neither quorum nor copies. */
  readonly reports?: ReadonlyMap<GroupId, GroupReport>;
  /** Whether a member can be counted on now. Default: every member can. */
  readonly isUp?: (node: NodeId) => boolean;
}

/** Judges the fleet as it is, or after a change. */
export class FleetSnapshot {
  readonly map: ClusterMap;
  readonly #facts: FleetFacts;
  #machinesUp: number | null = null;

  constructor(facts: FleetFacts) {
    this.map = facts.map;
    this.#facts = facts;
  }

  /** Returns the voters and standbys of `group` that are up and not lagging. */
  copiesOf(group: GroupId): readonly NodeId[] {
    const report = this.#facts.reports?.get(group);
    if (report?.isLeader !== true) return [];
    return [...report.voters, ...standbysOf(report)].filter((node) => this.#isSound(report, node));
  }

  /** Whether `group` is not changing its voters, and has as many copies as the machines that are up allow. */
  hasAllCopies(group: GroupId): boolean {
    const { map } = this;
    const report = this.#facts.reports?.get(group);
    if (report?.isLeader !== true || report.votersOutgoing.length > 0) return false;
    this.#machinesUp ??= machineCount(
      holdersIn(map).filter(({ nodeId, state }) => state === "alive" && this.#isUp(nodeId)),
    );
    const target =
      group === SYSTEM_GROUP
        ? systemVoterTarget(this.#machinesUp)
        : Math.min(this.#machinesUp, map.raisedFrom ?? map.replicationFactor);
    return this.copiesOf(group).length >= target;
  }

  /** Whether `group` could commit a write if the members `lost` failed now. */
  keepsQuorum(group: GroupId, lost: readonly NodeId[] = []): boolean {
    const report = this.#facts.reports?.get(group);
    return (
      report?.isLeader === true &&
      hasQuorum(report, (node) => !lost.includes(node) && this.#isSound(report, node))
    );
  }

  /** Whether `group` keeps its quorum after the loss of any one failure domain. By default, each member is a domain. */
  toleratesLoss(group: GroupId, domainOf: (node: NodeId) => unknown = (node) => node): boolean {
    const { voters = [], votersOutgoing = [] } = this.#facts.reports?.get(group) ?? {};
    const all = [...voters, ...votersOutgoing];
    const lostWith = (voter: NodeId): readonly NodeId[] =>
      all.filter((node) => domainOf(node) === domainOf(voter));
    return all.length > 0 && all.every((voter) => this.keepsQuorum(group, lostWith(voter)));
  }

  #isSound({ lagging }: GroupReport, node: NodeId): boolean {
    return this.#isUp(node) && !lagging.includes(node);
  }

  #isUp(node: NodeId): boolean {
    return this.#facts.isUp?.(node) ?? true;
  }
}
