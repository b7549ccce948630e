/** A data directory whose log has an entry that ended release 0.2.0, or stopped its shard, opens with this release. */
// @tier long
import { expect, it } from "vitest";
import { testFolder } from "../integration/durability/backup-process.ts";
import { TestCluster } from "../integration/harness.ts";
import { waitUntil } from "../integration/wait-until.ts";
import { RespClient } from "../support/resp-client.ts";
import { oldRelease } from "./old-release.ts";

const SMALL_HEAP = ["env", "NODE_OPTIONS=--max-old-space-size=256"];
const script = (source: string) => ["EVAL", source, "0"];

it.for([
  ["a result with a cycle", script("local t = {} t[1] = {t} t[2] = {t} return t")],
  [
    "a loop that makes bitmaps",
    script("for i = 1, 6000 do redis.call('SETBIT', 'seen:' .. i, 800000, 1) end"),
  ],
  ["a recursion through tostring", script("return tostring(setmetatable({}, {__tostring = tostring}))")],
  [
    "deeply nested JSON",
    script("cjson.encode_max_depth(10000) local t = {} t.self = t return cjson.encode(t)"),
  ],
  [
    "a union of 150,000 keys",
    ["ZUNIONSTORE", "all", "150000", ...Array.from({ length: 150_000 }, (_, at) => `k${at}`)],
  ],
] as const)("%s", async ([, request], context) => {
  const cluster = new TestCluster();
  const flags = { shards: "1", "data-dir": await testFolder() };
  const old = cluster.launch(flags, [], SMALL_HEAP, oldRelease(context, "0.2.0"));
  await old.untilReady();
  const client = await RespClient.open(old.respPort);
  await client.ask("SET", "kept", "yes");
  const unanswered = client.sendAll(request).catch(String);
  await waitUntil(
    "0.2.0 fails",
    120_000,
    async () => old.exit !== null || old.lines.some((line) => line.includes("stopped on this node")),
  );
  await old.kill();
  await unanswered;

  const node = cluster.launch(flags, [], SMALL_HEAP);
  await node.untilReady();
  const again = await RespClient.open(node.respPort);
  expect(await again.ask("GET", "kept")).toBe("yes");
  await again.ask("FLUSHALL");
  expect(await again.ask("SET", "new", "yes")).toBe("OK");
});
