import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { stopVerdict, unsafeToStop } from "../../../../src/control/status/health/safe-to-stop.ts";
import { FleetSnapshot } from "../../../../src/fleet/cluster/fleet-snapshot.ts";
import type { GroupReport } from "../../../../src/fleet/cluster/group-report.ts";
import { type GroupId, groupId, type NodeId, SYSTEM_GROUP } from "../../../../src/foundation/base/ids.ts";
import { identity, VirtualCluster } from "../../../fleet/cluster/virtual-cluster.ts";
import { node, nodes } from "../../../fleet/cluster/virtual-group.ts";

function clusterOf(size: number, shards = 8): VirtualCluster {
  const founders = Array.from({ length: size }, (_, at) => identity(at + 1));
  const cluster = new VirtualCluster(founders, shards);
  // Of two founders one ceases to vote.
  if (size === 2) cluster.settle();
  return cluster;
}

function living(size: number): ReadonlySet<NodeId> {
  return new Set(Array.from({ length: size }, (_, at) => node(at + 1)));
}

/** The reports with that of one group changed. */
function changed({ reports }: VirtualCluster, group: GroupId, change: Partial<GroupReport>) {
  const report = reports.get(group);
  if (report === undefined) throw new Error("no such group");
  return new Map(reports).set(group, { ...report, ...change });
}

