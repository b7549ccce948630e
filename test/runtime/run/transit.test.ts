/** The budget for requests and replies in transit, on a real node in this process and through each interface. */
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { request } from "node:http";
import { connect } from "node:net";
import { afterAll, afterEach, beforeAll, expect, onTestFinished, test, vi } from "vitest";
import { CremaClient } from "../../../src/client-index.ts";
import { CremaNode } from "../../../src/index.ts";
import { PagedString } from "../../../src/storage/store/collections/paged-string.ts";
import { waitUntil } from "../../integration/wait-until.ts";
import { RespClient } from "../../support/resp-client.ts";

const MIB = 2 ** 20;
const VALUE = "x".repeat(8 * MIB);
let node: CremaNode;
let redis: RespClient;

beforeAll(async () => {
  node = await CremaNode.open({
    port: 0,
    respPort: 0,
    httpPort: 0,
    shards: 2,
    maxMemoryBytes: 64 * MIB,
    evictionPolicy: "lru",
  });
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
    expect(metric("transit_bytes") / MIB).toBeCloseTo(15);
    for (const version of [2, 3, 4]) await readVersion(version, 1);
    await untilMetric("transit_bytes", (bytes) => Math.round(bytes / MIB) === 45);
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

/** Returns the MiB of large buffers that are allocated during `work`, and are not freed without a garbage collection. */
async function unfreedMib(work) {
  const spies = ["allocUnsafeSlow", "allocUnsafe"].map((name) => vi.spyOn(Buffer, name));
  onTestFinished(() => void vi.restoreAllMocks());
  await work();
  const sizes = spies.flatMap(({ mock }) => mock.results.map(({ value }) => value.length));
  return Math.round(sizes.filter((bytes) => bytes >= MIB / 4).reduce((sum, bytes) => sum + bytes, 0) / MIB);
}

test("a large Redis write leaves no buffer but its log entry", async () => {
  const write = () => announce(VALUE.length).end(`${VALUE}\r\n`).toArray();
  // The first write also leaves a spare buffer in the pool. A pooled buffer is up to an eighth larger than its contents.
  await write();
  expect(await unfreedMib(write)).toBeLessThanOrEqual(9);
});

test("a large HTTP read leaves no buffer", async () => {
  await node.put("large", VALUE);
  const head = "GET /kv/large HTTP/1.1\r\nhost: localhost\r\nconnection: close\r\n\r\n";
  const from = vi.spyOn(Buffer, "from");
  expect(await unfreedMib(() => sendTo(node.httpAddress, head).toArray())).toBe(0);
  expect(from.mock.results.filter(({ value }) => value.length >= MIB / 4).length).toBe(0);
});

test("a slow reader of a long value makes way for a long request only when that value is deleted", async () => {
  await node.put("long", Buffer.alloc(50 * MIB));
  await once(sendTo(node.respAddress, "GET long\r\n"), "readable");
  announce(60 * MIB);
  await untilMetric("transit_bytes", (bytes) => bytes >= 110 * MIB);
  // The expiry of this key marks the end of the reader's grace period.
  await redis.ask("SET", "grace", "1", "PX", "1500");
  await waitUntil("the grace period is over", 30_000, async () => !(await node.contains("grace")));
  expect(metric("transit_bytes")).toBeGreaterThanOrEqual(110 * MIB);
  await node.delete("long");
  await untilMetric("transit_bytes", (bytes) => bytes < 61 * MIB);
});

test("a long request shares its pages with the replica that stages it, and stays intact", async () => {
  const bytes = randomBytes(17 * MIB + 5);
  const slices = vi.spyOn(PagedString.prototype, "slices");
  const set = vi.spyOn(PagedString.prototype, "set");
  onTestFinished(() => void vi.restoreAllMocks());
  await fetch(urlOf("long"), { method: "PUT", body: bytes });
  const [sent, staged] = [slices.mock.contexts[0], set.mock.contexts[0]];
  const [own, shared] = [sent, staged].map((value) => [...value.storedBytes(0, 17 * MIB)]);
  expect(own.every(({ buffer }, at) => buffer === shared[at].buffer)).toBe(true);
  staged.set(0, "changed");
  expect(bytes.equals(sent.toBytes())).toBe(true);
});
