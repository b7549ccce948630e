/** Live maps, watches, subscriptions and the change stream on nodes that are cut off, paused or dead, in virtual time. */
import { expect, onTestFinished, test, vi } from "vitest";
import { VolatileLogStore } from "../../../src/consensus/host/volatile-log-store.ts";
import { STALE_MS_MAX } from "../../../src/foundation/base/staleness.ts";
import { ReplicaRoutes } from "../../../src/requests/cursor/replica-routes.ts";
import { SharedCache } from "../../library/api/shared-cache.ts";
import { connectTo } from "../../support/simulated-redis.ts";
import { newClient } from "../../support/virtual-client.ts";
import { VirtualCluster } from "../../support/virtual-cluster.ts";

/** Three nodes in three zones, and a client that prefers the replicas of the last one. */
async function open({ seed = 7 } = {}) {
  const cluster = new VirtualCluster(seed);
  const members = [1, 2, 3].map((machine) =>
    cluster.start(
      machine,
      [1, 2, 3],
      { shards: 4, zone: `z${machine}`, deadGraceMs: 300_000 },
      { store: new VolatileLogStore() },
    ),
  );
  expect(await cluster.until(() => cluster.ready && cluster.settledWith(3), 60_000)).toBe(true);
  const source = newClient(cluster, 9, [cluster.address(3)], "z3");
  await cluster.settle(source.connect(5_000));
  const [writer, client, embedded] = [members[0].node, source, members[2].node].map(
    (each) => new SharedCache(each),
  );
  await cluster.settle(writer.put("flag:a", "on"));
  const follow = async (cache) => {
    const [map, errors] = [await cluster.settle(cache.liveMap("flag:")), []];
    map.on("error", ({ code }) => errors.push(code));
    return { map, errors };
  };
  const cutOff = () => {
    for (const { address } of members.slice(0, 2)) cluster.network.partition(members[2].address, address);
  };
  return { cluster, members, source, writer, client, embedded, follow, cutOff };
}

test("consumers leave a cut-off node, or say that they may be outdated", async () => {
  const { cluster, writer, client, embedded, follow, cutOff } = await open();
  const [remote, local] = [await follow(client), await follow(embedded)];
  const states = [];
  const watch = embedded.watch("flag:", { onLiveChange: (isLive) => states.push(isLive) });
  cutOff();
  await cluster.settle(writer.put("flag:a", "off"));
  await cluster.run(STALE_MS_MAX);
  expect([local.map.isLive, local.errors, watch.isLive]).toEqual([false, ["CREMA_UNREACHABLE"], false]);
  expect(remote.map.get("flag:a") === "off" || !remote.map.isLive).toBe(true);
  expect(await cluster.until(() => remote.map.get("flag:a") === "off" && remote.map.isLive, 5_000)).toBe(
    true,
  );

  cluster.network.heal();
  expect((await cluster.settle(watch.next())).value.value).toBe("off");
  expect(await cluster.until(() => local.map.isLive && watch.isLive && states.at(-1), 20_000)).toBe(true);
  expect(local.map.get("flag:a")).toBe("off");
});

test("consumers leave a paused node, whose own map is not live when it resumes", async () => {
  const { cluster, members, source, writer, client, embedded, follow } = await open();
  const [remote, local] = [await follow(client), await follow(embedded)];
  const feed = source.changes.feed({ from: "now" });
  await cluster.settle(feed.started);
  const keys = new Set();
  void (async () => {
    for await (const { changes } of feed) for (const { key } of changes) if (key) keys.add(key);
  })();
  members[2].clock.pause();
  const written = Array.from({ length: 12 }, (_, at) => `flag:${at}`);
  await cluster.settle(Promise.all(written.map((key) => writer.put(key, "on"))));
  expect(await cluster.until(() => remote.map.size === 13 && keys.size === 12, 8_000)).toBe(true);
  await cluster.run(STALE_MS_MAX);
  expect([remote.map.isLive, local.map.isLive]).toEqual([true, false]);
  members[2].clock.resume();
  expect(await cluster.until(() => local.map.isLive, 20_000)).toBe(true);
  expect(local.map.size).toBe(13);
  feed.close();
});

