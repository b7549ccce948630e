/** Pipelines in batches, in virtual time: their replies, and what one connection's trouble costs the others. */
// @tier main-compute
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { VolatileLogStore } from "../../../../src/consensus/host/volatile-log-store.ts";
import { promisedReply } from "../../../../src/requests/contracts/promised-reply.ts";
import { Run } from "../../../../src/requests/routing/pipelines/run.ts";
import { getQuery } from "../../../../src/storage/shard/queries/strings.ts";
import { querySpecOfTag } from "../../../../src/storage/shard/query-table.ts";
import { ChangeTap } from "../../../../src/streams/changes/change-tap.ts";
import { fleet } from "../../../control/reshard/split-fleet.ts";
import { ErrorReply, OK } from "../../../support/resp-client.ts";
import { VirtualCluster } from "../../../support/virtual-cluster.ts";
import { redisOf, serve } from "../../../support/virtual-redis.ts";

/** Returns a hash tag for each shard. */
function tagsOf({ router }) {
  const tags = [];
  for (let tag = 0; tags.filter(Boolean).length < router.shardMap.count; tag++)
    tags[router.shardOf(`{${tag}}`)] ??= `{${tag}}`;
  return tags;
}

/** Opens a connection whose next pipelines are runs. */
async function pipelining(cluster, connect) {
  const send = connect();
  await serve(cluster, send("GET warm", "SET warm 1"));
  return send;
}

function spy(object, method) {
  const watched = vi.spyOn(object, method);
  onTestFinished(() => watched.mockRestore());
  return watched;
}

const errorsIn = (replies) => replies.flat(2).filter((reply) => reply instanceof ErrorReply);

