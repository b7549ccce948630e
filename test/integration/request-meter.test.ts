/** Every entrance against every instrument, on one cluster with real sockets. Most keys are led by another node than the one that is asked. */
// @tier main-timing
import {
  BasicTracerProvider,
  InMemorySpanExporter,
  SimpleSpanProcessor,
} from "@opentelemetry/sdk-trace-base";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { CremaClient } from "../../src/client-index.ts";
import { CremaNode, formatAddress } from "../../src/index.ts";
import { traceCalls } from "../../src/opentelemetry.ts";
import { RespTestClient } from "../support/resp-client.ts";

const KEYS = 12;
/** More than the memory limit, so that every write of it fails. */
const TOO_LARGE = "v".repeat(3 * 1024 * 1024);

/** The last one has no data and no HTTP port. */
const nodes: CremaNode[] = [];
const connections: RespTestClient[] = [];
const log: string[] = [];
let client: CremaClient;
let readOnly: RespTestClient;

beforeAll(async () => {
  const common = {
    port: 0,
    respPort: 0,
    shards: 6,
    maxMemoryBytes: 2 * 1024 * 1024,
    evictionPolicy: "none",
  } as const;
  for (const own of [{ httpPort: 0 }, { httpPort: 0 }, { httpPort: 0 }, { weight: 0 }]) {
    const seeds = nodes.slice(0, 1).map(({ clusterAddress }) => clusterAddress);
    const node = await CremaNode.open(
      { ...common, ...own, seeds },
      { onLog: (_level, line) => log.push(line) },
    );
    nodes.push(node);
    connections.push(await RespTestClient.open(node.respAddress?.port ?? 0));
  }
  for (const node of nodes) await node.waitUntilReady();
  client = await CremaClient.connect({ nodes: [nodes[0].clusterAddress] });
  readOnly = await RespTestClient.open(nodes[0].respAddress.port);
  await readOnly.ask("READONLY");
});

afterAll(async () => {
  for (const connection of [...connections, readOnly]) connection.destroy();
  await client.close();
  await Promise.all(nodes.map((node) => node.close()));
});

const http = (path: string, init?: RequestInit, node = nodes[1]) =>
  fetch(`http://${formatAddress(node.httpAddress)}${path}`, init);
const httpText = async (path: string, init?: RequestInit) => (await http(path, init)).text();

interface Way {
  readonly name: string;
  readonly via: string;
  read(key: string): Promise<unknown>;
  write(key: string, value: string): Promise<unknown>;
  /** It has no memory limit of the shards, and no spans. */
  readonly isEventual?: true;
  /** It has no `/metrics` page. */
  readonly isUnscraped?: true;
}

const overRedis = (connection: () => RespTestClient) => ({
  via: "redis",
  read: (key: string) => connection().ask("GET", key),
  write: (key: string, value: string) => connection().ask("SET", key, value),
});
const typed = (via: string, cache: () => CremaNode | CremaClient) => ({
  via,
  read: (key: string) => cache().consistentGet(key),
  write: (key: string, value: string) => cache().put(key, value),
});
const eventual = (via: string, cache: () => CremaNode | CremaClient) => ({
  via,
  isEventual: true as const,
  read: (key: string) => cache().eventual("flags").get(key),
  write: (key: string, value: string) => cache().eventual("flags").put(key, value),
});
const overHttp = (path: string) => ({
  via: "http",
  read: (key: string) => httpText(path + key),
  write: (key: string, body: string) => httpText(path + key, { method: "PUT", body }),
});

const WAYS: readonly Way[] = [
  { name: "redis-byte-path", ...overRedis(() => connections[0]) },
  { name: "redis-local-read", ...overRedis(() => readOnly) },
  {
    name: "redis-general-path",
    via: "redis",
    read: (key) => connections[1].ask("MGET", key),
    write: (key, value) => connections[1].ask("MSET", key, value),
  },
  { name: "http", ...overHttp("/kv/") },
  { name: "http-eventual", ...overHttp("/eventual/flags/"), isEventual: true },
  { name: "embedded", ...typed("embedded", () => nodes[2]) },
  { name: "embedded-local-read", ...typed("embedded", () => nodes[0]), read: (key) => nodes[0].get(key) },
  { name: "embedded-eventual", ...eventual("embedded", () => nodes[2]) },
  { name: "client", ...typed("client", () => client) },
  { name: "client-eventual", ...eventual("client", () => client) },
  { name: "no-data-embedded", ...typed("embedded", () => nodes[3]), isUnscraped: true },
  { name: "no-data-eventual", ...eventual("embedded", () => nodes[3]), isUnscraped: true },
  { name: "no-data-redis", ...overRedis(() => connections[3]), isUnscraped: true },
];