test("a watch of a busy shard keeps its replica through short pauses of that node and of its program", async () => {
  const { cluster, members, source, writer, client } = await open();
  const { node } = members[2];
  const key = ["a", "b", "c", "d", "e", "f"].find(
    (each) => !node.shards.group(node.router.shardOf(each)).isLeader,
  );
  const watch = client.watch(key);
  await cluster.settle(watch.started);
  const write = () => cluster.settle(Promise.all(Array.from({ length: 5_000 }, () => writer.increment(key))));
  const moves = vi.spyOn(ReplicaRoutes.prototype, "stalled");
  onTestFinished(() => moves.mockRestore());
  members[2].clock.pause();
  await write();
  await cluster.run(4_500);
  source.clock.pause();
  members[2].clock.resume();
  await cluster.run(2_500);
  source.clock.resume();
  const read = async () => {
    for (let count = 1; count <= 5_000; count++) expect((await watch.next()).value.value).toBe(`${count}`);
  };
  await cluster.settle(read());
  expect(moves).not.toHaveBeenCalled();
});

test.each([2, 3])("no map is live while %i of 3 nodes are dead", async (dead) => {
  const { cluster, members, client, embedded, follow } = await open();
  const followers = [await follow(client), ...(dead === 2 ? [await follow(embedded)] : [])];
  for (const member of members.slice(0, dead)) cluster.kill(member, "power-lost");
  await cluster.run(STALE_MS_MAX);
  for (const { map, errors } of followers)
    expect([map.isLive, map.get("flag:a"), errors]).toEqual([false, "on", ["CREMA_UNREACHABLE"]]);
});

test("the map of a quiet prefix stays live beside writes of other keys", async () => {
  const { cluster, writer, client, follow } = await open();
  const { map, errors } = await follow(client);
  for (let at = 0; at < 30; at++) {
    await cluster.settle(writer.put(`other:${at}`, "x"));
    await cluster.run(300);
  }
  expect([map.isLive, errors]).toEqual([true, []]);
});

test("an idle map stays live without waking a group, and through splits and merges", async () => {
  const { cluster, members, writer, client, follow } = await open();
  const { map, errors } = await follow(client);
  await cluster.run(30_000);
  const isAsleep = () =>
    members.every(({ node }) => [0, 1, 2, 3].every((shard) => node.shards.group(shard).raft.quiesced));
  expect(await cluster.until(() => !isAsleep() || !map.isLive, 10_000)).toBe(false);
  for (const shards of [8, 2]) {
    await cluster.settle(members[0].node.resharding.run({ shards }), 120_000);
    await cluster.run(STALE_MS_MAX + 1_000);
    await cluster.settle(writer.put("flag:a", `${shards}`));
    await cluster.run(100);
    expect([map.isLive, map.get("flag:a"), errors]).toEqual([true, `${shards}`, []]);
  }
});

test("a watch cannot resume with the revisions of another cluster", async () => {
  const [old, next] = [await open(), await open({ seed: 8 })];
  const watch = old.client.watch("flag:");
  await old.cluster.settle(watch.started);
  for (const value of ["1", "2"]) await old.cluster.settle(old.writer.put("flag:a", value));
  await old.cluster.settle(watch.next());
  const position = JSON.parse(JSON.stringify(watch.position));
  const last = (await old.cluster.settle(watch.next())).value;
  const resume = ({ cluster, client }, from) => cluster.settle(client.watch("flag:", { from }).next());
  for (const from of [position, { [last.shard]: last.revision - 1 }])
    expect((await resume(old, from)).value).toEqual(last);
  const lagged = { code: "CREMA_WATCH_LAGGED" };
  await expect(resume(next, { [last.shard]: last.revision })).rejects.toMatchObject(lagged);
  // Once the new cluster has passed the revision, only the id tells the two apart.
  for (const value of ["1", "2", "3"]) await next.cluster.settle(next.writer.put("flag:a", value));
  await expect(resume(next, position)).rejects.toMatchObject(lagged);
  for (const { client } of [old, next])
    expect(client.watch("flag:", { from: position }).position).toEqual(position);
  expect(() => next.client.watch("", { from: { clusterId: 7 } })).toThrow(TypeError);
});

/** Subscribes through a node or a client. `states` lists the calls of `onLiveChange`. */
async function subscribe(cluster, { messageApi }) {
  const states = [];
  const subscription = messageApi.subscribe("room", { onLiveChange: (isLive) => states.push(isLive) });
  await cluster.settle(subscription.started);
  return { subscription, states };
}

