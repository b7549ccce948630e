import { Queue, Worker } from "bullmq";
import { Redis } from "ioredis";
import { createSentinel } from "redis";
import { expect, it, onTestFinished } from "vitest";
import { resolveNodeOptions } from "../../../../src/foundation/config/options.ts";
import { CremaNode } from "../../../../src/index.ts";
import { waitUntil } from "../../../integration/wait-until.ts";
import { ConnectionLost, RespClient } from "../../../support/resp-client.ts";

const name = "mymaster";
const ignore = () => {};

async function open(options = {}) {
  const node = await CremaNode.open({ port: 0, respPort: 0, sentinelPort: 0, shards: 2, ...options });
  onTestFinished(() => node.terminate());
  return node;
}

async function connect({ port }) {
  const client = await RespClient.open(port);
  onTestFinished(() => client.close());
  return client;
}

function ioredis(options) {
  const client = new Redis({ maxRetriesPerRequest: null, ...options }).on("error", ignore);
  onTestFinished(() => client.disconnect());
  return client;
}

it.each([
  [{ sentinelPort: 0 }, /needs respPort/],
  [{ sentinelName: "jobs" }, /needs sentinelPort/],
  [{ respPort: 0, sentinelPort: 0, sentinelName: "my jobs" }, /without spaces/],
])("refuses the options %o", (options, message) => {
  expect(() => resolveNodeOptions(options)).toThrow(message);
});

it("answers any authenticated user for its name, and serves no data", async () => {
  const node = await open({ password: "secret", insecure: true, sentinelName: "jobs" });
  const [admin, client] = await Promise.all([node.respAddress, node.sentinelAddress].map(connect));
  await admin.ask("AUTH", "secret");
  await admin.ask("ACL", "SETUSER", "app", "on", ">word", "+get");
  await expect(client.ask("SENTINEL", "masters")).rejects.toThrow("NOAUTH");
  await expect(client.ask("SUBSCRIBE", "+switch-master")).rejects.toThrow("NOAUTH");
  expect(await client.ask("HELLO", "2", "AUTH", "app", "word")).toContain("sentinel");
  const address = await waitUntil("a primary", 5_000, () =>
    client.ask("SENTINEL", "get-master-addr-by-name", "jobs"),
  );
  expect(address).toEqual(["127.0.0.1", String(node.respAddress.port)]);
  expect(await client.ask("SENTINEL", "get-master-addr-by-name", name)).toBeNull();
  await expect(client.ask("SENTINEL", "sentinels", name)).rejects.toThrow("No such master");
  expect(await client.ask("ROLE")).toEqual(["sentinel", ["jobs"]]);
  expect(await client.ask("INFO")).toContain(`name=jobs,status=ok,address=${address.join(":")}`);
  await expect(client.ask("GET", "key")).rejects.toThrow("unknown command");
  await client.ask("SUBSCRIBE", "+switch-master");
  expect(await admin.ask("PUBLISH", "+switch-master", "jobs a 1 b 2")).toBe(0);
  await admin.ask("ACL", "DELUSER", "app");
  await waitUntil("the deleted user is disconnected", 5_000, () => client.closed);
});

it("keeps clients that began with one address working while every node is replaced", async () => {
  const first = await open();
  const sentinels = [first.sentinelAddress];
  // It connects while there is no other sentinel to learn of.
  const counter = ioredis({ name, sentinels });
  await counter.ping();
  const nodes = [first];
  const add = async () => nodes.push(await open({ seeds: [nodes.at(-1).clusterAddress] }));
  await Promise.all([add(), add()]);

  const ports = new Set();
  await waitUntil("ioredis is sent to every node", 20_000, async () => {
    ports.add(
      /tcp_port:(\d+)/.exec(await ioredis({ name, sentinels, retryStrategy: null }).info("server"))[1],
    );
    return ports.size === 3;
  });
  const nodeRedis = await createSentinel({ name, sentinelRootNodes: sentinels })
    .on("error", ignore)
    .connect();
  onTestFinished(() => nodeRedis.destroy());
  const done = new Set();
  const connection = ioredis({ name, sentinels });
  const queue = new Queue("jobs", { connection }).on("error", ignore);
  const worker = new Worker("jobs", async ({ data }) => void done.add(data), { connection }).on(
    "error",
    ignore,
  );
  onTestFinished(() => worker.close(true));
  await worker.waitUntilReady();
  const events = [];
  await ioredis(first.sentinelAddress)
    .on("message", (_, text) => events.push(text))
    .subscribe("+switch-master");
  const plain = await connect(first.respAddress);
  const blocked = plain.send("BLPOP", "empty", "0").catch((error) => error);

  let count = 0;
  let isRunning = true;
  const load = (async () => {
    while (isRunning) {
      count++;
      await Promise.all([counter.incr("count"), queue.add("job", count), nodeRedis.set("last", count)]);
    }
  })();
  const oldPort = first.respAddress.port;
  for (const leaving of nodes.slice(0, 2)) {
    await add();
    await leaving.leave();
  }
  isRunning = false;
  await load;
  expect(await blocked).toBeInstanceOf(ConnectionLost);
  expect(events).toContainEqual(
    expect.stringMatching(`^${name} 127.0.0.1 ${oldPort} 127.0.0.1 (?!${oldPort})`),
  );
  // ioredis repeats what has no reply, so a connection that closed within a request would count twice.
  expect(await counter.get("count")).toBe(String(count));
  await waitUntil("all jobs are done", 30_000, async () => (await queue.getCompletedCount()) === count);

  await nodes[2].terminate();
  await queue.add("job", 0);
  expect(await nodeRedis.get("last")).toBe(String(count));
  expect(await counter.get("count")).toBe(String(count));
  await waitUntil("the last job is done", 30_000, () => done.size === count + 1);
}, 120_000);
