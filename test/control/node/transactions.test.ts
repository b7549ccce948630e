/**
 * Transactions through the door of a node, wherever their shards are led.
 */
import { expect, test } from "vitest";
import { VALUE_BYTES_MAX } from "../../../src/foundation/base/limits.ts";
import { ShardMachine } from "../../../src/requests/replica/shard-machine.ts";
import type { Router } from "../../../src/requests/routing/router.ts";
import type { CacheMachine } from "../../../src/storage/shard/cache-machine.ts";
import type { Reply } from "../../../src/storage/shard/reply.ts";
import type { TransactionCondition, TransactionStep } from "../../../src/storage/shard/shard-api.ts";
import { connected } from "../../support/virtual-client.ts";
import { VirtualCluster, type VirtualMember } from "../../support/virtual-cluster.ts";

function transact(
  router: Router,
  steps: readonly TransactionStep[],
  conditions: readonly TransactionCondition[] = [],
): Promise<Reply> {
  return new Promise((resolve, reject) =>
    router.transact(steps, conditions, 5_000, { reply: resolve, fail: reject }),
  );
}

function increment(router: Router, key: string): TransactionStep {
  return { shard: router.shardOf(key), command: { type: "increment", key, by: 1 }, query: null };
}

async function fleet(seed: number): Promise<{ cluster: VirtualCluster; members: readonly VirtualMember[] }> {
  const cluster = new VirtualCluster(seed);
  for (const number of [1, 2, 3]) cluster.start(number, number === 1 ? [] : [1], { shards: 4 });
  expect(await cluster.until(() => cluster.ready && cluster.settledWith(3), 60_000)).toBe(true);
  return { cluster, members: cluster.members };
}

test("a transaction on one shard is decided by its leader, whichever node is asked", async () => {
  const { cluster, members } = await fleet(91);
  const replies: Reply[] = [];
  for (const { node } of members) {
    const steps = ["{a}1", "{a}2"].map((key) => increment(node.router, key));
    replies.push(await cluster.settle(transact(node.router, steps)));
  }
  expect(replies).toEqual([
    [1, 1],
    [2, 2],
    [3, 3],
  ]);
  const { router } = (members[0] as VirtualMember).node;
  const condition = { shard: router.shardOf("{a}1"), key: "{a}1", version: 0 };
  expect(await cluster.settle(transact(router, [increment(router, "{a}2")], [condition]))).toBeNull();
  expect(await cluster.settle(transact(router, []))).toEqual([]);
});

test("a transaction beyond the limits of a request is refused before it is sent", async () => {
  const { cluster, members } = await fleet(92);
  const { router } = (members[0] as VirtualMember).node;
  const append = { type: "append", key: "a", value: "x".repeat(VALUE_BYTES_MAX) } as const;
  const step = { shard: router.shardOf("a"), command: append, query: null };
  const error = await cluster.settle(transact(router, [step, step]).catch((thrown: unknown) => thrown));
  expect(error).toMatchObject({ code: "CREMA_VALUE_TOO_LARGE", ambiguous: false });
});

/** Keys of different shards. */
function keysApart(router: Router, count: number): readonly string[] {
  const keys = new Map<number, string>();
  for (let at = 0; keys.size < count; at++) {
    const key = `key${at}`;
    if (!keys.has(router.shardOf(key))) keys.set(router.shardOf(key), key);
  }
  return [...keys.values()];
}

function get(router: Router, key: string): TransactionStep {
  return { shard: router.shardOf(key), command: null, query: { type: "get", key } };
}

test("a transaction over several shards does all of its steps, in their order, or none", async () => {
  const { cluster, members } = await fleet(93);
  const { router, cache } = (members[1] as VirtualMember).node;
  const keys = keysApart(router, 4);
  const steps = keys.flatMap((key) => [increment(router, key), get(router, key)]);
  expect(await cluster.settle(transact(router, steps))).toEqual([1, "1", 1, "1", 1, "1", 1, "1"]);
  for (const key of keys) {
    const condition = { shard: router.shardOf(key), key, version: 0 };
    expect(await cluster.settle(transact(router, steps, [condition]))).toBeNull();
  }
  for (const key of keys) expect(await cluster.settle(cache.get(key))).toBe("1");
});

test("transactions that want the same keys in any order all come to an end", async () => {
  const { cluster, members } = await fleet(94);
  const keys = keysApart((members[0] as VirtualMember).node.router, 4);
  const all = members.flatMap(({ node: { router } }, node) =>
    Array.from({ length: 20 }, (_, at) => {
      const order = keys.map(
        (_key, place) => keys[(place * (at % 2 === 0 ? 1 : 3) + at + node) % 4] as string,
      );
      const named = order.slice(0, 2 + (at % 3));
      return transact(
        router,
        named.map((key) => increment(router, key)),
      ).then(() => named.length);
    }),
  );
  const done = await cluster.settle(Promise.all(all));
  const { router } = (members[0] as VirtualMember).node;
  const counts = (await cluster.settle(
    transact(
      router,
      keys.map((key) => get(router, key)),
    ),
  )) as string[];
  const sum = counts.reduce((total, count) => total + Number(count), 0);
  expect(sum).toBe(done.reduce((total, count) => total + count, 0));
});

