/**
 * Whole nodes in virtual time with a command that fails while it is applied: who halts, who recovers by itself, and what a skip does.
 */
import { describe, expect, test } from "vitest";
import { VolatileLogStore } from "../../../src/consensus/host/volatile-log-store.ts";
import { shardId } from "../../../src/foundation/base/ids.ts";
import { FAILING_KEY, failingCommand, plantFailure } from "../../../src/sim/failing-script.ts";
import { SKIPPED } from "../../../src/storage/shard/entry-steps.ts";
import { VirtualCluster } from "../../support/virtual-cluster.ts";

const SHARD = shardId(0);
const OPTIONS = { shards: 1, deadGraceMs: 600_000 };
/** The log in memory is cut after a few entries, so a rebuild needs a checkpoint. */
const SHORT_LOG = { logEntriesMax: 8, checkpointLogBytes: 1_000 };

class Fleet {
  cluster = new VirtualCluster(7);
  /** By machine: how often the script still fails there. */
  failures = new Map();
  events = [];

  static async start(size, setup = {}) {
    const fleet = new Fleet();
    const { cluster } = fleet;
    fleet.setup = { durable: true, host: SHORT_LOG, ...setup };
    fleet.machines = Array.from({ length: size }, (_, at) => at + 1);
    for (const machine of fleet.machines) await fleet.boot(machine);
    expect(await cluster.until(() => cluster.ready && cluster.settledWith(size), 30_000)).toBe(true);
    for (let at = 0; at < 40; at++) await fleet.ask(({ cache }) => cache.put(`key:${at}`, "v"));
    await fleet.ask(({ cache }) => cache.put(FAILING_KEY, "before"));
    await cluster.run(500);
    return fleet;
  }

  async boot(machine) {
    const { durable, host } = this.setup;
    const extras = { host };
    const member = durable
      ? await this.cluster.startDurable(machine, this.machines, OPTIONS, extras)
      : this.cluster.start(machine, this.machines, OPTIONS, { store: new VolatileLogStore(), ...extras });
    member.machine = machine;
    member.node.events.add(
      (event) => event.type.match(/quarantined|resumed/) && this.events.push(event.type),
    );
    plantFailure(member.node, () => {
      const left = this.failures.get(machine) ?? Number.POSITIVE_INFINITY;
      this.failures.set(machine, left - 1);
      if (left > 0) throw new RangeError("planted");
    });
    return member;
  }

  get nodes() {
    return this.cluster.living.map(({ node }) => node);
  }

  get leader() {
    return this.cluster.living.find(({ node }) => node.shards.group(SHARD).isLeader);
  }

  ask(question) {
    return this.cluster.settle(question(this.nodes[0]));
  }

  /** Sends `commands` in one turn at the leader, so that they share an entry. Resolves with replies or error codes. */
  send(...commands) {
    const { router } = this.leader.node;
    const outcome = (command) =>
      new Promise((reply) => router.write(SHARD, command, 20_000, { reply, fail: reply }));
    return Promise.all(commands.map(outcome));
  }

  async untilStuck() {
    expect(await this.cluster.until(() => this.leader?.node.shards.group(SHARD).guard.isStuck, 20_000)).toBe(
      true,
    );
    await this.cluster.run(500);
    const [plan] = await this.ask(({ quarantines }) => quarantines.plan());
    return plan;
  }

  skip(plan) {
    return this.ask(({ quarantines }) => quarantines.skip(plan));
  }

  /** All replicas apply again and hold the same. Resolves with the value of the script's key. */
  async untilEqual() {
    const digests = () => new Set(this.nodes.map(({ shards }) => shards.machine(SHARD)?.cache.digest()));
    await this.cluster.run(3_000);
    expect(await this.cluster.until(() => digests().size === 1 && !digests().has(undefined), 20_000)).toBe(
      true,
    );
    expect(await this.ask(({ cache }) => cache.consistentGet("key:39"))).toBe("v");
    return this.ask(({ cache }) => cache.consistentGet(FAILING_KEY));
  }
}

const FAILING = failingCommand(SHARD, { shardCount: 1 });
const COUNT = { type: "increment", key: "count", by: 1 };
const counted = (fleet) => fleet.ask(({ cache }) => cache.consistentGet("count"));

