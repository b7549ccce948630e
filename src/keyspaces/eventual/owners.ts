/**
 * Which members hold what of a keyspace: all of them, or so many for each of its {@link BRANCHES} parts, in as many zones as there are. Every member computes
 * the same from the cluster map, and nobody is asked.
 */

import { nodeSeed, rendezvousScore } from "../../fleet/placement/rendezvous.ts";
import { failureDomains } from "../../fleet/placement/zones.ts";
import type { NodeId } from "../../foundation/base/ids.ts";
import { FANOUT } from "../crdt/range-digests.ts";
import type { KeyspaceSettings } from "./settings.ts";

/** What is placed as one. @see RangeDigests */
export const BRANCHES = FANOUT;

export interface EventualMember {
  readonly id: NodeId;
  /** Of a worker. A number of replicas counts machines. */
  readonly machine?: NodeId;
  readonly zone: string;
  /** Members on one host fail together. Default: a host of its own. */
  readonly host?: string;
  /** Share of what there is to hold, relative to the others. */
  readonly weight: number;
  /** The cluster does not hold it for dead. A dead one may be cut off, and come back. */
  readonly isLiving: boolean;
  /** It is not asked first. */
  readonly isSlow?: boolean;
}

/** Where a part of a keyspace lies, as seen from one member. */
export interface Place {
  /** This member should hold it. */
  readonly isOwn: boolean;
  readonly ownZone: string;
  /** All others that should, living or not. */
  readonly others: readonly NodeId[];
  readonly living: readonly EventualMember[];
  /** Those of `living` that are in this node's zone, if it has one, and are not slow. */
  readonly near: readonly NodeId[];
  /** Of all of them, this member included. */
  readonly zones: readonly string[];
}

/** The places of one keyspace. */
export class Owners {
  /** One for each branch; or a single one for all. */
  readonly #places: readonly Place[];

  constructor(members: readonly EventualMember[], self: EventualMember, settings: KeyspaceSettings) {
    const inZones = members.filter(
      ({ zone }) => settings.zones.length === 0 || settings.zones.includes(zone),
    );
    // It has to be somewhere.
    const candidates = inZones.some(({ isLiving }) => isLiving) ? inZones : members;
    const count = settings.replicas;
    // Local reads and watches need every record in every process, so `all` includes each worker.
    if (count === "all") {
      this.#places = [placeOf(candidates, self)];
      return;
    }
    const workers = byMachine(candidates);
    const machines = [...workers].map(([id, [first]]) => ({ ...first, id }));
    this.#places = chosen(machines, count).map((ofBranch, branch) =>
      placeOf(
        ofBranch.flatMap(({ id }) => ownerAmong(workers.get(id) ?? [], branch)),
        self,
      ),
    );
  }

  /** All branches have the same owners. */
  get isUniform(): boolean {
    return this.#places.length === 1;
  }

  at(branch: number): Place {
    return (this.#places[branch] ?? this.#places[0]) as Place;
  }
}

/** By machine, the workers that may hold its part: those that stay, or else the living, or else all. */
function byMachine(
  members: readonly EventualMember[],
): ReadonlyMap<NodeId, readonly [EventualMember, ...EventualMember[]]> {
  const rank = ({ isLiving, weight }: EventualMember): number => (isLiving ? (weight > 0 ? 2 : 1) : 0);
  const machines = new Map<NodeId, [EventualMember, ...EventualMember[]]>();
  for (const member of members) {
    const machine = member.machine ?? member.id;
    const best = machines.get(machine);
    if (best === undefined || rank(member) > rank(best[0])) machines.set(machine, [member]);
    else if (rank(member) === rank(best[0])) best.push(member);
  }
  return machines;
}

function ownerAmong(workers: readonly EventualMember[], branch: number): readonly EventualMember[] {
  if (workers.length < 2) return workers;
  const score = ({ id }: EventualMember): number => rendezvousScore(nodeSeed(id), branch, 1);
  return workers
    .toSorted((one, other) => score(other) - score(one) || (one.id < other.id ? -1 : 1))
    .slice(0, 1);
}

function placeOf(owners: readonly EventualMember[], self: EventualMember): Place {
  const others = owners.filter(({ id }) => id !== self.id);
  return {
    isOwn: others.length < owners.length,
    ownZone: self.zone,
    others: others.map(({ id }) => id),
    living: others.filter(({ isLiving }) => isLiving),
    near: others
      .filter(
        ({ isLiving, isSlow, zone }) => isLiving && isSlow !== true && zone !== "" && zone === self.zone,
      )
      .map(({ id }) => id),
    zones: [...new Set(owners.filter(({ isLiving }) => isLiving).map(({ zone }) => zone))],
  };
}

/** For each branch the `count` members that hold it, in as many zones and on as many hosts as there are. */
function chosen(members: readonly EventualMember[], count: number): readonly (readonly EventualMember[])[] {
  const living = members.filter(({ isLiving }) => isLiving);
  const weighted = living.filter(({ weight }) => weight > 0);
  const able = weighted.length > 0 ? weighted : living;
  const { zoneOf, zoneMax, hostOf, hostMax } = failureDomains(able, Math.min(count, able.length));
  const seeds = new Map(able.map(({ id }) => [id, nodeSeed(id)]));
  return Array.from({ length: BRANCHES }, (_, branch) => {
    const score = ({ id, weight }: EventualMember): number =>
      rendezvousScore(seeds.get(id) ?? 0, branch, weight > 0 ? weight : 1);
    const ranked = able
      .map((member, at) => ({ member, at, score: score(member) }))
      .sort((one, other) => other.score - one.score || (one.member.id < other.member.id ? -1 : 1));
    const owners: typeof ranked = [];
    for (const candidate of ranked) {
      const sharing = (domainOf: readonly number[]): number =>
        owners.filter(({ at }) => domainOf[at] === domainOf[candidate.at]).length;
      if (owners.length < count && sharing(zoneOf) < zoneMax && sharing(hostOf) < hostMax)
        owners.push(candidate);
    }
    return owners.map(({ member }) => member);
  });
}