function machinesOf(cluster: VirtualCluster): readonly CacheMachine[] {
  return cluster.living.flatMap(({ node: { groups } }) =>
    [...groups.groups()].flatMap(({ machine }) => (machine instanceof ShardMachine ? [machine.cache] : [])),
  );
}

test.each([
  ["before it is decided", (cache: CacheMachine) => cache.transactions.heldSince(Infinity).length > 0, null],
  [
    "when it has committed",
    (cache: CacheMachine) => cache.transactions.decidedSince(Infinity).length > 0,
    "1",
  ],
] as const)(
  "a node that dies with a transaction %s leaves all of it or nothing, and no key held",
  async (_when, isReached, value) => {
    const { cluster, members } = await fleet(95);
    const [first, second] = members as [VirtualMember, VirtualMember];
    const keys = keysApart(first.node.router, 4);
    const steps = keys.map((key) => increment(first.node.router, key));
    transact(first.node.router, steps).catch(() => {});
    expect(await cluster.until(() => machinesOf(cluster).some(isReached), 1_000)).toBe(true);
    cluster.kill(first);
    const { router, cache } = second.node;
    const reads = keys.map((key) => cache.consistentGet(key, { timeoutMs: 20_000 }));
    expect(await cluster.settle(Promise.all(reads))).toEqual(keys.map(() => value));
    const after = await cluster.settle(
      transact(
        router,
        keys.map((key) => increment(router, key)),
      ),
    );
    expect(after).toEqual(keys.map(() => (value === null ? 1 : 2)));
    expect(await cluster.until(() => machinesOf(cluster).every((one) => !one.hasTransactions), 10_000)).toBe(
      true,
    );
  },
);

test("a node that dies leaves many transactions on one key, and all of them end together", async () => {
  const { cluster, members } = await fleet(88);
  const [first, second] = members as [VirtualMember, VirtualMember];
  const keys = keysApart(first.node.router, 2);
  const steps = keys.map((key) => increment(first.node.router, key));
  for (let at = 0; at < 20; at++) transact(first.node.router, steps).catch(() => {});
  expect(await cluster.until(() => machinesOf(cluster).some((cache) => cache.hasTransactions), 1_000)).toBe(
    true,
  );
  cluster.kill(first);
  const written = keys.map((key) => second.node.cache.increment(key, 1, { timeoutMs: 10_000 }));
  await cluster.settle(Promise.all(written));
});

test("a write that waits for a transaction is done once, though another node leads by then", async () => {
  const { cluster, members } = await fleet(99);
  const [first, second] = members as [VirtualMember, VirtualMember];
  const keys = keysApart(first.node.router, 4);
  transact(
    first.node.router,
    keys.map((key) => increment(first.node.router, key)),
  ).catch(() => {});
  const isHeld = (key: string): boolean => {
    const machine = second.node.shards.machine(second.node.router.shardOf(key));
    return machine?.cache.hasToWait({ type: "get", key }) === true;
  };
  expect(await cluster.until(() => keys.some(isHeld), 1_000)).toBe(true);
  cluster.kill(first);
  expect(second.node.metrics().gauges.transactions_undecided).toBeGreaterThan(0);
  const held = keys.filter(isHeld);
  const writes = Promise.all(held.map((key) => second.node.cache.increment(key, 10, { timeoutMs: 20_000 })));
  await cluster.run(500);
  expect(held.every(isHeld)).toBe(true);
  const leaders = cluster.leaders();
  for (const { node } of cluster.living)
    for (const group of node.groups.groups()) if (group.isReadyLeader) group.handOver();
  expect(
    await cluster.until(() => cluster.leaders().some((leader, shard) => leader !== leaders[shard]), 1_000),
  ).toBe(true);
  expect(held.some(isHeld)).toBe(true);
  const sums = await cluster.settle(writes);
  expect(sums.length).toBeGreaterThan(0);
  const values = await cluster.settle(Promise.all(held.map((key) => second.node.cache.consistentGet(key))));
  expect(values).toEqual(sums.map(String));
  expect(new Set(sums)).toEqual(new Set([10]));
});

test("a caller is answered when a transaction is decided, and reads at once what it was told", async () => {
  const { cluster, members } = await fleet(90);
  const { node } = members[0] as VirtualMember;
  const keys = keysApart(node.router, 2);
  let undone = 0;
  for (let round = 1; round <= 20; round++) {
    const steps = keys.map((key) => increment(node.router, key));
    const replies = await cluster.settle(
      transact(node.router, steps).then((told) => {
        undone += machinesOf(cluster).filter(
          (cache) => cache.transactions.heldSince(Infinity).length > 0,
        ).length;
        return Promise.all([told, ...keys.map((key) => node.cache.get(key))]);
      }),
    );
    expect(replies).toEqual([[round, round], ...keys.map(() => String(round))]);
  }
  expect(undone).toBeGreaterThan(0);
});