describe.each([
  { name: "three disks", size: 3, setup: {}, left: "before" },
  { name: "two disks", size: 2, setup: {}, left: "before" },
  { name: "one disk", size: 1, setup: {}, left: "before" },
  { name: "memory with a complete log", size: 3, setup: { durable: false, host: {} }, left: "before" },
  { name: "memory with a cut log", size: 3, setup: { durable: false }, left: null },
  { name: "one node in memory with a cut log", size: 1, setup: { durable: false }, left: null },
])("$name", ({ size, setup, left }) => {
  test("only the failing command of an entry is skipped, and no reader sees its write", async () => {
    const fleet = await Fleet.start(size, setup);
    const seen = [];
    const changes = fleet.nodes[0].watches.watch("");
    void (async () => {
      for await (const { key, value } of changes) seen.push(`${key}=${value}`);
    })().catch(({ code }) => seen.push(code));
    await fleet.cluster.settle(changes.started);
    const outcomes = fleet.send(COUNT, FAILING, COUNT);
    const plan = await fleet.untilStuck();
    expect(await outcomes).toMatchObject(Array(3).fill({ code: "CREMA_QUARANTINED", ambiguous: true }));
    expect(plan).toMatchObject({
      scope: "command",
      obstacle: null,
      reason: "RangeError: planted",
      silent: [],
    });
    expect(plan.commands.map(({ isSkipped }) => isSkipped)).toEqual([false, true, false]);
    expect(plan.removedKeys).toEqual(left === null ? [FAILING_KEY] : []);
    for (const node of fleet.nodes) {
      for (const ask of [() => node.cache.get(FAILING_KEY), () => node.cache.put("a", "b")])
        await expect(fleet.cluster.settle(ask(), 200)).rejects.toMatchObject({
          code: "CREMA_QUARANTINED",
          ambiguous: false,
        });
      expect(node.notReadyReason()).toBeNull();
      expect(node.metrics().gauges.shards_quarantined).toBe(1);
    }
    expect((await fleet.ask(({ view }) => view.unsafeToStopReason()))?.includes("quarantined") ?? false).toBe(
      setup.durable === false,
    );
    const { shards } = await fleet.ask(({ view }) => view.status());
    expect(shards[0].quarantined).toMatchObject(Array(size).fill({ index: plan.index }));
    await expect(fleet.skip({ ...plan, index: plan.index + 1 })).rejects.toMatchObject({
      code: "CREMA_RECOVERY_REFUSED",
    });

    await fleet.skip(plan);
    expect(await fleet.untilEqual()).toBe(left);
    expect(await counted(fleet)).toBe("2");
    expect(seen).not.toContain("failing=half-written");
    // A salvage loses the history, as a snapshot does.
    expect(seen).toEqual(left === null ? ["CREMA_WATCH_LAGGED"] : ["count=1", "count=2"]);
    expect(fleet.events.sort()).toEqual([
      ...Array(size).fill("shard-quarantined"),
      ...Array(size).fill("shard-resumed"),
    ]);
  });

  test("two failing commands in one entry take two skips", async () => {
    const fleet = await Fleet.start(size, setup);
    void fleet.send(FAILING, COUNT, FAILING, COUNT);
    await fleet.skip(await fleet.untilStuck());
    await fleet.cluster.run(1_000);
    await fleet.skip(await fleet.untilStuck());
    expect(await fleet.untilEqual()).toBe(left);
    expect(await counted(fleet)).toBe("2");
  });
});

test("a replica that fails once tries again, and nothing is quarantined", async () => {
  const fleet = await Fleet.start(1);
  fleet.failures.set(1, 1);
  expect((await fleet.cluster.settle(fleet.send(COUNT, FAILING)))[0]).toBe(1);
  expect(await fleet.untilEqual()).toBe("half-written");
  expect(fleet.events).toEqual([]);
});

test.each([
  ["a follower", 3, true, false],
  ["the leader", 3, true, true],
  ["the leader in memory", 3, false, true],
  ["the voter of a pair", 2, true, true],
])(
  "%s that alone fails copies a healthy replica, and clients notice nothing",
  async (_, size, durable, leads) => {
    const fleet = await Fleet.start(size, { durable });
    const sick = fleet.cluster.living.find((member) => (member === fleet.leader) === leads);
    for (const machine of fleet.machines) if (machine !== sick.machine) fleet.failures.set(machine, 0);
    expect(await fleet.cluster.settle(fleet.send(COUNT, FAILING, COUNT))).toEqual([1, expect.anything(), 2]);
    expect(await fleet.untilEqual()).toBe("half-written");
    expect(fleet.events).toEqual(["shard-quarantined", "shard-resumed"]);
  },
);

