/** Connections to different members behave as connections to one server. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { Redis } from "ioredis";
import { createSentinel } from "redis";
import { afterAll, beforeAll, expect, it, onTestFinished, vi } from "vitest";
import { CremaNode } from "../../../../src/index.ts";
import { ClientMover } from "../../../../src/servers/redis/sentinel/client-mover.ts";
import { testFolder } from "../../../integration/durability/backup-process.ts";
import { waitUntil } from "../../../integration/wait-until.ts";
import { freePorts } from "../../../support/free-ports.ts";
import { RespClient } from "../../../support/resp-client.ts";

const name = "mymaster";
const nodes: CremaNode[] = [];

async function add(options = {}) {
  const seeds = nodes.slice(0, 1).map((node) => node.clusterAddress);
  const node = await CremaNode.open({ port: 0, respPort: 0, sentinelPort: 0, shards: 1, seeds, ...options });
  nodes.push(node);
  return node;
}

beforeAll(async () => {
  while (nodes.length < 3) await add();
  await Promise.all(nodes.map((node) => node.waitUntilReady()));
}, 60_000);
afterAll(() => Promise.all(nodes.map((node) => node.terminate())));

async function connect({ respAddress }) {
  const client = await RespClient.open(respAddress.port);
  onTestFinished(() => client.close());
  return Object.assign((line: string) => client.ask(...line.split(" ")), { client });
}

function ioredis(options) {
  const client = new Redis({ protocol: 2, retryStrategy: null, ...options }).on("error", () => {});
  onTestFinished(() => client.disconnect());
  return client;
}

async function listenAt({ respAddress }, channel: string) {
  const redis = ioredis(respAddress);
  const id = await redis.client("ID");
  const heard = [];
  await redis.on("message", (_, text) => heard.push(String(text))).subscribe(channel);
  return { redis, id, heard };
}

it("an id names one connection on all members, and is exact in JavaScript", async () => {
  const [one, two, three] = await Promise.all(nodes.map(connect));
  const ids = await Promise.all([one, two, three].map((each) => each("CLIENT ID")));
  expect(new Set(ids.filter(Number.isSafeInteger)).size).toBe(3);
  expect(await one(`CLIENT LIST ID ${ids[1]}`)).toMatch(new RegExp(`^id=${ids[1]} .*${nodes[1].nodeId}\n$`));

  const popped = two("BLPOP empty 0").catch(String);
  await waitUntil("it is unblocked", 10_000, async () => (await one(`CLIENT UNBLOCK ${ids[1]} ERROR`)) === 1);
  expect(await popped).toContain("UNBLOCKED");
  expect(await one(`CLIENT UNBLOCK ${ids[1]}`)).toBe(0);

  expect(await one(`CLIENT KILL ID ${ids[1]} TYPE pubsub`)).toBe(0);
  expect(await one(`CLIENT KILL ID ${ids[1]}`)).toBe(1);
  await waitUntil("it is closed", 10_000, () => two.client.closed);
  expect(await one(`CLIENT KILL ID ${ids[1]}`)).toBe(0);
  await expect(one(`CLIENT TRACKING ON REDIRECT ${ids[1]}`)).rejects.toThrow("does not exist");
  expect(await three("PING")).toBe("PONG");
});

it("a user needs the right on the member that has the connection", async () => {
  const withRules = async (rules: string, seeds: unknown[]) => {
    const aclFile = join(await testFolder(), "users.acl");
    writeFileSync(aclFile, `user default on nopass +@all\nuser local on nopass ${rules}\n`, { mode: 0o600 });
    const node = await CremaNode.open({ port: 0, respPort: 0, shards: 1, aclFile, insecure: true, seeds });
    onTestFinished(() => node.terminate());
    return node;
  };
  const first = await withRules("+@all", []);
  const second = await withRules("+@all -client|kill -client|tracking", [first.clusterAddress]);
  const [one, two] = await Promise.all([first, second].map(connect));
  await one("AUTH local any");
  const id = await two("CLIENT ID");
  expect(await one(`CLIENT KILL ID ${id}`)).toBe(0);
  await expect(one(`CLIENT TRACKING ON REDIRECT ${id}`)).rejects.toThrow("does not exist");
  await one("AUTH default any");
  await expect.poll(() => one(`CLIENT KILL ID ${id}`)).toBe(1);
});

it("CONFIG SET holds on all members and on later ones, except for the limits of a machine", async () => {
  const [one, two] = await Promise.all(nodes.map(connect));
  await one("CONFIG SET notify-keyspace-events E$ maxclients 77");
  expect(await one("CONFIG GET maxclients")).toEqual(["maxclients", "77"]);
  expect(await two("CONFIG GET maxclients")).not.toContain("77");
  // A later test starts a successor on these ports.
  const [port, respPort] = await freePorts(2);
  for (const node of [nodes[1], nodes[2], await add({ port, respPort })]) {
    const { redis, heard } = await listenAt(node, "__keyevent@0__:set");
    await one("SET noticed 1");
    await expect.poll(() => heard).toEqual(["noticed"]);
    redis.disconnect();
  }
});

it("CONFIG SET takes effect before the next request of a pipeline or a transaction", async () => {
  const one = await connect(nodes[0]);
  const set = (length) => [`CONFIG SET slowlog-max-len ${length}`, "CONFIG GET slowlog-max-len"];
  expect(await Promise.all(set(7).map(one))).toEqual(["OK", ["slowlog-max-len", "7"]]);
  const replies = await Promise.all(["MULTI", ...set(8), "EXEC"].map(one));
  expect(replies.at(-1)).toEqual(["OK", ["slowlog-max-len", "8"]]);
});

it.each(["predis", "redis-client", ""])(
  "the library '%s', which may check the ROLE of a replica, is offered none",
  async (library) => {
    const sentinel = await RespClient.open(nodes[0].sentinelAddress.port);
    onTestFinished(() => sentinel.close());
    await sentinel.ask("CLIENT", "SETINFO", "LIB-NAME", library);
    expect(await sentinel.ask("SENTINEL", "SLAVES", name)).toEqual([]);
    expect((await sentinel.ask("SENTINEL", "MASTER", name)).join(" ")).toContain("num-slaves 0 ");
  },
);

it("clients that ask for a replica read from one", async () => {
  const sentinels = [nodes[0].sentinelAddress];
  const primary = ioredis({ name, sentinels });
  await primary.set("replicated", "1");
  expect(await primary.info()).toContain("role:master");
  expect(await (await connect(nodes[0]))("INFO")).toContain("role:master");
  expect(await ioredis({ name, sentinels, role: "slave" }).get("replicated")).toBe("1");
  const nodeRedis = await createSentinel({
    name,
    sentinelRootNodes: sentinels,
    replicaPoolSize: 1,
  }).connect();
  onTestFinished(() => nodeRedis.destroy());
  expect(await nodeRedis.get("replicated")).toBe("1");
});

it("redirected invalidations cross members, and their receiver is closed with the member that sent them", async () => {
  const [writer, reader] = await Promise.all([nodes[0], nodes[3]].map(connect));
  const [listener, bystander] = await Promise.all(
    [1, 2].map(() => listenAt(nodes[1], "__redis__:invalidate")),
  );
  await reader(`CLIENT TRACKING ON REDIRECT ${listener.id}`);
  await reader("GET cached");
  await writer("SET cached new");
  await expect.poll(() => listener.heard).toContain("cached");
  const oldId = await reader("CLIENT ID");

  const { clusterAddress, respAddress } = nodes[3];
  await nodes[3].terminate();
  await expect.poll(() => listener.redis.status, { timeout: 10_000 }).toBe("end");
  expect([bystander.redis.status, bystander.heard]).toEqual(["ready", []]);

  const successor = await add({ port: clusterAddress.port, respPort: respAddress.port });
  const clients = await Promise.all([1, 2, 3, 4].map(() => connect(successor)));
  expect(await clients[0](`CLIENT KILL SKIPME no ID ${oldId}`)).toBe(0);
});

it("a node that has just joined keeps its ioredis connections when it learns of the other sentinels", async () => {
  const learnt = vi.spyOn(ClientMover.prototype, "update");
  onTestFinished(() => learnt.mockRestore());
  const node = await add();
  const redis = ioredis(node.respAddress);
  await redis.ping();
  // Querying the Sentinel port would change the outcome, so the test observes the node's view instead.
  const isInformed = ([{ primaries, sentinels }]) =>
    sentinels.length > 0 && primaries.some(({ id, isSelf }) => isSelf && id === node.nodeId);
  await expect.poll(() => learnt.mock.calls.some(isInformed)).toBe(true);
  expect(await redis.ping()).toBe("PONG");
});