describe.each([1, 3])("on three nodes with %i shards", async (shards) => {
  const { cluster, node } = await fleet(shards, { machines: 3, options: { shards } });
  cluster.network.setConditions({ delayMs: 2, jitterMs: 3 });
  const connects = await Promise.all(cluster.members.map((member) => redisOf(member.node)));
  const tags = tagsOf(node);
  const [first, last] = [tags[0], tags.at(-1)];
  const digests = () =>
    cluster.members.map((member) =>
      tags.map((_, shard) => member.node.shards.machine(shard).cache.digest()).join(),
    );

  test("a read runs on one replica, counts once, and leaves the replicas equal", async () => {
    const send = await pipelining(cluster, connects[1]);
    const members = Array.from({ length: 50 }, (_, at) => at);
    await serve(cluster, send(["SADD", `${last}set`, ...members], `SET ${first}hit 1`));
    const hits = () =>
      cluster.members.reduce((sum, each) => sum + each.node.shards.machine(0).cache.statistics.hits, 0);
    const [answers, before] = [spy(querySpecOfTag(getQuery.tag), "answer"), hits()];
    expect(await serve(cluster, send(`GET ${first}hit`, `SET ${last}other 1`))).toEqual(["1", OK]);
    await cluster.run(100);
    expect([answers.mock.calls.length, hits() - before]).toEqual([1, 1]);
    await serve(cluster, send(`SRANDMEMBER ${last}set`, `SPOP ${last}set 5`, `SET ${first}hit 2`));
    await cluster.run(2_000);
    expect(new Set(digests()).size).toBe(1);
  });

  test("pipelines on the same keys through all nodes need no abort, and apply in one order", async () => {
    const sends = await Promise.all(
      [...connects, ...connects].map((connect) => pipelining(cluster, connect)),
    );
    const singly = spy(Run.prototype, "sendSingly");
    const write = async (send, id) => {
      for (let round = 0; round < 10; round++)
        expect(
          errorsIn(await send(`LLEN ${first}log`, ...tags.map((tag) => `RPUSH ${tag}log ${id}:${round}`))),
        ).toEqual([]);
    };
    await serve(cluster, Promise.all(sends.map(write)));
    expect(singly).not.toHaveBeenCalled();
    const logs = await serve(cluster, sends[0](...tags.map((tag) => `LRANGE ${tag}log 0 -1`)));
    expect(logs[0]).toHaveLength(60);
    expect(logs).toEqual(tags.map(() => logs[0]));
  });

  test("a read of 26 MB returns all of it, and the DEL behind it follows", async () => {
    const send = await pipelining(cluster, connects[2]);
    const entries = Array.from({ length: 100 }, () => "e".repeat(10_000));
    for (let pushed = 0; pushed < 26; pushed++)
      await serve(cluster, send(["RPUSH", `${last}large`, ...entries]));
    const replies = await serve(
      cluster,
      send(`GET ${first}a`, `SET ${first}a 1`, `LRANGE ${last}large 0 -1`, `DEL ${last}large`),
    );
    expect([replies[2].length, replies[3]]).toEqual([2_600, 1]);
  });

  test("a long read takes no part in a batch, and sees no write behind it", async () => {
    const send = await pipelining(cluster, connects[1]);
    const members = Array.from({ length: 20_000 }, (_, at) => [at, `m${at}`]).flat();
    await serve(cluster, send(["ZADD", `${last}board`, ...members]));
    const long = cluster.members.map((member) =>
      spy(member.node.shards.machine(tags.length - 1).cache, "longAnswer"),
    );
    const replies = await serve(
      cluster,
      send(`INCR ${first}n`, `ZRANGE ${last}board 0 -1`, `ZADD ${last}board 1 new`),
    );
    expect([replies[0], replies[1].length, replies[2]]).toEqual([1, 20_000, 1]);
    expect(long.flatMap(({ mock }) => mock.results).filter(({ value }) => value !== null)).toHaveLength(1);
  });

  test("a tracking client's pipeline takes a few rounds, and each invalidation follows its write", async () => {
    for (const { node } of cluster.members) {
      const tap = new ChangeTap(() => node, cluster.clock);
      onTestFinished(() => tap.close());
      const send = (await redisOf(node, {}, tap))();
      const keys = Array.from({ length: 60 }, (_, at) => `tracked:${node.nodeId}:${at}`);
      await serve(cluster, send("HELLO 3", "CLIENT TRACKING ON", ["MGET", ...keys]));
      const startMs = cluster.clock.nowMs();
      // A PING makes the connection read one more reply, which is an invalidation here.
      const replies = await serve(
        cluster,
        send(...keys.map((key) => `SET ${key} new`), ...keys.map(() => "PING")),
      );
      expect(replies).toEqual(keys.flatMap((key) => [OK, ["invalidate", [key]]]));
      expect(cluster.clock.nowMs() - startMs).toBeLessThan(100);
    }
  });

  test("a tracking client's writes in a run are answered once its node has heard of them", async () => {
    const tap = new ChangeTap(() => node, cluster.clock);
    onTestFinished(() => tap.close());
    const send = await pipelining(cluster, await redisOf(node, {}, tap));
    await serve(cluster, send("CLIENT TRACKING ON"));
    const [inRun, catchUp] = [spy(Run.prototype, "addSteps"), spy(tap, "catchUp")];
    catchUp.mockImplementation(() => {});
    const onReplies = vi.fn();
    const replies = send(`SET ${first}heard 1`, `SET ${last}heard 1`).then(onReplies);
    await serve(cluster, new Promise((resolve) => cluster.clock.setTimer(200, resolve)));
    expect([inRun.mock.calls.length, onReplies.mock.calls.length]).toEqual([2, 0]);
    for (const [, done] of catchUp.mock.calls) done(true);
    await serve(cluster, replies);
    expect(onReplies).toHaveBeenCalledWith([OK, OK]);
  });

  test("scripts on a common key share batches, also beside single calls of them", async () => {
    const source = "return redis.call('INCR', KEYS[1])";
    const sends = await Promise.all(connects.map((connect) => pipelining(cluster, connect)));
    const [name] = (
      await serve(cluster, Promise.all(sends.map((send) => send(["SCRIPT", "LOAD", source]))))
    )[0];
    const calls = tags.map((tag) => ["EVALSHA", name, 1, `${tag}calls`]);
    for (const send of sends) await serve(cluster, send(...calls));
    const singly = spy(Run.prototype, "sendSingly");
    const repeat = async (send, ...commands) => {
      for (let round = 0; round < 20; round++) expect(errorsIn(await send(...commands))).toEqual([]);
    };
    const lone = [calls.at(-1), ["EVAL", source, 1, `${last}calls`]].map((call) =>
      repeat(connects[0](), call),
    );
    await serve(cluster, Promise.all([...lone, ...sends.map((send) => repeat(send, ...calls))]));
    expect(singly).not.toHaveBeenCalled();
    expect(await serve(cluster, sends[0](`GET ${last}calls`))).toEqual([String(3 + 5 * 20)]);
  });

  test("a refused command costs the others nothing", async () => {
    const [one, other] = await Promise.all([0, 0].map(() => pipelining(cluster, connects[0])));
    const replies = await serve(
      cluster,
      Promise.all([
        one(`SET ${first}text a`, `INCR ${first}text`, `HGET ${first}text f`, `SET ${last}after 1`),
        other(`GET ${last}none`, `INCR ${first}own`),
      ]),
    );
    expect(replies.flat().map((reply) => reply instanceof ErrorReply || reply)).toEqual([
      OK,
      true,
      true,
      OK,
      null,
      1,
    ]);
  });
});

