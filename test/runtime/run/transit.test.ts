/** The budget for requests and replies in transit, on a real node in this process and through each interface. */
import { once } from "node:events";
import { request } from "node:http";
import { connect } from "node:net";
import { afterAll, afterEach, beforeAll, expect, onTestFinished, test } from "vitest";
import { CremaClient } from "../../../src/client-index.ts";
import { CremaNode } from "../../../src/index.ts";
import { RespClient } from "../../integration/resp-client.ts";
import { waitUntil } from "../../integration/wait-until.ts";

const MIB = 2 ** 20;
const VALUE = "x".repeat(8 * MIB);
let node: CremaNode;
let redis: RespClient;

beforeAll(async () => {
  node = await CremaNode.open({ port: 0, respPort: 0, httpPort: 0, shards: 2, maxMemoryBytes: 64 * MIB });
  await node.waitUntilReady();
  redis = await RespClient.open(node.respAddress.port);
});
afterEach(async () => {
  for (const socket of sockets.splice(0)) socket.destroy();
  await untilMetric("transit_bytes", (bytes) => bytes === 0);
  await redis.ask("FLUSHALL");
});
afterAll(async () => {
  redis.close();
  await node.terminate();
});

const sockets = [];
const urlOf = (key) => `http://127.0.0.1:${node.httpAddress.port}/kv/${key}`;

function metric(name) {
  const { counters, gauges } = node.metrics();
  return counters[name] ?? gauges[name];
}

function untilMetric(name, holds) {
  return waitUntil(name, 30_000, () => expect(metric(name)).toSatisfy(holds));
}

/** Opens a connection that sends `text`, and reads nothing unless it is resumed. */
function sendTo({ port }, text) {
  const socket = connect(port, "127.0.0.1").on("error", () => {});
  sockets.push(socket);
  socket.write(text);
  return socket;
}

const announce = (bytes) => sendTo(node.respAddress, `*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$${bytes}\r\n`);

async function openClient() {
  const client = await CremaClient.connect({ nodes: [node.clusterAddress], requestTimeoutMs: 30_000 });
  onTestFinished(() => client.close());
  return client;
}

test("a Redis value that can never fit is skipped, and its connection stays usable", async () => {
  const socket = announce(65 * MIB);
  await new Promise((resolve) => socket.write(Buffer.alloc(65 * MIB - 1), resolve));
  expect(metric("transit_bytes")).toBe(0);
  socket.end("x\r\nPING\r\n");
  expect((await socket.toArray()).join("")).toMatch(/^-OOM .*\r\n\+PONG\r\n$/);
});

test("an HTTP body that can never fit is refused before it is sent", async () => {
  const sent = request(urlOf("k"), { method: "PUT", headers: { "content-length": 65 * MIB } });
  sockets.push(sent.on("error", () => {}));
  sent.flushHeaders();
  const [response] = await once(sent, "response");
  expect(JSON.parse((await response.toArray()).join(""))).toMatchObject({ code: "CREMA_CAPACITY" });
});

test.for([
  ["a Redis write", async () => (await RespClient.open(node.respAddress.port)).ask("SET", "new", VALUE)],
  ["an HTTP write", () => fetch(urlOf("new"), { method: "PUT", body: VALUE })],
  ["a write of a CremaClient", async () => (await openClient()).put("new", VALUE)],
  ["a read of a CremaClient", async () => node.put("new", await (await openClient()).get("stored"))],
])("%s waits for its turn, while small requests go on", async ([, write]) => {
  await node.put("stored", VALUE);
  const holders = [announce(30 * MIB), announce(60 * MIB)];
  await untilMetric("transit_bytes", (bytes) => bytes >= 90 * MIB);
  const waits = metric("transit_waits_total");
  const written = write();
  await untilMetric("transit_waits_total", (now) => now > waits);
  expect(await redis.ask("SET", "small", "1")).toBe("OK");
  expect(await node.contains("new")).toBe(false);
  holders[0].destroy();
  await written;
  expect((await node.consistentGet("new")) === VALUE).toBe(true);
});

test.for([
  ["Redis", () => sendTo(node.respAddress, "GET large\r\n")],
  ["HTTP", () => sendTo(node.httpAddress, "GET /kv/large HTTP/1.1\r\nhost: localhost\r\n\r\n")],
])(
  "%s readers share a stored value, and are disconnected if they keep too many old ones",
  async ([, read]) => {
    const disconnects = metric("transit_disconnects_total");
    const readVersion = async (version, readers) => {
      await node.put("large", `${version}`.padEnd(15 * MIB, "x"));
      await Promise.all(Array.from({ length: readers }, () => once(read(), "readable")));
    };
    await readVersion(1, 5);
    expect(metric("transit_bytes")).toBe(15 * MIB);
    for (const version of [2, 3, 4]) await readVersion(version, 1);
    await untilMetric("transit_bytes", (bytes) => bytes === 45 * MIB);
    expect(metric("transit_disconnects_total") - disconnects).toBe(5);
  },
);

test.for(["proto-max-bulk-len", "client-query-buffer-limit"])(
  "%s limits the requests of Redis clients",
  async (name) => {
    const [, before] = await redis.ask("CONFIG", "GET", name);
    expect((await redis.send("CONFIG", "SET", name, "1000")).message).toMatch(/must be between 1048576 and/);
    await redis.ask("CONFIG", "SET", name, "2mb");
    expect(await redis.ask("CONFIG", "GET", name)).toEqual([name, `${2 * MIB}`]);
    expect((await redis.send("SET", "k", VALUE)).message).toMatch(/too large: at most 2097152 are allowed/);
    await redis.ask("CONFIG", "SET", name, before);
    expect(await redis.ask("SET", "k", VALUE)).toBe("OK");
  },
);
