import * as fc from "fast-check";
import { expect, test } from "vitest";
import { planReplicas } from "../../../src/fleet/placement/plan.ts";
import { planSystemVoters } from "../../../src/fleet/placement/system-voters.ts";
import { idOf } from "../cluster/example-map.ts";

/** `processes`: how many members each host has. */
function membersOn(processes: number[]) {
  const hosts = processes.flatMap((count, host) => Array(count).fill(`host-${host}`));
  return hosts.map((host, at) => ({ id: idOf(at + 1), host, zone: "", weight: 1, state: "alive" }));
}

const plan = (members, current = []) => planReplicas({ shards: 16, replicationFactor: 3, members, current });
const hostsOf = (nodes, members) => new Set(nodes.map((node) => members.find(({ id }) => id === node).host));
const FLEETS = fc.array(fc.integer({ min: 1, max: 4 }), { minLength: 1, maxLength: 5 });

test("the replicas of a shard use as many hosts as they can, also from a plan that ignored hosts", async () => {
  await fc.assert(
    fc.property(FLEETS, fc.boolean(), (processes, isUpgraded) => {
      const members = membersOn(processes);
      const planned = plan(members, isUpgraded ? plan(members.map(({ host: _, ...rest }) => rest)) : []);
      for (const nodes of planned) {
        expect(nodes).toHaveLength(Math.min(3, members.length));
        expect(hostsOf(nodes, members).size).toBe(Math.min(3, processes.length));
      }
      expect(plan(members, planned)).toEqual(planned);
    }),
  );
});

test("no host has a majority of the system group if there are three", async () => {
  await fc.assert(
    fc.property(FLEETS, (processes) => {
      fc.pre(processes.length >= 3);
      const members = membersOn(processes);
      const voters = planSystemVoters(
        members,
        members.slice(0, 3).map(({ id }) => id),
      );
      for (const { host } of members) {
        const there = members.filter((member) => member.host === host && voters.includes(member.id));
        expect(there.length * 2).toBeLessThan(voters.length);
      }
      expect(planSystemVoters(members, voters)).toEqual(voters);
    }),
  );
});
