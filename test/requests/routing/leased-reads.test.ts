/** Read leases on whole nodes in virtual time. The scenario `read-leases` covers holders that are cut off or stall. */
// @tier main-compute
import { expect, test, vi } from "vitest";
import { groupOfShard, shardId } from "../../../src/foundation/base/ids.ts";
import { VALUE_BYTES_MAX } from "../../../src/foundation/base/limits.ts";
import { loadKeyHash } from "../../../src/foundation/sharding/key-hash.ts";
import { choosePrimary } from "../../../src/servers/redis/sentinel/primary-choice.ts";
import { driftingClockOf } from "../../../src/sim/drifting-clock.ts";
import { Fleet } from "../../../src/sim/fleet.ts";
import { becomesWhole } from "../../../src/sim/liveness.ts";
import { clientProgram } from "../../../src/sim/program.ts";
import { LeaseTrials, readLeases } from "../../../src/sim/scenarios/network/read-leases.ts";
import { ScenarioWorld } from "../../../src/sim/scenarios/scenario-world.ts";

const keyHash = await loadKeyHash();
const SHARD = shardId(0);
const GROUP = groupOfShard(SHARD);
const raftOf = ({ node }) => node.groups.get(GROUP).raft;

async function openFleet(size = 3, { zones = 0 } = {}) {
  const nodeOptions = { shards: 1, replicationFactor: Math.max(3, size), readLeases: true };
  const fleet = new Fleet({ seed: 1n, keyHash, nodeOptions, durable: true, zones });
  fleet.network.setConditions({ delayMs: 2, jitterMs: 0 });
  fleet.drawLeaseRate = () => 1;
  for (let at = 0; at < size; at++)
    fleet.boot(fleet.addMachine(), at === 0 ? [] : [fleet.machines[0].address]);
  expect(await becomesWhole(fleet)).toBeNull();
  await fleet.clock.runFor(5_000);
  const timed = async (work) => {
    const beganMs = fleet.nowMs;
    const result = work.then((value) => ({ value, ms: fleet.nowMs - beganMs }));
    expect(await fleet.settle(result, 30_000)).toBe(true);
    return result;
  };
  const read = ({ node }, key = "key") => timed(node.cache.consistentGet(key));
  const write = ({ node }, value = "new") => timed(node.cache.put("key", value));
  const warmUp = async (lives = fleet.lives) => {
    for (let round = 0; round < 8; round++) {
      for (const life of lives) await read(life);
      await fleet.clock.runFor(100);
    }
  };
  const leader = fleet.lives.find((life) => raftOf(life).role === "leader");
  const [follower, other] = fleet.lives.filter((life) => life !== leader);
  await write(leader, "old");
  await warmUp();
  return { fleet, leader, follower, other, timed, read, write, warmUp };
}

test.each([1, 2, 3, 5])(
  "each of %i replicas reads without a round trip, and sees the last write",
  async (size) => {
    const { fleet, leader, read, timed } = await openFleet(size);
    for (const life of fleet.lives) expect(await read(life)).toEqual({ value: "old", ms: 0 });
    const readAll = () => Promise.all(fleet.lives.map(({ node }) => node.cache.consistentGet("key")));
    expect((await timed(leader.node.cache.put("key", "new").then(readAll))).value).toEqual(
      Array(size).fill("new"),
    );
  },
);

test("a read waits for its node's unanswered write of the same key, and for no other", async () => {
  const { follower, read } = await openFleet();
  void follower.node.cache.put("key", "new");
  expect(await read(follower, "other")).toEqual({ value: null, ms: 0 });
  expect((await read(follower)).value).toBe("new");
});

test("a read waits for its program's upload of a long string to the same key", async () => {
  const { leader, read } = await openFleet(1);
  void leader.node.cache.put("key", "x".repeat(VALUE_BYTES_MAX + 1));
  expect((await read(leader)).value.length).toBe(VALUE_BYTES_MAX + 1);
});