test("on one shard, a blocked client is served between the commands of a run", async () => {
  const { cluster, node } = await fleet(4, { machines: 3, options: { shards: 1 } });
  const connect = await redisOf(node);
  const send = await pipelining(cluster, connect);
  const popped = connect()("BLPOP jobs 0");
  while (node.shards.machine(0).cache.waits.count === 0) await serve(cluster, send("GET other"));
  expect(await serve(cluster, send("LLEN jobs", "RPUSH jobs one", "DEL jobs"))).toEqual([0, 1, 0]);
  expect(await serve(cluster, popped)).toEqual([["jobs", "one"]]);
});

test("on slow disks, pipelines on the same keys through all nodes take a few rounds each", async () => {
  const syncMeanMs = 100;
  const { cluster, node } = await fleet(8, { machines: 3, options: { shards: 16 }, durable: true });
  const connects = await Promise.all(cluster.members.map((member) => redisOf(member.node)));
  const sends = await Promise.all(connects.map((connect) => pipelining(cluster, connect)));
  const writes = tagsOf(node).map((tag) => `INCR ${tag}shared`);
  for (const machine of [1, 2, 3]) cluster.disk(machine).setConditions({ syncMeanMs, slowRate: 0 });
  for (let round = 0; round < 3; round++) {
    const startMs = cluster.clock.nowMs();
    expect(errorsIn(await serve(cluster, Promise.all(sends.map((send) => send(...writes)))))).toEqual([]);
    expect(cluster.clock.nowMs() - startMs).toBeLessThan(25 * syncMeanMs);
  }
});

describe("a key that a transaction has locked", async () => {
  const { cluster, node } = await fleet(5, { machines: 3, options: { shards: 3 } });
  const connect = await redisOf(node);
  const tags = tagsOf(node);

  test.each([
    ["on its shard", 1],
    ["on another shard", 2],
  ])("delays the write behind it %s, and no other connection", async (_, shard) => {
    const [locked, later] = [`${tags[1]}locked${shard}`, `${tags[shard]}later${shard}`];
    const [send, bystander] = await Promise.all([0, 0].map(() => pipelining(cluster, connect)));
    const id = { shard: 0, session: 1_000_000, sequence: shard };
    const steps = [{ command: { type: "delete", keys: [locked] }, query: null }];
    const write = (command) =>
      serve(
        cluster,
        promisedReply((sink) => node.router.write(1, command, 5_000, sink)),
      );
    await write({ type: "prepare", id, waits: false, predicts: false, steps, conditions: [] });
    const waiting = send(`SET ${locked} 1`, `SET ${later} 1`);
    const startMs = cluster.clock.nowMs();
    for (let round = 1; round <= 3; round++)
      expect(await serve(cluster, bystander(`INCR ${tags[1]}own${shard}`, `GET ${later}`))).toEqual([
        round,
        null,
      ]);
    expect(cluster.clock.nowMs() - startMs).toBeLessThan(200);
    await write({ type: "end", id, commits: false });
    expect(await serve(cluster, waiting)).toEqual([OK, OK]);
  });

  test("makes an MGET of a refused run wait without locks, which would refuse further batches", async () => {
    const [locked, other] = [`${tags[1]}wanted`, `${tags[2]}free`];
    const [send, bystander] = await Promise.all([0, 0].map(() => pipelining(cluster, connect)));
    const id = { shard: 0, session: 1_000_000, sequence: 9 };
    const steps = [{ command: { type: "delete", keys: [locked] }, query: null }];
    const write = (command) =>
      serve(
        cluster,
        promisedReply((sink) => node.router.write(1, command, 5_000, sink)),
      );
    await write({ type: "prepare", id, waits: false, predicts: false, steps, conditions: [] });
    const [singly, transactions] = [spy(Run.prototype, "sendSingly"), spy(node.router, "transact")];
    const waiting = send(`MGET ${other} ${locked}`, `SET ${other} 1`);
    while (singly.mock.calls.length === 0) await serve(cluster, bystander("PING"));
    await write({ type: "end", id, commits: false });
    expect(await serve(cluster, waiting)).toEqual([[null, null], OK]);
    expect(transactions).not.toHaveBeenCalled();
  });
});

