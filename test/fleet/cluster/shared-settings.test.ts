/** The shared settings as part of the cluster map: their commands, their bytes, and who receives them. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import {
  decodeMap,
  decodeMapCommand,
  encodeMap,
  encodeMapCommand,
} from "../../../src/fleet/cluster/cluster-codec.ts";
import { applyMapCommand } from "../../../src/fleet/cluster/map-machine.ts";
import { FETCH_MAP } from "../../../src/fleet/cluster/map-spread.ts";
import { ballotOf } from "../../../src/fleet/cluster/recovery/recovery.ts";
import { WireError } from "../../../src/foundation/encoding/wire-error.ts";
import { VirtualCluster } from "../../support/virtual-cluster.ts";
import { mapOf } from "./example-map.ts";

const user = (name, value) => ({ kind: "user", name, value });
const change = (basedOn, ...changes) => ({ type: "change-shared", basedOn, changes });

test("a change applies only to the version it was computed from, and its retry changes nothing", () => {
  const first = applyMapCommand(mapOf(3), change(0, user("a", "on")));
  expect(first.shared).toMatchObject({ version: 1, user: new Map([["a", "on"]]) });
  expect(applyMapCommand(first, change(0, user("a", "on")))).toBe(first);
  expect(applyMapCommand(first, change(0, user("a", "off")))).toMatchObject({ reason: "map-changed" });
  // A node that has not seen the user must not conclude that there is nothing to delete.
  expect(applyMapCommand(first, change(0))).toMatchObject({ reason: "map-changed" });
  expect(applyMapCommand(first, change(1, user("a", null))).shared).toMatchObject({
    version: 2,
    user: new Map(),
  });
});

test("each recovery has a ballot of its own, and only on the map that it was planned on", () => {
  const map = mapOf(3);
  const begin = {
    type: "begin-recovery",
    lost: [],
    shards: [],
    systemVoters: map.systemVoters,
    mapVersion: map.version,
  };
  expect(decodeMapCommand(encodeMapCommand(begin))).toEqual(begin);
  const next = applyMapCommand(map, begin);
  expect(ballotOf(next.version)).toBe(ballotOf(map.version) + 1);
  expect(applyMapCommand(next, begin)).toMatchObject({ reason: "map-changed" });
});

test("settings survive encoding, and damaged bytes are refused", async () => {
  const binary = fc.uint8Array({ maxLength: 20 }).map((bytes) => Buffer.from(bytes).toString("latin1"));
  const changes = fc.array(
    fc.record({ kind: fc.constantFrom("user", "config"), name: binary, value: fc.option(binary) }),
  );
  await fc.assert(
    fc.property(changes, fc.boolean(), fc.nat(), fc.nat(255), (drawn, bySlots, place, byte) => {
      const command = change(0, ...drawn);
      expect(decodeMapCommand(encodeMapCommand(command))).toEqual(command);
      const map = applyMapCommand({ ...mapOf(3), ...(bySlots && { keyHash: "crc16" }) }, command);
      const bytes = encodeMap(map);
      expect(decodeMap(bytes)).toEqual(map);
      bytes[bytes.length - 1 - (place % Math.min(bytes.length, 40))] = byte;
      try {
        decodeMap(bytes);
      } catch (error) {
        expect(error).toBeInstanceOf(WireError);
      }
    }),
  );
});

async function clusterOf(seed, size) {
  const cluster = new VirtualCluster(seed);
  await cluster.startDurable(1);
  expect(await cluster.until(() => cluster.ready, 3_000)).toBe(true);
  for (let machine = 2; machine <= size; machine++) await cluster.startDurable(machine, [1]);
  expect(await cluster.until(() => cluster.ready && cluster.settledWith(size), 30_000)).toBe(true);
  return cluster;
}

const set = (cluster, { node }, name) =>
  cluster.settle(node.control.settings.change(() => [user(name, "on")], 10_000));

test("the map that a non-member fetches has no settings", async () => {
  const cluster = await clusterOf(1, 1);
  await set(cluster, cluster.members[0], "a");
  const [{ node, address }] = cluster.members;
  const { calls } = cluster.start(9, [8]).node;
  const { value } = await cluster.settle(calls.callAddress(address, FETCH_MAP, 0, { timeoutMs: 1_000 }));
  expect(node.control.map.shared.user.size).toBe(1);
  expect(decodeMap(value)).toEqual({ ...node.control.map, shared: undefined });
});

test("a change survives the death of the leader, names the member that is cut off, and reaches it later", async () => {
  const cluster = await clusterOf(2, 3);
  const leader = cluster.members.find(({ node }) => node.control.system.isLeader);
  const [writer] = cluster.members.filter((member) => member !== leader);
  for (const other of cluster.members)
    if (other !== leader) cluster.network.partition(leader.address, other.address);
  expect(await set(cluster, writer, "a")).toEqual([leader.node.nodeId]);
  await expect(set(cluster, leader, "b")).rejects.toMatchObject({ code: "CREMA_NO_LEADER" });
  cluster.network.heal();
  expect(await cluster.until(() => leader.node.control.map.shared?.user.has("a") === true, 60_000)).toBe(
    true,
  );
});