test("an embedded read under a lease resolves in the first microtask", async () => {
  const { follower } = await openFleet();
  const onValue = vi.fn();
  void follower.node.cache.consistentGet("key").then(onValue);
  await null;
  expect(onValue).toHaveBeenCalledWith("old");
});

test("a read sees the element that an unapplied push has made a blocked client move", async () => {
  const { fleet, leader, follower, timed } = await openFleet();
  const { router } = leader.node;
  const sink = { reply() {}, fail() {} };
  router.wait(SHARD, { args: ["BLMOVE", "from", "to", "LEFT", "LEFT", "0"] }, 5_000, 5_000, sink);
  await fleet.clock.runFor(100);
  const length = () => follower.node.router.readNow(SHARD, { type: "call", args: ["LLEN", "to"] }, "lease");
  expect(length()).toBe(0);
  const pushed = new Promise((reply, fail) =>
    router.write(SHARD, { type: "call", args: ["LPUSH", "from", "x"] }, 5_000, { reply, fail }),
  );
  expect((await timed(pushed.then(length))).value).toBeUndefined();
  await fleet.clock.runFor(50);
  expect(length()).toBe(1);
});

test("a program that polls a key in a loop lets its node apply writes", async () => {
  const { fleet, leader, timed } = await openFleet(1);
  fleet.clock.defer(() => void leader.node.cache.put("key", "new"));
  const poll = async () => {
    for (let reads = 0; reads < 50_000; reads++)
      if ((await leader.node.cache.consistentGet("key")) === "new") return true;
    return false;
  };
  expect((await timed(poll())).value).toBe(true);
});

test("a follower reports a remaining time that is short by at most one message delay", async () => {
  const { fleet, leader, follower, timed } = await openFleet();
  await timed(leader.node.cache.expire("key", 60_000));
  await fleet.clock.runFor(70);
  const [exact, leased] = [leader, follower].map(
    ({ node }) => node.router.readNow(SHARD, { type: "get-versioned", key: "key" }, "lease")[2],
  );
  expect(exact - leased).toBeGreaterThanOrEqual(0);
  expect(exact - leased).toBeLessThanOrEqual(3);
});

test("when reads stop, the group sleeps and a lost member delays no write", async () => {
  const { fleet, leader, follower, write } = await openFleet();
  await fleet.clock.runFor(6_000);
  expect(fleet.lives.map((life) => raftOf(life).quiesced)).toEqual([true, true, true]);
  fleet.kill(follower, "power-lost");
  expect((await write(leader)).ms).toBeLessThan(50);
});

test("a holder that turns slow delays writes for less than 0.5 s in all, although it keeps reading", async () => {
  const { fleet, leader, follower, write } = await openFleet();
  fleet.network.slowDown(follower.address, 150);
  const delays = [];
  for (let round = 0; round < 40; round++) {
    follower.node.groups.get(GROUP).useLease();
    delays.push((await write(leader)).ms);
    await fleet.clock.runFor(30);
  }
  expect(delays[0]).toBeGreaterThan(100);
  expect(delays.filter((ms) => ms > 50).reduce((sum, ms) => sum + ms)).toBeLessThan(500);
});

test.each([
  [3, "leader"],
  [3, "follower"],
  [2, "leader"],
  [2, "follower"],
])("of %i nodes, the %s stops without a wait for leases", async (size, role) => {
  const { fleet, write, ...cast } = await openFleet(size);
  const staying = fleet.lives.find((life) => life !== cast[role]);
  const stopped = fleet.stop(cast[role]);
  for (let round = 0; round < 60; round++) expect((await write(staying)).ms).toBeLessThan(250);
  expect(await fleet.settle(stopped, 30_000)).toBe(true);
});

test("the cluster setting overrides the option while the nodes run", async () => {
  const { fleet, leader, timed, warmUp } = await openFleet();
  for (const value of ["no", "yes"]) {
    await timed(
      leader.node.control.settings.change(() => [{ kind: "config", name: "read-leases", value }], 5_000),
    );
    await warmUp();
    for (const raft of fleet.lives.map(raftOf))
      expect([raft.hasLease, raft.configuration.leases === true]).toEqual([value === "yes", value === "yes"]);
  }
});