test("subscribers on a cut-off node are told, and still get its plain messages", async () => {
  const { cluster, members, source, cutOff } = await open();
  const { node } = members[2];
  const all = [await subscribe(cluster, node), await subscribe(cluster, source)];
  const redis = connectTo(cluster, members[2]);
  await cluster.settle(redis.ask("SUBSCRIBE room"));
  const expectStates = (...expected) => {
    const isLive = expected.at(-1);
    for (const { subscription, states } of all)
      expect([subscription.isLive, states]).toEqual([isLive, expected]);
  };
  await cluster.run(2 * STALE_MS_MAX);
  expectStates(true);

  cutOff();
  await cluster.run(STALE_MS_MAX + 100);
  expectStates(true, false);
  const late = await subscribe(cluster, node);
  await node.messageApi.publish("room", "plain");
  for (const { subscription } of all)
    expect((await cluster.settle(subscription.next())).value.message).toBe("plain");
  await cluster.run(100);
  expect([redis.isOpen, redis.received.includes("plain"), late.states]).toEqual([true, true, [false]]);

  cluster.network.heal();
  await cluster.run(20_000);
  expectStates(true, false, true);
});

test.each([
  ["is paused", ({ members }) => members[2].clock.pause(), [true, false]],
  ["dies", ({ cluster, members }) => cluster.kill(members[2]), [true, false, true]],
  ["has lost messages", ({ members }) => members[2].node.messages.logged.reportLoss(""), [true, false, true]],
])("a client's subscription is told when its member %s", async (_, fault, expected) => {
  const world = await open();
  const { states } = await subscribe(world.cluster, world.source);
  fault(world);
  await world.cluster.run(STALE_MS_MAX + 100);
  expect(states.slice(0, expected.length)).toEqual(expected);
});

test.each(["client", "embedded"])(
  "a position of %s covers the shards that have yielded nothing",
  async (kind) => {
    const { cluster, writer, [kind]: cache } = await open();
    const keys = Array.from({ length: 16 }, (_, at) => `flag:${at}`);
    const [idle, behind] = [cache.watch("flag:"), cache.watch("flag:")];
    expect(idle.position).toBeUndefined();
    await cluster.settle(Promise.all([idle.started, behind.started]));
    await idle.return();
    for (const key of keys) await cluster.settle(writer.put(key, "1"));
    await cluster.run(1_000);
    const { value: first } = await cluster.settle(behind.next());
    for (const [{ position }, seen] of [
      [idle, []],
      [behind, [first.key]],
    ]) {
      const resumed = cache.watch("flag:", { from: position });
      while (seen.length < keys.length) seen.push((await cluster.settle(resumed.next())).value.key);
      expect(seen.toSorted()).toEqual(keys.toSorted());
    }
  },
);

test("a position keeps up with the writes of other keys, which shorten the history", async () => {
  const { cluster, writer, client } = await open();
  const watch = client.watch("flag:");
  await cluster.settle(watch.started);
  await cluster.settle(Promise.all(Array.from({ length: 5_000 }, (_, at) => writer.put("other", `${at}`))));
  await cluster.run(2_000);
  await watch.return();
  await cluster.settle(writer.put("flag:a", "off"));
  const resumed = client.watch("flag:", { from: watch.position });
  await cluster.run(10_000);
  expect((await cluster.settle(resumed.next())).value.value).toBe("off");
});

/** Reads the next `count` changes of `watch`. */
async function take(cluster, watch, count) {
  const changes = [];
  while (changes.length < count) changes.push((await cluster.settle(watch.next())).value);
  return changes;
}

const FLAGS = Array.from({ length: 16 }, (_, at) => `flag:${at}`);

/** Checks that a watch from `position` yields exactly `rest`, in order for each key. */
async function expectResumes(cluster, cache, position, rest) {
  const resumed = cache.watch("flag:", { from: position });
  const byKey = (changes) => changes.toSorted((one, other) => one.key.localeCompare(other.key));
  expect(byKey(await take(cluster, resumed, rest.length))).toEqual(byKey(rest));
  await resumed.return();
}

