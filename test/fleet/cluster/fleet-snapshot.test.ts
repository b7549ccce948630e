import { expect, test } from "vitest";
import { fleetUsage } from "../../../src/fleet/cluster/capacity/fleet-usage.ts";
import { MEMBER_USAGE } from "../../../src/fleet/cluster/capacity/member-usage.ts";
import { FleetSnapshot } from "../../../src/fleet/cluster/fleet-snapshot.ts";
import { NO_USAGE } from "../../../src/fleet/placement/usage.ts";
import { idOf, mapOf } from "./example-map.ts";

const ids = (...numbers) => numbers.map(idOf);
const LIMIT = { bytes: 100, entries: Infinity, heapBytes: Infinity };
const MACHINE = { limit: LIMIT, reserved: NO_USAGE, fatalBytes: Infinity, evicts: true };

/** A map of `count` members, with the replicas of one shard for each of the `rows`. */
function placed(count, ...rows) {
  const shards = rows.map((row) => ({ founding: [], wanted: ids(...row) }));
  return { ...mapOf(count), systemVoters: ids(1, 2, 3), shardCount: rows.length, shards };
}

/** The fleet after its members have reported shards of these `sizes`. The first member reports the `trends`. */
function snapshotOf(map, sizes, { silent = [], trends = undefined } = {}) {
  const reports = map.members.map(({ nodeId }, at) => {
    const all = sizes.map((bytes, shard) => [shard, { ...NO_USAGE, bytes, evictions: 0, revision: 0 }]);
    const shards = new Map(all.filter(([shard]) => map.shards[shard].wanted.includes(nodeId)));
    const report = { limit: LIMIT, machine: MACHINE, shards, trends: at === 0 ? trends : undefined };
    return [nodeId, MEMBER_USAGE.decode(MEMBER_USAGE.encode(report))];
  });
  const usage = fleetUsage(map, new Map(reports.filter(([node]) => !silent.includes(node))));
  return new FleetSnapshot({ map, usage });
}

test.each([
  ["three sound voters", {}, [true, true, true]],
  ["a lagging voter", { lagging: ids(3) }, [true, false, false]],
  ["a voter that is down", { voters: ids(1, 2, 5) }, [true, false, false]],
  ["an outgoing voter that is down", { votersOutgoing: ids(1, 4, 5) }, [true, false, false]],
  ["a voter and its standby", { voters: ids(1), learners: ids(2) }, [true, false, false]],
  ["only the report of a follower", { isLeader: false }, [false, false, false]],
])("quorum, tolerance and copies of a group with %s", (_, change, answers) => {
  const report = {
    isLeader: true,
    voters: ids(1, 2, 3),
    votersOutgoing: [],
    learners: [],
    lagging: [],
    ...change,
  };
  const fleet = new FleetSnapshot({
    map: mapOf(5),
    reports: new Map([[1, report]]),
    isUp: (node) => node !== idOf(5),
  });
  expect([fleet.keepsQuorum(1), fleet.toleratesLoss(1), fleet.hasAllCopies(1)]).toEqual(answers);
});

test.each(["slow", "distrusted"])("the plan avoids a member that the system leader reports as %s", (kind) => {
  const map = placed(4, [1, 2]);
  const addedWith = (avoided) => {
    const trends = { unproven: [], distrusted: [], slow: [], [kind]: ids(avoided) };
    return snapshotOf({ ...map, systemVoters: ids(1, 2) }, [30], { trends }).plan.shards[0].toSorted();
  };
  expect([addedWith(3), addedWith(4)]).toEqual([ids(1, 2, 4), ids(1, 2, 3)]);
});

test("a shard whose holders have not reported does not count as empty", () => {
  const map = placed(3, [1, 2]);
  expect(snapshotOf(map, [30], { silent: ids(1) }).hasRoomFor(0, ids(3), true)).toBe(true);
  expect(snapshotOf(map, [30], { silent: ids(1, 2) }).hasRoomFor(0, ids(3), true)).toBe(false);
});

test("a repair that would make one worker evict is held back, and reported", () => {
  const plain = placed(4, [1, 2, 3], [1, 2]);
  const members = plain.members.map((member, at) =>
    at < 2 ? member : { ...member, worker: { machine: idOf(9), number: at - 1 } },
  );
  expect(snapshotOf({ ...plain, members }, [40, 10]).missingCopies).toBeNull();
  expect(snapshotOf({ ...plain, members }, [60, 10]).missingCopies).toMatchObject({ copies: 1, bytes: 10 });
});

test("a cluster is a cache only if most of its data is on full members", () => {
  const map = placed(3, [1], [2], [3]);
  expect(snapshotOf(map, [99, 70, 70]).isCache).toBe(false);
  expect(snapshotOf(map, [99, 99, 70]).isCache).toBe(true);
});
