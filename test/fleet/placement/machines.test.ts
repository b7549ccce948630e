import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import {
  decodeMap,
  decodeMapCommand,
  encodeMap,
  encodeMapCommand,
} from "../../../src/fleet/cluster/cluster-codec.ts";
import type { ClusterMap, MapMember } from "../../../src/fleet/cluster/cluster-map.ts";
import { machineOfNode } from "../../../src/fleet/cluster/machine-members.ts";
import { MemberFacts } from "../../../src/fleet/cluster/rebalancing/member-facts.ts";
import { placementPlan } from "../../../src/fleet/cluster/rebalancing/placement-plan.ts";
import { repairOnly } from "../../../src/fleet/cluster/rebalancing/replica-lists.ts";
import { BRANCHES, Owners } from "../../../src/keyspaces/eventual/owners.ts";
import { DEFAULT_SETTINGS } from "../../../src/keyspaces/eventual/settings.ts";
import { workerShare } from "../../../src/requests/replica/capacity/worker-share.ts";
import { identityOf, idOf, mapOf } from "../cluster/example-map.ts";

/** Worker `number` of machine `machine` is member `machine * 16 + number`. */
const worker = (machine: number, number: number) => idOf(machine * 16 + number);

function membersOf(counts: readonly number[], zones = 1): MapMember[] {
  return counts.flatMap((count, at) =>
    Array.from({ length: count }, (_, index) => ({
      ...identityOf((at + 1) * 16 + index + 1, { zone: `zone-${at % zones}` }),
      worker: { machine: idOf(1_000 + at), number: index + 1 },
      state: "alive" as const,
      joinedAtVersion: 1,
    })),
  );
}

/** `map` with `members`, after its plan was carried out. */
function planned(map: ClusterMap, members: readonly MapMember[]): ClusterMap {
  const { shards, systemVoters } = placementPlan({ ...map, members });
  return { ...map, members, systemVoters, shards: shards.map((wanted) => ({ founding: wanted, wanted })) };
}

const spread = (counts: readonly number[]) => Math.max(...counts) - Math.min(...counts);
const machinesOf = (map: ClusterMap) =>
  map.shards.map(({ wanted }) => wanted.map((node) => machineOfNode(map, node)));
const fleets = fc.record({
  counts: fc.array(fc.integer({ min: 1, max: 5 }), { minLength: 1, maxLength: 6 }),
  zones: fc.integer({ min: 1, max: 3 }),
  shards: fc.integer({ min: 1, max: 40 }),
  factor: fc.integer({ min: 1, max: 5 }),
});

describe("placement over machines", () => {
  it("gives a group one replica per machine, divides a machine's part evenly, and is stable", async () => {
    await fc.assert(
      fc.property(fleets, ({ counts, zones, shards, factor }) => {
        const map = planned(mapOf(1, shards, factor), membersOf(counts, zones));
        for (const machines of machinesOf(map)) {
          expect(machines).toHaveLength(Math.min(factor, counts.length));
          expect(new Set(machines).size).toBe(machines.length);
        }
        const voting = map.systemVoters.map((node) => machineOfNode(map, node));
        expect(new Set(voting).size).toBe([1, 2, 3, 3, 5, 5][counts.length - 1]);
        expect(voting).toHaveLength(new Set(voting).size);
        for (const [at, count] of counts.entries()) {
          const own = Array.from({ length: count }, (_, index) => worker(at + 1, index + 1));
          const held = own.map((id) => map.shards.filter(({ wanted }) => wanted.includes(id)).length);
          const led = own.map((id) => map.shards.filter(({ wanted }) => wanted[0] === id).length);
          expect(Math.max(spread(held), spread(led))).toBeLessThanOrEqual(1);
        }
        expect(planned(map, map.members).shards).toEqual(map.shards);
      }),
    );
  });

  it("moves nothing between machines when the number of workers changes", async () => {
    await fc.assert(
      fc.property(fleets, ({ counts, zones, shards, factor }) => {
        const before = planned(mapOf(1, shards, factor), membersOf(counts, zones));
        const more = membersOf(
          counts.map((count) => count + 1),
          zones,
        );
        const grown = planned(before, more);
        const leaving = more.map((member) =>
          member.worker.number > 1 ? { ...member, state: "draining" } : member,
        );
        expect(machinesOf(grown)).toEqual(machinesOf(before));
        expect(machinesOf(planned(grown, leaving))).toEqual(machinesOf(before));
      }),
    );
  });

  it("lets one of two machines decide for every shard, on all its workers", () => {
    const map = planned(mapOf(1, 16), membersOf([2, 2]));
    const deciding = machineOfNode(map, map.systemVoters[0]);
    expect(new Set(machinesOf(map).map(([leader]) => leader))).toEqual(new Set([deciding]));
    expect(new Set(map.shards.map(({ wanted }) => wanted[0])).size).toBe(2);
  });

  it("repairs on another machine while rebalancing is paused", () => {
    const members = membersOf([2, 1, 1, 1]).map((member) =>
      member.nodeId === worker(3, 1) ? { ...member, state: "dead" } : member,
    );
    const facts = new MemberFacts({ map: { ...mapOf(1), members }, gossip: new Map() });
    const current = [worker(2, 1), worker(1, 1), worker(3, 1)];
    const plan = [worker(2, 1), worker(1, 2), worker(4, 1)];
    expect(repairOnly(current, plan, facts, 3)).toEqual([worker(2, 1), worker(1, 1), worker(4, 1)]);
  });

  it("divides a machine's limits by the shards that each worker has or is given", () => {
    const map = planned(mapOf(1, 16), membersOf([3]));
    const shares = [1, 2, 3].map((number) => workerShare(map, worker(1, number), []) * 16);
    expect(shares.toSorted()).toEqual([5, 5, 6]);
    expect(workerShare(map, worker(1, 1), map.shards.keys())).toBe(1);
  });

  it("holds each part of an eventual keyspace with two replicas once per machine", () => {
    const members = membersOf([2, 3]).map(({ nodeId, worker }) => {
      return { id: nodeId, machine: worker.machine, zone: "", weight: 1, isLiving: true };
    });
    const owners = new Owners(
      members,
      { ...members[0], id: idOf(999) },
      { ...DEFAULT_SETTINGS, replicas: 2 },
    );
    const places = Array.from({ length: BRANCHES }, (_, branch) => owners.at(branch));
    for (const { living } of places)
      expect(living.map(({ machine }) => machine).toSorted()).toEqual([idOf(1_000), idOf(1_001)]);
    expect(new Set(places.flatMap(({ others }) => others)).size).toBe(5);
  });

  it("is written only at cluster version 3", () => {
    const map = planned(mapOf(1), [...mapOf(1).members, ...membersOf([2])]);
    expect(decodeMap(encodeMap(map))).toEqual(map);
    const { state, joinedAtVersion, ...member } = map.members[1];
    for (const command of [
      { type: "update-member", member },
      { type: "add-member", member, formerBoots: [], speaks: 3 },
    ]) {
      expect(encodeMapCommand(command)[0]).toBe(3);
      expect(decodeMapCommand(encodeMapCommand(command))).toEqual(command);
    }
  });
});