describe("with one copy of each shard", () => {
  async function spread(seed) {
    const cluster = new VirtualCluster(seed);
    for (const machine of [1, 2, 3, 4]) {
      const options = { shards: 4, replicationFactor: 1 };
      await cluster.start(machine, machine === 1 ? [] : [1], options, { store: new VolatileLogStore() });
      await cluster.until(() => cluster.ready, 30_000);
    }
    await cluster.run(30_000);
    const holderOf = (shard) => cluster.members.find(({ node }) => node.shards.group(shard) !== undefined);
    return { cluster, holderOf, tags: tagsOf(cluster.members[0].node) };
  }

  test("large replies from a shard without a local replica all arrive", async () => {
    const { cluster, holderOf, tags } = await spread(6);
    const entrance = cluster.members.find((member) => member !== holderOf(1));
    const send = await pipelining(cluster, await redisOf(entrance.node));
    const keys = [1, 2, 3].map((at) => `${tags[1]}${at}`);
    for (const key of keys) await serve(cluster, send(`SETRANGE ${key} 9999999 x`));
    for (const other of [tags[1], tags[2]]) {
      const replies = await serve(cluster, send(...keys.map((key) => `GET ${key}`), `SET ${other}done 1`));
      expect(replies.map((reply) => reply.length ?? reply)).toEqual([1e7, 1e7, 1e7, OK]);
    }
  });

  test.each([0, 3])(
    "a silent shard %i fails no connection that does not use it, and locks none of its keys",
    async (lost) => {
      const { cluster, holderOf, tags } = await spread(7);
      const healthy = tags.filter((_, shard) => holderOf(shard) !== holderOf(lost));
      const [entrance, reader] = cluster.members.filter((member) => member !== holderOf(lost));
      const connect = await redisOf(entrance.node);
      const [mixed, bystander] = await Promise.all([0, 0].map(() => pipelining(cluster, connect)));
      const writes = (name, own) => own.map((tag) => `INCR ${tag}${name}`);
      await serve(
        cluster,
        Promise.all([mixed(...writes("mixed", tags)), bystander(...writes("own", healthy))]),
      );
      const silent = holderOf(lost);
      for (const { address } of cluster.members.filter((member) => member !== silent))
        cluster.network.partition(silent.address, address);
      void mixed(...writes("mixed", tags));
      const startMs = cluster.clock.nowMs();
      for (let round = 2; round <= 5; round++)
        expect(await serve(cluster, bystander(...writes("own", healthy)))).toEqual(healthy.map(() => round));
      const read = (await redisOf(reader.node))();
      expect(errorsIn(await serve(cluster, read(...healthy.map((tag) => `GET ${tag}mixed`))))).toEqual([]);
      expect(healthy.length).toBeGreaterThan(1);
      expect(cluster.clock.nowMs() - startMs).toBeLessThan(1_000);
    },
  );
});
