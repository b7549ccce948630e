/** An id joins what a client was answered to a line in the log of the node. */

import { afterAll, afterEach, beforeAll, expect, test } from "vitest";
import type { RequestNotes } from "../../../src/foundation/logging/request-log.ts";
import { SystemClock } from "../../../src/network/net/system-clock.ts";
import { RequestMeter } from "../../../src/requests/traffic/request-meter.ts";
import { clusterError } from "../redis/fake-door.ts";
import { type HttpDoorFixture, openHttpDoor } from "./http-fixture.ts";

const lines: string[] = [];
const requests: RequestNotes = {
  slow: (_tookMs, describe, shardOf) => void lines.push(`slow ${describe()}, shard ${shardOf()}`),
  failed: ({ code }, _startedMs, describe) => void lines.push(`${code} ${describe()}`),
  notLetIn() {},
};
let fixture: HttpDoorFixture;

beforeAll(async () => {
  fixture = await openHttpDoor({ more: { meter: new RequestMeter(new SystemClock(), {}, requests) } });
});

afterEach(() => {
  fixture.door.failWith(null);
  lines.length = 0;
});

afterAll(() => fixture.server.close());

test("every answer has an id of its own that begins with the id of the node", async () => {
  const ids = new Set<string>();
  for (const path of ["/healthz", "/kv/none", "/nowhere", "/metrics"]) {
    const response = await fixture.fetch(path);
    ids.add(response.headers.get("x-request-id") ?? "");
    await response.arrayBuffer();
  }
  expect(ids.size).toBe(4);
  for (const id of ids) expect(id).toMatch(new RegExp(`^${fixture.admin.nodeId}-[0-9a-f]{6}-[0-9]+$`));
});

test.each(["0b6f1c52-8d1e-4c7a-9a53-0f3a5f9f2b11", "Root=1-67891233-abcdef01", "iad1::x:1/2+3@4"])(
  "the id %s of a client is kept",
  async (id) => {
    const response = await fixture.fetch("/healthz", { headers: { "x-request-id": id } });
    expect(response.headers.get("x-request-id")).toBe(id);
  },
);

test.each(["", "two words", 'quo"te', "x".repeat(129), "ü"])(
  "what cannot stand in a log as it is, is replaced: %j",
  async (id) => {
    const response = await fixture.fetch("/healthz", { headers: { "x-request-id": id } });
    expect(response.headers.get("x-request-id")).toContain(fixture.admin.nodeId);
  },
);

test("a failure of the cluster is told to client and log under one id, without the key", async () => {
  fixture.door.failWith(() => clusterError("CREMA_NO_LEADER"));
  const { status, body } = await fixture.json("/kv/secret", { headers: { "x-request-id": "call-7" } });
  expect(status).toBe(503);
  expect(body).toMatchObject({ code: "CREMA_NO_LEADER", requestId: "call-7" });
  expect(lines).toEqual(["CREMA_NO_LEADER GET /kv/* with x-request-id call-7"]);
});

test("every error has the id in its body", async () => {
  for (const [path, method] of [
    ["/nowhere", "GET"],
    ["/status", "DELETE"],
    ["/kv/none", "GET"],
    ["/admin/leave", "POST"],
  ] as const) {
    const response = await fixture.fetch(path, { method });
    expect(response.status).toBeGreaterThanOrEqual(400);
    expect(await response.json()).toMatchObject({ requestId: response.headers.get("x-request-id") });
  }
  expect(lines).toEqual([]);
});

test("slow requests for values are logged with their shard, others take the time they need", async () => {
  const slow = await openHttpDoor({
    more: { meter: new RequestMeter(new SystemClock(), { slowRequestMs: Number.MIN_VALUE }, requests) },
  });
  try {
    await slow.fetch("/kv/secret", { method: "DELETE", headers: { "x-request-id": "call-8" } });
    await slow.fetch("/status");
  } finally {
    await slow.server.close();
  }
  const shard = slow.door.shardOf("secret");
  expect(lines).toEqual([`slow DELETE /kv/* with x-request-id call-8, shard ${shard}`]);
});
