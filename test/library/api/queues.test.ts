/** Typed queues and consumer groups of a client that is cut off, aborts or closes. */
import { expect, test } from "vitest";
import { CremaError } from "../../../src/foundation/base/errors.ts";
import { sleep } from "../../../src/foundation/ports/clock.ts";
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
      () => node.shards.readNow(shard, { type: "call", args: ["llen", "jobs"] }, "stale") === 1,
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

/** Runs a consumer in the background. Its handler takes `workMs`, and returns whether to acknowledge. */
function consume(source, name, options, workMs = 0, handle = () => true) {
  const [runs, errors, stop] = [[], [], new AbortController()];
  const onError = (error, entry) => errors.push({ error, entry });
  const jobs = new Stream(() => source, "jobs", { codec: "json" });
  const ended = (async () => {
    for await (const entry of jobs.group("all", name, { onError, signal: stop.signal, ...options })) {
      runs.push([entry.fields.job, entry.deliveries]);
      await sleep(source.clock, workMs);
      if (handle(entry)) await entry.acknowledge();
    }
  })();
  return { runs, errors, ended, stop: () => stop.abort() };
}

async function withJobs(seed: number, count: number) {
  const world = await setUp(seed);
  const jobs = new Stream(() => world.node, "jobs", { codec: "json" });
  for (let job = 0; job < count; job++) await world.cluster.settle(jobs.add({ job }));
  return { ...world, jobs };
}

test.each([1, 3])("jobs that take longer than takeOverMs run once (prefetch %i)", async (prefetch) => {
  const { cluster, node, client } = await withJobs(8, 5);
  const workers = [node, client, client].map((source, at) =>
    consume(source, `${at}`, { takeOverMs: 600, prefetch }, 2_000),
  );
  await cluster.run(10_000);
  expect(workers.flatMap(({ runs }) => runs).sort()).toEqual([0, 1, 2, 3, 4].map((job) => [job, 1]));
  expect(Math.max(...workers.map(({ runs }) => runs.length))).toBe(prefetch === 1 ? 2 : 3);
});

test("a job that is left unacknowledged comes again, with its number of deliveries", async () => {
  const { cluster, client } = await withJobs(9, 1);
  const first = consume(
    client,
    "one",
    { takeOverMs: 500 },
    0,
    ({ deliveries }) => deliveries === 2 && first.stop(),
  );
  await cluster.settle(first.ended);
  const restarted = consume(client, "one", {});
  await cluster.run(3_000);
  expect([...first.runs, ...restarted.runs].map(([, deliveries]) => deliveries)).toEqual([1, 2, 3]);
});

test("a consumer outlasts an outage, and neither takes back nor runs what another has taken over", async () => {
  const { cluster, node, client, cutOff, jobs } = await withJobs(10, 2);
  const cut = consume(client, "cut", { takeOverMs: 1_000, prefetch: 2 }, 3_000);
  await cluster.run(200);
  const other = consume(node, "other", { takeOverMs: 1_000 });
  await cutOff(30_000);
  other.stop();
  await cluster.run(10_000);
  await cluster.settle(jobs.add({ job: 2 }));
  await cluster.run(15_000);
  expect([cut.runs.join(" "), other.runs.join(" ")]).toEqual(["0,1 2,1", "0,2 1,1"]);
  cut.ended.catch(() => {});
  expect(cut.errors).not.toEqual([]);
  await cluster.settle(client.close());
  await expect(cluster.settle(cut.ended)).rejects.toMatchObject({ code: "CREMA_CLOSED" });
});

test("an entry that cannot be decoded is reported with its id, and stays pending", async () => {
  const { cluster, node, client, jobs } = await withJobs(11, 0);
  const id = await cluster.settle(node.cache.collections.ask(["xadd", "jobs", "*", "job", "no json"]));
  await cluster.settle(jobs.add({ job: 1 }));
  const { runs, errors } = consume(client, "one", {});
  await cluster.run(500);
  expect(runs).toEqual([[1, 1]]);
  expect(errors).toMatchObject([
    { error: { code: "CREMA_WRONG_TYPE", message: expect.stringContaining(id) }, entry: { id } },
  ]);
  expect(await cluster.settle(errors[0].entry.acknowledge())).toBe(true);
  const skipped = [];
  const read = await cluster.settle(
    jobs.read({ after: "0", onError: (_, entry) => skipped.push(entry.id) }).next(),
  );
  expect([skipped, read.value.fields]).toEqual([[id], { job: 1 }]);
});

test("removeAcknowledged keeps what another group has not processed", async () => {
  const { cluster, client, jobs } = await withJobs(12, 3);
  const { value } = await cluster.settle(
    jobs.group("slow", "one", { removeAcknowledged: true })[Symbol.asyncIterator]().next(),
  );
  consume(client, "one", { removeAcknowledged: true });
  await cluster.run(500);
  expect(await cluster.settle(jobs.length())).toBe(3);
  expect([await cluster.settle(value.acknowledge()), await cluster.settle(value.acknowledge())]).toEqual([
    true,
    false,
  ]);
  expect((await cluster.settle(jobs.slice())).map(({ fields }) => fields.job)).toEqual([1, 2]);
});