test("what a caller was told is done, though the node that told it dies at that moment", async () => {
  const { cluster, members } = await fleet(89);
  const [first, second] = members as [VirtualMember, VirtualMember];
  const keys = keysApart(first.node.router, 4);
  const steps = keys.map((key) => increment(first.node.router, key));
  const told = await cluster.settle(
    transact(first.node.router, steps).then((replies) => {
      cluster.kill(first);
      return replies;
    }),
  );
  expect(told).toEqual([1, 1, 1, 1]);
  const reads = keys.map((key) => second.node.cache.consistentGet(key, { timeoutMs: 20_000 }));
  expect(await cluster.settle(Promise.all(reads))).toEqual(["1", "1", "1", "1"]);
});

test("a read that comes after a transaction has committed somewhere sees all of it", async () => {
  const { cluster, members } = await fleet(96);
  const [first, second] = members as [VirtualMember, VirtualMember];
  const keys = keysApart(first.node.router, 4);
  for (let round = 1; round <= 20; round++) {
    transact(
      first.node.router,
      keys.map((key) => increment(first.node.router, key)),
    ).catch(() => {});
    await cluster.until(
      () => machinesOf(cluster).some((cache) => cache.transactions.decidedSince(Infinity).length > 0),
      1_000,
    );
    const reads = keys.map((key) => second.node.cache.consistentGet(key));
    expect(await cluster.settle(Promise.all(reads))).toEqual(keys.map(() => String(round)));
    await cluster.until(() => machinesOf(cluster).every((cache) => !cache.hasTransactions), 5_000);
  }
});

test("a program gets from each operation what the call of its name answers", async () => {
  const { cluster, members } = await fleet(97);
  const { cache } = (members[0] as VirtualMember).node;
  const put = await cluster.settle(cache.put("b", "Zoë"));
  const done = await cluster.settle(
    cache.transaction(
      [
        { type: "put", key: "a", value: new Uint8Array([0, 255]), ttlMs: 1_000 },
        { type: "getBytes", key: "a" },
        { type: "get", key: "b" },
        { type: "getVersioned", key: "b" },
        { type: "increment", key: "n", by: 5n },
        { type: "put", key: "n", value: "x", ifAbsent: true },
        { type: "expire", key: "n", ttlMs: 50 },
        { type: "delete", key: "b" },
        { type: "contains", key: "b" },
      ],
      { ifVersions: { b: put?.version ?? 0, c: 0 } },
    ),
  );
  const version = expect.any(Number);
  expect(done).toEqual([
    { version },
    new Uint8Array([0, 255]),
    "Zoë",
    { value: "Zoë", version: put?.version, ttlMs: null },
    5,
    null,
    true,
    true,
    false,
  ]);
  // The compiler knows the results by their operations.
  const sum: number | bigint | undefined = done?.[4];
  expect(sum).toBe(5);
  const late = cache.transaction([{ type: "delete", key: "a" }], { ifVersions: { b: put?.version ?? 0 } });
  expect(await cluster.settle(late)).toBeNull();
  expect(await cluster.settle(cache.contains("a"))).toBe(true);
});

test("an operation that is refused or unknown is an error", async () => {
  const { cluster, members } = await fleet(98);
  const { cache } = (members[0] as VirtualMember).node;
  await cluster.settle(cache.put("text", "abc"));
  const refused = cache.transaction([
    { type: "increment", key: "text" },
    { type: "put", key: "other", value: "1" },
  ]);
  const error = await cluster.settle(refused.catch((thrown: unknown) => thrown));
  expect(error).toMatchObject({ code: "CREMA_WRONG_TYPE", ambiguous: false });
  expect(String(error)).toContain("'text'");
  expect(await cluster.settle(cache.consistentGet("other"))).toBeNull();
  await expect(cache.transaction([{ type: "rename", key: "a" } as never])).rejects.toThrow(TypeError);
  await expect(cache.transaction([], { ifVersions: { a: -1 } })).rejects.toThrow(RangeError);
  await expect(cache.transaction([], { versions: {} } as never)).rejects.toThrow("unknown option");
});

test("the queued transactions of a client that is gone are ended together", async () => {
  const { cluster, members } = await fleet(97);
  const { node } = members[0] as VirtualMember;
  const keys = Array.from({ length: 20 }, (_, at) => `key:${at}`);
  const [low = "", high = ""] = [0, 3].map((shard) => keys.find((key) => node.router.shardOf(key) === shard));
  const { router } = await connected(cluster, 9);
  const steps = [increment(router, low), increment(router, high)];
  await cluster.settle(transact(router, steps));
  await cluster.run(100);
  const failures = Promise.allSettled(Array.from({ length: 10 }, () => transact(router, steps)));
  const queued = (): number =>
    node.shards.machine(router.shardOf(high))?.cache.transactions.waitingCommands().length ?? 0;
  expect(await cluster.until(() => queued() >= 8, 1_000)).toBe(true);
  for (const machine of [1, 2, 3]) cluster.network.partition(cluster.address(9), cluster.address(machine));
  expect(await cluster.until(() => queued() === 0, 3_000)).toBe(true);
  await cluster.settle(failures);
});
