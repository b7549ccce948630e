/** What a node's log says about requests of its clients, and what clients can do to find it. */
import { expect, onTestFinished, test } from "vitest";
import { CremaNode, formatAddress } from "../../src/index.ts";
import { RespTestClient } from "../support/resp-client.ts";

async function openNode(options: Parameters<typeof CremaNode.open>[0]) {
  const log: string[] = [];
  const node = await CremaNode.open(
    { port: 0, respPort: 0, httpPort: 0, shards: 1, ...options },
    { onLog: (level, message) => log.push(`${level} ${message}`) },
  );
  onTestFinished(() => node.close());
  await node.waitUntilReady();
  const redis = await RespTestClient.open(node.respAddress?.port ?? 0);
  onTestFinished(() => redis.destroy());
  return { log, node, redis };
}

test("a client finds its failed request in the log: over HTTP by the id, over Redis by its connection", async () => {
  const { log, node, redis } = await openNode({
    maxMemoryBytes: 1024 * 1024,
    evictionPolicy: "none",
    requestTimeoutMs: 200,
  });
  const value = "v".repeat(2 * 1024 * 1024);
  const url = `http://${formatAddress(node.httpAddress ?? { host: "", port: 0 })}/kv/secret`;
  const response = await fetch(url, { method: "PUT", body: value });
  const { code, requestId } = (await response.json()) as { code: string; requestId: string };
  expect([code, requestId]).toEqual(["CREMA_CAPACITY", expect.stringContaining(node.nodeId)]);
  await redis.ask("SET", "secret", value);
  const client = await redis.ask("CLIENT", "ID");
  const failures = log.filter((line) => line.startsWith("warn failed request: "));
  expect(failures).toEqual([
    expect.stringMatching(`PUT /kv/\\* with x-request-id ${requestId} after \\d+ ms: CREMA_CAPACITY: `),
    expect.stringMatching(`set from client ${client} at 127.0.0.1:\\d+ after \\d+ ms: CREMA_CAPACITY: `),
  ]);
  expect(log.join()).not.toContain("secret");
});

test("what is slow is an option of the node", async () => {
  const { log, node, redis } = await openNode({ slowRequestMs: 1, slowRequestsKept: 5 });
  expect(await redis.ask("CONFIG", "GET", "slowlog-*")).toEqual([
    "slowlog-log-slower-than",
    "1000",
    "slowlog-max-len",
    "5",
  ]);
  await redis.ask("CONFIG", "SET", "slowlog-log-slower-than", "0");
  await redis.ask("SET", "secret", "v");
  await node.close();
  expect(log.find((line) => line.includes("slow request"))).toMatch(
    /^warn slow request: \w+ from client \d+ at 127.0.0.1:\d+( on shard 0)? took \d+ ms/,
  );
  expect(log.join()).not.toContain("secret");
});
