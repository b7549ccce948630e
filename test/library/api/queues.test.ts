/** Typed queues and consumer groups of a client that is cut off, aborts or closes. */
import { expect, test } from "vitest";
import { CremaError } from "../../../src/foundation/base/errors.ts";
import { List } from "../../../src/library/api/collections/list.ts";
import { Stream } from "../../../src/library/api/collections/stream.ts";
import { connected } from "../../support/virtual-client.ts";
import { VirtualCluster, type VirtualMember } from "../../support/virtual-cluster.ts";

const CLIENT = 9;

async function setUp(seed: number) {
  const cluster = new VirtualCluster(seed);
  cluster.start(1, [], { shards: 1 });
  expect(await cluster.until(() => cluster.ready, 60_000)).toBe(true);
  const { node } = cluster.members[0] as VirtualMember;
  const client = await connected(cluster, CLIENT);
  await cluster.settle(client.cache.put("opens", "the session"));
  const cutOff = async (forMs: number): Promise<void> => {
    cluster.network.partition(cluster.address(CLIENT), cluster.address(1));
    await cluster.run(forMs);
    cluster.network.heal();
  };
  return { cluster, node, client, cutOff };
}

test.each([
  { waitMs: 0, aborts: true },
  { waitMs: 0, aborts: false },
  { waitMs: 60_000, aborts: true },
  { waitMs: 60_000, aborts: false },
])(
  "a shift whose reply is lost for long puts its element back (waitMs $waitMs, aborted: $aborts)",
  async ({ waitMs, aborts }) => {
    const { cluster, node, client, cutOff } = await setUp(1);
    const jobs = new List<string>(() => node, "jobs");
    await cluster.settle(jobs.push("first", "second"));
    const controller = new AbortController();
    const failure = new List(() => client, "jobs")
      .shift({ waitMs, timeoutMs: 500, signal: controller.signal })
      .catch((error: unknown) => error);
    const shard = node.router.shardOf("jobs");
    await cluster.until(
      () => node.shards.readLocal(shard, { type: "call", args: ["llen", "jobs"] }) === 1,
      100,
    );
    if (aborts) controller.abort();
    await cutOff(40_000);
    expect(await failure).toBeInstanceOf(CremaError);
    expect(await failure).toMatchObject({ ambiguous: true });
    await cluster.run(15_000);
    expect(await cluster.settle(jobs.slice())).toEqual(["first", "second"]);
  },
);

test("closing right after an abort puts the element back first", async () => {
  const { cluster, node, client } = await setUp(2);
  const jobs = new List<string>(() => node, "jobs");
  await cluster.settle(jobs.push("job"));
  const controller = new AbortController();
  const shifted = new List(() => client, "jobs").shift({ waitMs: 1_000, signal: controller.signal });
  controller.abort();
  await expect(shifted).rejects.toMatchObject({ code: "CREMA_ABORTED" });
  await cluster.settle(client.close());
  expect(await cluster.settle(jobs.slice())).toEqual(["job"]);
});

test("the abort of a shift that the shard has registered is not ambiguous", async () => {
  const { cluster, client } = await setUp(3);
  const controller = new AbortController();
  const shifted = new List(() => client, "jobs").shift({ waitMs: 60_000, signal: controller.signal });
  await cluster.run(500);
  controller.abort();
  await expect(shifted).rejects.toMatchObject({ code: "CREMA_ABORTED", ambiguous: false });
});

test("a consumer that is cut off gets the entry that was delivered meanwhile", async () => {
  const { cluster, node, client, cutOff } = await setUp(4);
  const outbox = new Stream<{ to: string }>(() => node, "outbox");
  const entries = new Stream<{ to: string }>(() => client, "outbox")
    .group("senders", "one")
    [Symbol.asyncIterator]();
  await cluster.settle(Promise.all([entries.next(), outbox.add({ to: "earlier" })]));
  const first = entries.next();
  await cluster.run(500);
  await Promise.all([cutOff(8_000), outbox.add({ to: "ann" })]);
  await cluster.settle(outbox.add({ to: "ben" }));
  expect((await cluster.settle(first)).value?.fields).toEqual({ to: "ann" });
  expect((await cluster.settle(entries.next())).value?.fields).toEqual({ to: "ben" });
});

test.each([1, 2])("a restarted consumer gets what its abandoned read took (%i entries)", async (count) => {
  const { cluster, node, client } = await setUp(7);
  const abandoned = new Stream(() => client, "outbox").group("senders", "one")[Symbol.asyncIterator]().next();
  await cluster.run(500);
  const outbox = new Stream<{ at: number }>(() => node, "outbox");
  const entries = outbox.group("senders", "one")[Symbol.asyncIterator]();
  const received = Array.from({ length: count }, () => entries.next());
  await cluster.run(500);
  for (let at = 0; at < count; at++) await cluster.settle(outbox.add({ at }));
  await cluster.settle(abandoned);
  for (const [at, entry] of received.entries())
    expect((await cluster.settle(entry)).value?.fields).toEqual({ at });
});

test("a blocking XREAD from $ that the shard has dropped fails instead of skipping entries", async () => {
  const { cluster, node, client, cutOff } = await setUp(5);
  const read = client.cache.collections
    .ask(["xread", "BLOCK", "0", "STREAMS", "log", "$"])
    .catch((error: unknown) => error);
  await cluster.run(500);
  await Promise.all([cutOff(8_000), new Stream(() => node, "log").add({ line: 1 })]);
  expect(await cluster.settle(read)).toMatchObject({ code: "CREMA_TIMEOUT", ambiguous: false });
});

test("a consumer that starts again leaves out pending entries that were deleted", async () => {
  const { cluster, node } = await setUp(6);
  const outbox = new Stream<{ at: number }>(() => node, "outbox");
  const ids = await cluster.settle(Promise.all(Array.from({ length: 12 }, (_, at) => outbox.add({ at }))));
  const { collections } = node.cache;
  await cluster.settle(collections.ask(["xgroup", "CREATE", "outbox", "senders", "0"]));
  await cluster.settle(collections.ask(["xreadgroup", "GROUP", "senders", "one", "STREAMS", "outbox", ">"]));
  await cluster.settle(collections.ask(["xdel", "outbox", ...ids.slice(0, 11)]));
  const { value } = await cluster.settle(outbox.group("senders", "one")[Symbol.asyncIterator]().next());
  expect(value?.fields).toEqual({ at: 11 });
  expect(
    await cluster.settle(collections.ask(["xpending", "outbox", "senders", "-", "+", "20"])),
  ).toHaveLength(1);
});
