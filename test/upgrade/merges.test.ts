/** Clients of release 0.4.0, which know nothing of merges, on real processes. */
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { expect, it, onTestFinished } from "vitest";
import { crema, redisAt, testFolder } from "../integration/durability/backup-process.ts";
import { TestCluster } from "../integration/harness.ts";
import { oldRelease } from "./old-release.ts";

const KEYS = Array.from({ length: 24 }, (_, at) => `key:${at}`);
const each = (work) => Promise.all(KEYS.map(work));

it("a merge waits for a client of 0.4.0, which afterwards resynchronises and follows a split", async (context) => {
  const { CremaClient } = await import(
    pathToFileURL(join(oldRelease(context, "0.4.0"), "dist/src/client-index.js")).href
  );
  const cluster = new TestCluster();
  const flags = { shards: "4", "data-dir": await testFolder() };
  let [node] = await cluster.start(1, flags);
  const connect = async () => {
    const client = await CremaClient.connect({ nodes: [node.ready.cluster] });
    onTestFinished(() => client.close());
    return client;
  };
  const first = await connect();
  await each((key) => first.increment(key));
  const from = await first.position();
  expect(await crema(node, "reshard", "--shards", "2", "--no-wait")).toMatchObject({ code: 0 });
  expect((await crema(node, "status")).output).toContain(
    "a merge from 4 shards to 2 waits because a client of release 0.4.0 at 127.0.0.1 is connected",
  );
  await first.close();
  expect(await crema(node, "reshard", "--shards", "2")).toMatchObject({
    code: 0,
    output: "The cluster has 2 shards.\n",
  });

  const second = await connect();
  const copied = new Map();
  for await (const { changes, consistent } of second.changes({ from })) {
    for (const { op, key, value } of changes) if (op === "set") copied.set(key, value);
    if (consistent && copied.size > 0) break;
  }
  expect([...copied].sort()).toEqual(KEYS.map((key) => [key, "1"]).sort());
  expect((await each((key) => second.increment(key))).map(Number)).toEqual(KEYS.map(() => 2));
  expect(await crema(node, "reshard", "--shards", "4")).toMatchObject({ code: 0 });
  expect((await each((key) => second.increment(key))).map(Number)).toEqual(KEYS.map(() => 3));
  expect(await second.entryCount()).toBe(KEYS.length);

  await node.kill();
  node = cluster.launch(flags);
  await node.untilReady();
  expect(await redisAt(node).mget(KEYS)).toEqual(KEYS.map(() => "3"));
});