test("a node that sees its clock drift gives up its lease, and still answers", async () => {
  const { follower, read, warmUp } = await openFleet();
  driftingClockOf(follower.node).setRate(0.7);
  await warmUp();
  expect([follower.node.groups.leases.clockFaults, raftOf(follower).hasLease]).toEqual([1, false]);
  expect((await read(follower)).value).toBe("old");
});

test("drift beyond the bound makes a read stale, and the simulator reports it", async () => {
  const { fleet, leader, follower, other, read, write } = await openFleet();
  for (const { address } of [leader, other]) fleet.network.partition(follower.address, address);
  driftingClockOf(follower.node).setRate(0.3);
  await write(leader);
  expect((await read(follower)).value).toBe("old");

  const world = new ScenarioWorld(readLeases, 1n, keyHash, null);
  await expect((await LeaseTrials.found(world)).cutOff(0.7)).rejects.toThrow();
  expect(world.judge.failure?.checker).toBe("fresh-reads");
});

test("clients read from the replicas in their zones, and see every earlier write", async () => {
  const { fleet, leader, timed, warmUp } = await openFleet(3, { zones: 3 });
  const clients = [1, 2, 3].map(() => clientProgram(fleet, [leader.address]));
  for (const { source } of clients) await timed(source.connect(5_000));
  const readAll = () => Promise.all(clients.map(({ cache }) => cache.consistentGet("key")));
  await timed(readAll());
  await warmUp();
  const served = () => fleet.lives.map(({ node }) => node.forwarding.counters.served);
  const before = served();
  expect((await timed(readAll())).value).toEqual(["old", "old", "old"]);
  expect(served()).toEqual(before.map((count) => count + 1));
  for (const { name, cache } of clients) {
    const { value } = await timed(
      Promise.all([cache.put("key", name).then(readAll), cache.consistentGet("key")]),
    );
    expect(value).toEqual([[name, name, name], name]);
  }
});

test("a sentinel names a node in the zone of the client's subnet, if that has one zone", () => {
  const chosen = (hostOf, subnet) => {
    const nodes = [1, 2, 3].map((at) => ({ id: `${at}`, host: hostOf(at), zone: `zone-${at}` }));
    return new Set(
      Array.from({ length: 50 }, (_, at) => choosePrimary(nodes, `${subnet}.${100 + at}:4000`).zone),
    );
  };
  expect([...chosen((at) => `10.0.${at}.1`, "10.0.2")]).toEqual(["zone-2"]);
  expect(chosen((at) => `10.0.${at}.1`, "10.9.2").size).toBe(3);
  expect(chosen((at) => `10.0.0.${at}`, "10.0.0").size).toBe(3);
});

test("an aborted transfer restores no lease, and a target that campaigns late waits for newer leases", async () => {
  const { fleet, leader, follower, write, warmUp } = await openFleet();
  const [old, target] = [leader, follower].map(raftOf);
  const step = target.step.bind(target);
  const delayed = [];
  target.step = (message) => (message.type === "timeout-now" ? delayed.push(message) : step(message));
  expect(old.hasLease).toBe(true);
  old.transferLeader(follower.node.nodeId);
  leader.node.groups.markDirty(GROUP);
  expect(await fleet.clock.runUntil(() => delayed.length > 0, 100)).toBe(true);
  expect(old.abortTransferIf(() => true)).toBe(true);
  expect(old.useLease()).toBe(false);

  await warmUp();
  await warmUp();
  expect(old.hasLease).toBe(true);
  // The old leader does not learn of the election.
  old.step = () => {};
  step(delayed[0]);
  follower.node.groups.markDirty(GROUP);
  expect(await fleet.clock.runUntil(() => target.role === "leader", 100)).toBe(true);
  expect(old.hasLease).toBe(true);
  await write(follower);
  expect(old.hasLease).toBe(false);
});