test("a position between changes that arrived together resumes in a busy cluster", async () => {
  const { cluster, members, writer, client, embedded } = await open();
  const watches = [client.watch("flag:"), embedded.watch("flag:")];
  const closing = embedded.watch("flag:");
  await cluster.settle(Promise.all(watches.map(({ started }) => started)));
  await cluster.settle(Promise.all(Array.from({ length: 5_000 }, (_, at) => writer.put("other", `${at}`))));
  await cluster.run(2_000);
  const { router } = members[0].node;
  const quiet = FLAGS.find((key) => router.shardOf(key) !== router.shardOf("other"));
  for (const key of [quiet, ...FLAGS]) await cluster.settle(writer.put(key, "1"));
  await cluster.run(100);
  const expectAllResume = async (watch) => {
    const [changes, positions] = [[], []];
    while (changes.length <= FLAGS.length) {
      changes.push(...(await take(cluster, watch, 1)));
      positions.push(watch.position);
    }
    for (const [at, position] of positions.entries())
      await expectResumes(cluster, client, position, changes.slice(at + 1));
  };
  for (const watch of watches) await expectAllResume(watch);
  members[2].node.watches.finish();
  await expectAllResume(closing);
});

test.each(["client", "embedded"])(
  "every position of %s resumes while a split lies among the unread changes",
  async (kind) => {
    const { cluster, members, writer, [kind]: cache } = await open();
    const behind = cache.watch("flag:");
    await cluster.settle(behind.started);
    const from = behind.position;
    for (const key of FLAGS) await cluster.settle(writer.put(key, "before"));
    await cluster.settle(members[0].node.resharding.run({ shards: 8 }), 120_000);
    for (const key of FLAGS) await cluster.settle(writer.put(key, "after"));
    await cluster.run(2_000);
    for (const watch of [behind, cache.watch("flag:", { from })]) {
      const [changes, positions] = [[], []];
      while (changes.length < 2 * FLAGS.length) {
        changes.push(...(await take(cluster, watch, 1)));
        positions.push(watch.position);
      }
      for (const [at, position] of positions.entries())
        await expectResumes(cluster, cache, position, changes.slice(at + 1));
    }
  },
);

test("a position before a merge skips no change, and one after it resumes", async () => {
  const { cluster, members, writer, client } = await open();
  const watch = client.watch("flag:");
  await cluster.settle(watch.started);
  for (const key of FLAGS) await cluster.settle(writer.put(key, "before"));
  await cluster.settle(members[0].node.resharding.run({ shards: 2 }), 120_000);
  for (const key of FLAGS) await cluster.settle(writer.put(key, "after"));
  await cluster.run(60_000);
  const early = client.watch("flag:", { from: watch.position });
  await expect(take(cluster, early, 2 * FLAGS.length)).rejects.toMatchObject({ code: "CREMA_WATCH_LAGGED" });
  await take(cluster, watch, FLAGS.length + 1);
  await expectResumes(cluster, client, watch.position, await take(cluster, watch, FLAGS.length - 1));
});

test("a position from before the replacement of all machines fails unless nothing has changed, and a new watch recovers", async () => {
  const { cluster, members, writer, client } = await open();
  const watch = client.watch("flag:");
  await cluster.settle(watch.started);
  // The log must be compacted, or the new replicas would rebuild the history from it.
  for (let round = 0; round < 80; round++) await cluster.settle(writer.put("flag:a", "x".repeat(100_000)));
  await cluster.settle(writer.put("flag:a", "off"));
  await take(cluster, watch, 80);
  const recent = watch.position;
  await take(cluster, watch, 1);
  await watch.return();
  for (const [at, old] of members.entries()) {
    cluster.start(4 + at, [3], { zone: `z${at + 1}` });
    expect(await cluster.until(() => cluster.ready, 60_000)).toBe(true);
    // The client's only seed is an old member, so it must learn of the new ones in time.
    await cluster.run(10_000);
    await cluster.settle(
      old.node.leave(async () => {}),
      120_000,
    );
    cluster.kill(old);
  }
  await expect(take(cluster, client.watch("flag:", { from: recent }), 1)).rejects.toMatchObject({
    code: "CREMA_WATCH_LAGGED",
  });
  const [resumed, fresh] = [client.watch("flag:", { from: watch.position }), client.watch("flag:")];
  await cluster.settle(fresh.started);
  expect(await cluster.settle(client.consistentGet("flag:a"))).toBe("off");
  await cluster.settle(client.put("flag:a", "on"));
  for (const each of [resumed, fresh]) expect(await take(cluster, each, 1)).toMatchObject([{ value: "on" }]);
});