test("a replica that applied the entry and was away during the skip gives up what it applied", async () => {
  const fleet = await Fleet.start(3);
  const healthy = fleet.leader;
  fleet.failures.set(healthy.machine, 0);
  await fleet.cluster.settle(fleet.send(FAILING));
  // Its checkpoint holds the write, and no other replica gets a copy.
  healthy.node.transfers.sendCopy = () => {};
  healthy.node.shards.group(SHARD).takeCheckpoint();
  await fleet.cluster.run(1_000);
  expect((await fleet.ask(({ quarantines }) => quarantines.plan()))[0].obstacle).toContain(
    "has applied the entry",
  );
  fleet.cluster.kill(healthy);
  const plan = await fleet.untilStuck();
  expect(plan.silent).toEqual([healthy.node.nodeId]);
  await fleet.skip(plan);
  const back = await fleet.boot(healthy.machine);
  expect(await fleet.untilEqual()).toBe("before");
  expect(back.log.join("\n")).toContain("which was skipped later");
});

test("a new salvage replaces one whose node has died", async () => {
  const fleet = await Fleet.start(3, { durable: false });
  void fleet.send(COUNT, FAILING, COUNT);
  const plan = await fleet.untilStuck();
  const first = fleet.leader;
  first.node.transfers.sendCopy = () => {};
  await fleet.cluster.settle(first.node.quarantines.skip(plan));
  fleet.cluster.kill(first);
  const next = await fleet.untilStuck();
  expect(next).toMatchObject({ scope: "command", removedKeys: [FAILING_KEY], obstacle: null });
  await fleet.skip(next);
  expect(await fleet.untilEqual()).toBeNull();
  expect(await counted(fleet)).toBe("2");
});

test("the skip outlives a restart of all nodes, and a retry of the command is refused", async () => {
  const fleet = await Fleet.start(3, { host: {} });
  const { writes } = fleet.leader.node.router;
  const number = writes.reserve(SHARD);
  const send = () =>
    new Promise((reply) => writes.send(SHARD, FAILING, writes.nowMs + 9_000, { reply, fail: reply }, number));
  void send();
  const plan = await fleet.untilStuck();
  await fleet.skip(plan);
  await fleet.untilEqual();
  const { cache } = fleet.nodes[0].shards.machine(SHARD);
  const copy = fleet.nodes[0].shards.machine(SHARD).recovery.blank();
  const [source, sink] = [cache.beginSnapshot(), copy.cache.beginRestore()];
  for (let chunk = source.next(65_536); chunk !== null; chunk = source.next(65_536)) sink.write(chunk);
  sink.finish();
  expect(copy.cache.apply(cache.appliedIndex + 1, 0, [{ ...number, lowWater: 0, command: FAILING }])).toEqual(
    [SKIPPED],
  );

  for (const member of fleet.cluster.living) fleet.cluster.kill(member);
  for (const machine of fleet.machines) await fleet.boot(machine);
  fleet.failures.clear();
  await fleet.cluster.until(() => fleet.cluster.ready, 30_000);
  expect(await fleet.untilEqual()).toBe("before");
  expect(fleet.failures.size).toBe(0);
});

test.each([true, false])(
  "a failing part of a transaction is dropped and releases its keys (disk: %s)",
  async (durable) => {
    const fleet = await Fleet.start(1, { durable });
    const id = { shard: SHARD, session: 1, sequence: 1 };
    const steps = [COUNT, FAILING].map((command) => ({ command, query: null }));
    // The dry run of the part succeeds.
    fleet.failures.set(1, 0);
    await fleet.cluster.settle(
      fleet.send({ type: "prepare", id, waits: true, predicts: false, steps, conditions: [] }),
    );
    fleet.failures.clear();
    void fleet.send({ type: "end", id, commits: true });
    await fleet.skip(await fleet.untilStuck());
    expect(await fleet.untilEqual()).toBe(durable ? "before" : null);
    expect(await counted(fleet)).toBeNull();
    expect(fleet.nodes[0].shards.machine(SHARD).cache.hasTransactions).toBe(false);
  },
);

test("a command that fails after waiting for a transaction is skipped, and the transaction commits", async () => {
  const fleet = await Fleet.start(1);
  const id = { shard: SHARD, session: 1, sequence: 1 };
  const steps = [
    { command: COUNT, query: null },
    { command: { type: "expire", key: FAILING_KEY, ttlMs: 600_000, condition: "always" }, query: null },
  ];
  await fleet.cluster.settle(
    fleet.send({ type: "prepare", id, waits: true, predicts: false, steps, conditions: [] }),
  );
  void fleet.send(FAILING, COUNT);
  await fleet.cluster.run(50);
  void fleet.send({ type: "end", id, commits: true });
  const plan = await fleet.untilStuck();
  expect(plan.scope).toBe("waiting-command");
  await fleet.skip(plan);
  expect(await fleet.untilEqual()).toBe("before");
  expect(await counted(fleet)).toBe("2");
});