describe("stopping a node", () => {
  it("is safe for every node of a healthy cluster of two and more", () => {
    for (const size of [2, 3, 4, 5, 7]) {
      const cluster = clusterOf(size);
      for (let name = 1; name <= size; name++) {
        expect(unsafeToStop(cluster.map, cluster.reports, living(size), node(name))).toBeNull();
      }
    }
  });

  it("is allowed with a warning if a majority shares the node's named machine", () => {
    const { map, reports } = clusterOf(3);
    const members = map.members.map((member, at) => ({ ...member, machineName: at < 2 ? "shared" : "own" }));
    const fleet = new FleetSnapshot({ map: { ...map, members }, reports });
    expect(stopVerdict(fleet, node(1), false)).toEqual({
      reason: null,
      warning: expect.stringMatching(/9 groups .* machine shared/),
    });
    expect(stopVerdict(fleet, node(3), false)).toEqual({ reason: null });
  });

  it("is not safe while only a follower of some group has responded", () => {
    const cluster = clusterOf(3);
    const reports = changed(cluster, groupId(1), { isLeader: false });
    expect(unsafeToStop(cluster.map, reports, living(3), node(1))).toMatch(/leader that does not respond/);
  });

  it("is never safe for the only node", () => {
    const one = clusterOf(1);
    expect(unsafeToStop(one.map, one.reports, living(1), node(1))).toMatch(/only node/);
  });

  it("is not safe for either of two machines while the other one is away, behind, or both vote", () => {
    const two = clusterOf(2);
    const unsafe = (reports = two.reports, alive = living(2)) =>
      [1, 2].map((name) => unsafeToStop(two.map, reports, alive, node(name)));
    expect(unsafe(two.reports, living(1))).toEqual([
      expect.stringMatching(/standby that is not alive/),
      expect.stringMatching(/standby that is not alive/),
    ]);
    const behind = changed(two, groupId(1), { lagging: nodes(2) });
    expect(unsafe(behind)).toEqual([expect.stringMatching(/moving/), expect.stringMatching(/moving/)]);
    const both = changed(two, groupId(1), { voters: nodes(1, 2), learners: [], lagging: [] });
    expect(unsafe(both)).toEqual([
      "shard 0 would have 1 of 2 voters left",
      "shard 0 would have 1 of 2 voters left",
    ]);
  });

  it("concerns nobody when the node is no member", () => {
    const cluster = clusterOf(3);
    expect(unsafeToStop(cluster.map, cluster.reports, living(3), node(9))).toBeNull();
  });

  it("is not safe while any group is below full tolerance, even one that the node has no part in", () => {
    const cluster = clusterOf(7);
    const group = [...cluster.groups].find(
      ([id, { configuration }]) => id > 0 && !configuration.voters.includes(node(1)),
    )?.[0];
    if (group === undefined) throw new Error("node 1 is everywhere");
    const voters = cluster.reports.get(group)?.voters ?? [];
    const cases: readonly (readonly [Partial<GroupReport>, RegExp])[] = [
      [{ leader: null }, /has no leader/],
      [{ leader: node(99) }, /has no leader/],
      [{ votersOutgoing: voters }, /changing its voters/],
      [{ lagging: voters.slice(0, 1) }, /lags behind/],
      [{ voters: voters.slice(1) }, /moving/],
    ];
    for (const [change, reason] of cases) {
      const told = unsafeToStop(cluster.map, changed(cluster, group, change), living(7), node(1));
      expect(told).toMatch(reason);
      expect(told).toMatch(`shard ${group - 1}`);
    }
    const missing = cluster.reports;
    missing.delete(group);
    expect(unsafeToStop(cluster.map, missing, living(7), node(1))).toMatch(/not reported its state/);
  });

  it("is not safe while another voter is away, and says whom it misses", () => {
    const cluster = clusterOf(3);
    const reason = unsafeToStop(cluster.map, cluster.reports, new Set(nodes(1, 2)), node(1));
    expect(reason).toMatch(node(3));
    expect(reason).toMatch(/the system group .* more groups/);
  });

  it("is not safe for a voter of a group that could lose nobody", () => {
    const cluster = clusterOf(4);
    const map = {
      ...cluster.map,
      shards: cluster.map.shards.map((shard, at) => (at === 0 ? { ...shard, wanted: nodes(1, 2) } : shard)),
    };
    const reports = changed(cluster, groupId(1), { voters: nodes(1, 2), leader: node(1) });
    expect(unsafeToStop(map, reports, living(4), node(1))).toBe("shard 0 would have 1 of 2 voters left");
    expect(unsafeToStop(map, reports, living(4), node(3))).toBeNull();
  });

  it("when told safe, leaves every group a live majority", async () => {
    let safe = 0;
    await fc.assert(
      fc.property(
        fc.integer({ min: 1, max: 7 }),
        fc.integer({ min: 1, max: 7 }),
        fc.array(fc.integer({ min: 1, max: 7 }), { maxLength: 2 }),
        fc.option(fc.record({ group: fc.nat(8), without: fc.nat(4) })),
        (size, name, away, hole) => {
          fc.pre(name <= size);
          const cluster = clusterOf(size);
          const alive = new Set([...living(size)].filter((id) => !away.some((other) => node(other) === id)));
          let { reports } = cluster;
          if (hole !== null) {
            const voters = reports.get(groupId(hole.group))?.voters ?? [];
            reports = changed(cluster, groupId(hole.group), {
              voters: voters.filter((_, at) => at !== hole.without),
            });
          }
          if (unsafeToStop(cluster.map, reports, alive, node(name)) !== null) return;
          safe++;
          for (const { voters, learners } of reports.values()) {
            const stays = (member: NodeId) => alive.has(member) && member !== node(name);
            const left = voters.filter(stays);
            // Of two machines the other one takes over.
            if (size === 2) expect([...left, ...learners.filter(stays)]).toHaveLength(1);
            else expect(left.length * 2).toBeGreaterThan(voters.length);
          }
        },
      ),
      { numRuns: 500 },
    );
    expect(safe).toBeGreaterThan(20);
  });

  it("lets no second node go while the first is away", () => {
    const cluster = clusterOf(5);
    expect(unsafeToStop(cluster.map, cluster.reports, living(5), node(1))).toBeNull();
    const rest = new Set(nodes(2, 3, 4, 5));
    for (const next of rest) expect(unsafeToStop(cluster.map, cluster.reports, rest, next)).not.toBeNull();
    expect(cluster.reports.get(SYSTEM_GROUP)?.voters).toContain(node(1));
  });
});