function totals(): { reads: number; writes: number; failures: number } {
  const sum = (name: string) => nodes.reduce((total, node) => total + node.metrics().counters[name], 0);
  return { reads: sum("reads_total"), writes: sum("writes_total"), failures: sum("request_failures_total") };
}

/** Runs `requests`, and expects the counters of the whole cluster to grow by exactly `growth`. */
async function expectGrowth(
  growth: Partial<ReturnType<typeof totals>>,
  requests: () => Promise<unknown>,
): Promise<void> {
  const { reads, writes, failures } = totals();
  await requests();
  await expect.poll(totals, { timeout: 10_000, interval: 20 }).toEqual({
    reads: reads + (growth.reads ?? 0),
    writes: writes + (growth.writes ?? 0),
    failures: failures + (growth.failures ?? 0),
  });
}

async function scraped(series: string): Promise<number> {
  const pages = await Promise.all(
    nodes.slice(0, 3).map(async (node) => (await http("/metrics", {}, node)).text()),
  );
  const lines = pages.flatMap((page) => page.split("\n")).filter((line) => line.startsWith(`${series} `));
  expect(lines).toHaveLength(3);
  return lines.reduce((sum, line) => sum + Number(line.split(" ")[1]), 0);
}

async function askAll(...args: string[]): Promise<unknown[]> {
  return Promise.all(connections.map((connection) => connection.ask(...args)));
}

describe.each(WAYS)("$name", (way) => {
  const keys = Array.from({ length: KEYS }, (_, at) => `${way.name}:${at}`);

  test("each read and write is counted and timed once", async () => {
    const timed = () =>
      Promise.all(
        ["read", "write"].map((kind) =>
          scraped(`crema_request_duration_seconds_count{via="${way.via}",kind="${kind}"}`),
        ),
      );
    const before = await timed();
    await expectGrowth({ reads: KEYS, writes: KEYS }, async () => {
      for (const key of keys) await way.write(key, "x");
      for (const key of keys) await way.read(key);
    });
    expect(await timed()).toEqual(before.map((count) => count + (way.isUnscraped ? 0 : KEYS)));
  });

  test("a slow request is in the slow log of one node", async () => {
    await askAll("CONFIG", "SET", "slowlog-log-slower-than", "0");
    onTestFinished(async () => void (await askAll("CONFIG", "SET", "slowlog-log-slower-than", "100000")));
    await expectGrowth({ reads: 1 }, () => way.read(`${way.name}:slow`));
    const entries = (await askAll("SLOWLOG", "GET", "-1")).flat() as [number, number, number, string[]][];
    expect(entries.filter(([, , , args]) => args[1]?.endsWith(`${way.name}:slow`))).toHaveLength(1);
    await askAll("SLOWLOG", "RESET");
  });

  if (way.isEventual) return;

  test("a refused write is one failure", async () => {
    await expectGrowth({ writes: 1, failures: 1 }, () => Promise.allSettled([way.write(keys[0], TOO_LARGE)]));
  });

  test("a request is one trace", async () => {
    const exporter = new InMemorySpanExporter();
    const tracerProvider = new BasicTracerProvider({ spanProcessors: [new SimpleSpanProcessor(exporter)] });
    for (const node of nodes) onTestFinished(traceCalls(node, { tracerProvider }));
    const rootsOfRead = async () => {
      exporter.reset();
      await expectGrowth({ reads: 1 }, () => way.read(keys[0]));
      return exporter
        .getFinishedSpans()
        .filter(({ name, parentSpanContext }) => !parentSpanContext && /^crema (get|serve)/.test(name));
    };
    // The client has no tracer, so an attempt at a former leader is a trace of its own.
    await expect.poll(rootsOfRead).toHaveLength(1);
  });
});

