/** Traces of requests, as an exporter of OpenTelemetry gets them, on a cluster in virtual time. */
import { SpanKind, SpanStatusCode } from "@opentelemetry/api";
import {
  BasicTracerProvider,
  InMemorySpanExporter,
  type ReadableSpan,
  SimpleSpanProcessor,
} from "@opentelemetry/sdk-trace-base";
import { beforeAll, beforeEach, expect, test } from "vitest";
import { groupOfShard } from "../../../src/foundation/base/ids.ts";
import { traceCalls } from "../../../src/opentelemetry.ts";
import { SharedCache } from "../../library/api/shared-cache.ts";
import { connected } from "../../support/virtual-client.ts";
import { VirtualCluster, type VirtualMember } from "../../support/virtual-cluster.ts";

const cluster = new VirtualCluster(41);
const exporter = new InMemorySpanExporter();
const tracerProvider = new BasicTracerProvider({ spanProcessors: [new SimpleSpanProcessor(exporter)] });
const caches: SharedCache[] = [];

beforeAll(async () => {
  cluster.start(1, [], { shards: 4 });
  for (const machine of [2, 3]) cluster.start(machine, [1]);
  expect(await cluster.until(() => cluster.ready && cluster.settledWith(3), 60_000)).toBe(true);
  for (const { node } of cluster.members) caches.push(new SharedCache(node));
  for (const cache of caches) await cluster.settle(cache.put("warm", "up"));
});
beforeEach(() => exporter.reset());

/** A key that the first node has to ask another one for, and who that is. */
function remoteKey(): { readonly key: string; readonly leader: string } {
  const [first] = cluster.members as [VirtualMember];
  for (let number = 0; ; number++) {
    const key = `key:${number}`;
    const leader = cluster.leaderOf(groupOfShard(first.node.router.shardOf(key)));
    if (leader !== null && leader !== first.node.nodeId) return { key, leader };
  }
}

const named = (name: string): ReadableSpan | undefined =>
  exporter.getFinishedSpans().find((span) => span.name === name);

test("a forwarded write is one trace on both nodes", async () => {
  const { key, leader } = remoteKey();
  const stops = caches.map((cache) => traceCalls(cache, { tracerProvider }));
  // The first one may open a session.
  await cluster.settle((caches[0] as SharedCache).put(key, "1"));
  // The leader's span ends after the caller's, because the follower commits first.
  await cluster.run(50);
  exporter.reset();
  await cluster.settle((caches[0] as SharedCache).put(key, "2"));
  await cluster.run(50);
  const [asked, served] = [named("crema set"), named("crema serve write")];
  expect(exporter.getFinishedSpans()).toHaveLength(2);
  expect(asked).toMatchObject({
    kind: SpanKind.CLIENT,
    attributes: { "crema.hops": 1, "crema.retries": 0, "crema.leader": leader },
  });
  expect(served).toMatchObject({ kind: SpanKind.SERVER, parentSpanContext: { isRemote: true } });
  expect(served?.parentSpanContext?.spanId).toBe(asked?.spanContext().spanId);
  expect(served?.spanContext().traceId).toBe(asked?.spanContext().traceId);
  for (const stop of stops) stop();
  await cluster.settle((caches[0] as SharedCache).put(key, "3"));
  expect(exporter.getFinishedSpans()).toHaveLength(2);
});

test("a local read has no hops, and a failure is told", async () => {
  const [node] = caches as [SharedCache];
  const stop = traceCalls(node, { tracerProvider });
  expect(await cluster.settle(node.get("warm"))).toBe("up");
  expect(named("crema get")?.status.code).toBe(SpanStatusCode.UNSET);
  const client = await connected(cluster, 9);
  const traced = new SharedCache(client);
  traceCalls(traced, { tracerProvider });
  for (const { address } of cluster.members) cluster.network.partition(cluster.address(9), address);
  await expect(cluster.settle(traced.put("warm", "x", { timeoutMs: 500 }))).rejects.toThrow();
  expect(named("crema set")).toMatchObject({
    status: { code: SpanStatusCode.ERROR },
    attributes: { "error.type": "CREMA_NO_LEADER" },
  });
  cluster.network.heal();
  stop();
});
