import { expect, test } from "vitest";
import { capacityStatus } from "../../../src/fleet/cluster/capacity/capacity-status.ts";
import { fleetUsage } from "../../../src/fleet/cluster/capacity/fleet-usage.ts";
import { MEMBER_USAGE } from "../../../src/fleet/cluster/capacity/member-usage.ts";
import { FleetSnapshot } from "../../../src/fleet/cluster/fleet-snapshot.ts";
import { idOf, mapOf } from "./example-map.ts";

const MAP = mapOf(4);
const SHARD = { bytes: 10, entries: 1, heapBytes: 0, evictions: 0, revision: 0 };

/** Each member holds three of four shards. */
function usageWith(bytes: number, members = MAP.members) {
  const limit = { bytes, entries: Infinity, heapBytes: Infinity };
  const machine = {
    limit,
    reserved: { bytes: 0, entries: 0, heapBytes: 0 },
    fatalBytes: Infinity,
    evicts: true,
  };
  const heldBy = (node) =>
    new Map(MAP.shards.flatMap(({ wanted }, shard) => (wanted.includes(node) ? [[shard, SHARD]] : [])));
  return fleetUsage(
    MAP,
    new Map(
      members.map(({ nodeId }) => [
        nodeId,
        MEMBER_USAGE.decode(MEMBER_USAGE.encode({ limit, machine, shards: heldBy(nodeId) })),
      ]),
    ),
  );
}

test("a cluster can lose a machine if majorities remain and its replicas fit elsewhere", () => {
  const rows = [MAP.systemVoters, ...MAP.shards.map(({ wanted }) => wanted)];
  const reports = new Map(
    rows.map((voters, group) => [group, { isLeader: true, voters, votersOutgoing: [], lagging: [] }]),
  );
  const status = capacityStatus(MAP, usageWith(43), reports);
  expect(status).toMatchObject({ machineLoss: "safe", zoneLoss: null, unmetGoals: [] });
  expect(status.machines[0]).toEqual({ machine: idOf(1), bytes: 30, bytesMax: 43, keys: 3, keysMax: null });
  expect(capacityStatus(MAP, usageWith(42), reports).machineLoss).toBe("no-room");
  expect(capacityStatus(MAP, usageWith(43, MAP.members.slice(1)), reports).machineLoss).toBe("no-majority");
});

test("members on one host are lost together", () => {
  const rows = [MAP.systemVoters, ...MAP.shards.map(({ wanted }) => wanted)];
  const reports = new Map(
    rows.map((voters, group) => [group, { isLeader: true, voters, votersOutgoing: [], lagging: [] }]),
  );
  const members = MAP.members.map((member, at) =>
    at < 2 ? { ...member, address: { host: "10.0.9.9", port: 7946 + at } } : member,
  );
  expect(capacityStatus({ ...MAP, members }, usageWith(400), reports)).toMatchObject({
    hosts: 3,
    machineLoss: "no-majority",
  });
});

test("replicas that are moving away take memory until they are gone", () => {
  const shard = MAP.shards.findIndex(({ wanted }) => !wanted.includes(idOf(1)));
  const moved = {
    ...MAP,
    shards: MAP.shards.map((placement) => ({ ...placement, wanted: [2, 3, 4].map(idOf) })),
  };
  expect(new FleetSnapshot({ map: moved, usage: usageWith(39) }).hasRoomFor(shard, [idOf(1)], false)).toBe(
    false,
  );
  expect(new FleetSnapshot({ map: moved, usage: usageWith(40) }).hasRoomFor(shard, [idOf(1)], false)).toBe(
    true,
  );
});