test("the table above has used forwarding and local reads, and has logged the failures of programs", async () => {
  expect(await scraped("crema_requests_forwarded_total")).toBeGreaterThan(0);
  expect(await scraped("crema_local_reads_total")).toBeGreaterThan(0);
  expect(await scraped("crema_reads_total")).toBe(totals().reads - nodes[3].metrics().counters.reads_total);
  expect(log).toContainEqual(
    expect.stringMatching(/^failed request: set from this process after \d+ ms: CREMA_CAPACITY/),
  );
});

test("a request on several shards counts once, and an invalid one not at all", async () => {
  const keys = Array.from({ length: KEYS }, (_, at) => `many:${at}`);
  await expectGrowth({ reads: 1, writes: 4 }, async () => {
    await connections[0].ask("MGET", ...keys);
    await connections[0].ask("MSET", ...keys.flatMap((key) => [key, "x"]));
    for (const args of [["MULTI"], ...keys.map((key) => ["DEL", key]), ["EXEC"], ["GET"], ["PING"]])
      await connections[0].ask(...args);
    for (const cache of [nodes[1], client])
      await cache.transaction(keys.map((key) => ({ type: "put", key, value: "x" })));
  });
});

test("a client reports its last requests when it closes", async () => {
  const { writes } = totals();
  const brief = await CremaClient.connect({ nodes: [nodes[0].clusterAddress] });
  await brief.put("brief", "x");
  await brief.close();
  expect(totals().writes).toBe(writes + 1);
});

test("a named client appears with its locks and failures, and its loads leave no bookkeeping among the hot keys", async () => {
  const options = { nodes: [nodes[0].clusterAddress], name: "billing é", requestTimeoutMs: "20000" };
  await expect(CremaClient.connect({ ...options, name: "a\nb" })).rejects.toThrow("option name");
  const named = await CremaClient.connect(options);
  onTestFinished(() => named.close());
  const report = async (path) => (await http(path)).json();
  await using _lock = await named.lock("invoice");
  const [{ holders }] = (await report("/locks?prefix=invoice")).locks;
  expect(holders).toMatchObject([{ owner: { kind: "client", name: "billing é" } }]);
  await expect(named.put("large", TOO_LARGE)).rejects.toThrow();
  for (let at = 0; at < 100; at++) await named.getOrSet(`loaded:${at}`, () => at);
  const prefixes = async () => (await report("/hotkeys?limit=1000")).prefixes.map(({ name }) => name);
  await expect.poll(prefixes, { timeout: 10_000 }).toContain("loaded:");
  expect((await prefixes()).filter((name) => /^crema:/.test(name))).toEqual([]);
  await expect
    .poll(() => report("/clients"))
    .toMatchObject({ clients: expect.arrayContaining([expect.objectContaining({ name: "billing é" })]) });
  await expect.poll(() => log.join("\n"), { timeout: 15_000 }).toContain("from client billing é (");
});

test("the dashboard shows all of these requests", async () => {
  const history = async () => JSON.parse(await httpText("/history?of=all"));
  const shown = async () => {
    const { series, stepMs } = await history();
    const total = (rates: (number | null)[]) =>
      Math.round(rates.reduce((sum, rate) => sum + ((rate ?? 0) * stepMs) / 1_000, 0));
    return { reads: total(series.reads), writes: total(series.writes), failures: total(series.failures) };
  };
  await expect.poll(shown, { interval: 250 }).toEqual(totals());
  const { series, silent } = await history();
  expect(series.latencyP99Ms.some((ms) => ms > 0)).toBe(true);
  expect(silent).toEqual([]);
});

test("a failure that no member has seen is counted", async () => {
  // After a graceful stop the remaining member would serve, and writes would fail only until the client has found it.
  await Promise.all(nodes.slice(1, 3).map((node) => node.terminate()));
  const failures = () =>
    [nodes[0], nodes[3]].reduce((sum, node) => sum + node.metrics().counters.request_failures_total, 0);
  // The first report may go to a member whose connection has not closed yet.
  const before = failures();
  await expect
    .poll(async () => {
      await Promise.allSettled(
        Array.from({ length: KEYS }, (_, at) => client.put(`lost:${at}`, "x", { timeoutMs: 100 })),
      );
      return failures();
    })
    .toBeGreaterThan(before);
});
