import { once } from "node:events";
import { request } from "node:http";
import { json } from "node:stream/consumers";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { STRING_BYTES_MAX } from "../../../../src/foundation/base/limits.ts";
import { clusterError } from "../../redis/fake-door.ts";
import { type HttpDoorFixture, openHttpDoor } from "../http-fixture.ts";

let fixture: HttpDoorFixture;

beforeEach(async () => {
  fixture = await openHttpDoor();
});

afterEach(() => fixture.server.close());

function put(key: string, body: string | Uint8Array<ArrayBuffer>): Promise<Response> {
  return fixture.fetch(`/kv/${key}`, { method: "PUT", body });
}

test("what is put is got, byte for byte, whatever the content type", async () => {
  const bytes = Uint8Array.from({ length: 256 }, (_, n) => n);
  for (const type of ["application/octet-stream", "application/json", "text/plain", "image/png"]) {
    const stored = await fixture.fetch("/kv/k", {
      method: "PUT",
      body: bytes,
      headers: { "content-type": type },
    });
    expect(stored.ok).toBe(true);
    const got = await fixture.fetch("/kv/k");
    expect(got.headers.get("content-type")).toBe("application/octet-stream");
    expect(new Uint8Array(await got.arrayBuffer())).toEqual(bytes);
  }
});

test("an empty value is a value", async () => {
  expect((await fixture.fetch("/kv/k", { method: "PUT" })).status).toBe(201);
  const got = await fixture.fetch("/kv/k");
  expect(got.status).toBe(200);
  expect(await got.text()).toBe("");
});

test("an absent key is 404 to GET and DELETE", async () => {
  for (const method of ["GET", "DELETE"]) {
    expect(await fixture.json("/kv/missing", { method })).toMatchObject({
      status: 404,
      body: { code: "KEY_NOT_FOUND" },
    });
  }
});

test("DELETE removes the key", async () => {
  await put("k", "v");
  expect((await fixture.fetch("/kv/k", { method: "DELETE" })).status).toBe(204);
  expect((await fixture.fetch("/kv/k")).status).toBe(404);
});

test("a version rises with every write and comes with every read", async () => {
  const first = Number((await put("k", "1")).headers.get("crema-version"));
  const second = Number((await put("k", "2")).headers.get("crema-version"));
  expect(second).toBeGreaterThan(first);
  expect(Number((await fixture.fetch("/kv/k")).headers.get("crema-version"))).toBe(second);
});

test("ttlMs ends the key in time, and a read tells what remains", async () => {
  expect((await put("k?ttlMs=60000", "v")).status).toBe(201);
  const remaining = Number((await fixture.fetch("/kv/k")).headers.get("crema-ttl-ms"));
  expect(remaining).toBeGreaterThan(50_000);
  expect(remaining).toBeLessThanOrEqual(60_000);
  fixture.door.skewMs = 60_001;
  expect((await fixture.fetch("/kv/k")).status).toBe(404);
});

test("a key without time to live has no such header", async () => {
  await put("k", "v");
  expect((await fixture.fetch("/kv/k")).headers.has("crema-ttl-ms")).toBe(false);
});

test("keys are percent-encoded UTF-8, slashes included", async () => {
  await put("a/b%2Fc/%C3%A9%20%3F", "v");
  expect(fixture.door.asked.at(-1)?.what).toMatchObject({ type: "set", key: "a/b/c/\xc3\xa9 ?" });
  expect((await fixture.fetch("/kv/a/b%2Fc/%C3%A9%20%3F")).status).toBe(200);
});

test("reads are linearizable unless local is asked for", async () => {
  await put("k", "v");
  await fixture.fetch("/kv/k");
  expect(fixture.door.asked.at(-1)?.consistency).toBe("linearizable");
  await fixture.fetch("/kv/k?consistency=local");
  expect(fixture.door.asked.at(-1)?.consistency).toBe("local");
});

test.each([
  ["GET", "/kv/k?consistency=maybe"],
  ["GET", "/kv/k?consistency=local&consistency=local"],
  ["PUT", "/kv/k?ttlMs=0"],
  ["PUT", "/kv/k?ttlMs=-1"],
  ["PUT", "/kv/k?ttlMs=1.5"],
  ["PUT", "/kv/k?ttlMs=soon"],
  ["PUT", "/kv/k?ttlMs="],
  ["GET", "/kv/"],
  ["GET", "/kv/%FF"],
  ["GET", "/kv/%zz"],
])("%s %s is refused with 400", async (method, path) => {
  const { status, body } = await fixture.json(path, { method });
  expect(status).toBe(400);
  expect(body).toMatchObject({ code: "BAD_REQUEST", retryable: false });
});

test("a hash is not told as a string, and can be replaced and removed", async () => {
  const { door } = fixture;
  const args = ["HSET", "k", "a", "1"];
  door.write(door.shardOf("k"), { type: "call", args }, 1_000, { reply: () => {}, fail: () => {} });
  const { status, body } = await fixture.json("/kv/k", { method: "GET" });
  expect([status, body]).toEqual([409, expect.objectContaining({ code: "CREMA_WRONG_TYPE" })]);
  expect((await put("k", "v")).status).toBe(204);
  expect((await fixture.fetch("/kv/k", { method: "DELETE" })).status).toBe(204);
});

test("the longest key fits, one byte more does not", async () => {
  expect((await put("k".repeat(65_535), "v")).status).toBe(201);
  expect((await put("%C3%A9".repeat(32_767), "v")).status).toBe(201);
  expect((await put("k".repeat(65_536), "v")).status).toBe(400);
});

test("a body beyond the longest string is refused with its size", async () => {
  const headers = { "content-length": STRING_BYTES_MAX + 1 };
  const sent = request({
    host: "127.0.0.1",
    port: fixture.server.address.port,
    method: "PUT",
    path: "/kv/k",
    headers,
  });
  sent.flushHeaders();
  const [response] = await once(sent, "response");
  expect([response.statusCode, await json(response)]).toMatchObject([
    413,
    { code: "TOO_LARGE", message: "the request body exceeds 536870912 bytes: it has 536870913" },
  ]);
  sent.destroy();
});

test.each([
  ["bytes=2-4", 206, "bytes 2-4/10", "234"],
  ["bytes=7-", 206, "bytes 7-9/10", "789"],
  ["bytes=-2", 206, "bytes 8-9/10", "89"],
  ["bytes=-20", 206, "bytes 0-9/10", "0123456789"],
  [`bytes=9-${"9".repeat(400)}`, 206, "bytes 9-9/10", "9"],
  ["bytes=10-", 416, "bytes */10", expect.stringContaining("RANGE_NOT_SATISFIABLE")],
  ["bytes=-0", 416, "bytes */10", expect.stringContaining("RANGE_NOT_SATISFIABLE")],
  ...["bytes=4-2", "bytes=-", "bytes=0-1,3-4", "lines=1-2"].map((range) => [range, 200, null, "0123456789"]),
])("range %# is served as RFC 9110 says", async (range, ...expected) => {
  await put("k", "0123456789");
  const got = await fixture.fetch("/kv/k", { headers: { range } });
  expect([got.status, got.headers.get("content-range"), await got.text()]).toEqual(expected);
});

test("If-Range returns the whole value once it has changed", async () => {
  const headers = { range: "bytes=1-", "if-range": (await put("k", "old")).headers.get("etag") };
  expect(await (await fixture.fetch("/kv/k", { headers })).text()).toBe("ld");
  await put("k", "new");
  expect(await (await fixture.fetch("/kv/k", { headers })).text()).toBe("new");
});

describe("a condition", () => {
  const ask = (method: string, headers: Record<string, string>, body?: string) =>
    fixture.fetch("/kv/k", { method, headers, ...(body === undefined ? {} : { body }) });
  const value = async () => (await fixture.fetch("/kv/k")).text();

  test("If-None-Match: * makes a key and never replaces one", async () => {
    expect((await ask("PUT", { "if-none-match": "*" }, "first")).status).toBe(201);
    const refused = await ask("PUT", { "if-none-match": "*" }, "second");
    expect(refused.status).toBe(412);
    expect(await refused.json()).toMatchObject({ code: "PRECONDITION_FAILED", retryable: false });
    expect(await value()).toBe("first");
  });

  test("If-Match replaces and removes only the version that it names", async () => {
    const old = (await put("k", "1")).headers.get("etag") ?? "";
    const now = (await put("k", "2")).headers.get("etag") ?? "";
    expect(old).toMatch(/^"[0-9]+"$/);
    for (const method of ["PUT", "DELETE"])
      for (const tag of [old, '"another"', `${old}, "another"`])
        expect((await ask(method, { "if-match": tag })).status, `${method} ${tag}`).toBe(412);
    expect(await value()).toBe("2");
    const changed = await ask("PUT", { "if-match": `${old}, ${now}` }, "3");
    expect(changed.status).toBe(204);
    expect((await ask("DELETE", { "if-match": changed.headers.get("etag") ?? "" })).status).toBe(204);
    for (const method of ["GET", "PUT", "DELETE"])
      expect((await ask(method, { "if-match": "*" })).status, method).toBe(412);
    expect((await fixture.fetch("/kv/k")).status).toBe(404);
  });

  test("If-None-Match spares a client the value that it has", async () => {
    const tag = (await put("k", "1")).headers.get("etag") ?? "";
    const known = await ask("GET", { "if-none-match": `"7777", W/${tag}` });
    expect([known.status, known.headers.get("etag"), await known.text()]).toEqual([304, tag, ""]);
    expect((await ask("GET", { "if-none-match": '"7777"' })).status).toBe(200);
    expect((await ask("PUT", { "if-none-match": tag }, "2")).status).toBe(412);
    expect((await ask("PUT", { "if-none-match": '"7777"' }, "2")).status).toBe(204);
  });

  test("that cannot be read is refused, and so is a part of a value", async () => {
    await put("k", "whole");
    expect((await ask("PUT", { "if-match": "7" }, "v")).status).toBe(400);
    expect((await ask("PUT", { "content-range": "bytes 2-4/9" }, "v")).status).toBe(400);
    expect(await value()).toBe("whole");
  });
});

test("a new key is told from a changed one", async () => {
  expect((await put("k", "1")).status).toBe(201);
  expect((await put("k", "2")).status).toBe(204);
});

describe("a failure of the cluster", () => {
  test.each([
    ["CREMA_NO_LEADER", { retryable: true }, 503, "1"],
    ["CREMA_NO_QUORUM", { retryable: true }, 503, "1"],
    ["CREMA_BUSY", { retryable: true, retryAfterMs: 2_500 }, 503, "3"],
    ["CREMA_TIMEOUT", { ambiguous: true }, 504, null],
    ["CREMA_INTERNAL", {}, 500, null],
  ] as const)("%s keeps its code and flags", async (code, options, status, retryAfter) => {
    fixture.door.failWith(() => clusterError(code, options));
    const response = await put("k", "v");
    expect(response.status).toBe(status);
    expect(response.headers.get("retry-after")).toBe(retryAfter);
    expect(await response.json()).toEqual({
      requestId: response.headers.get("x-request-id"),
      code,
      message: `${code.toLowerCase()} for a test`,
      retryable: "retryable" in options,
      ambiguous: "ambiguous" in options,
    });
  });

  test("before the node has joined, every request is answered so", async () => {
    fixture.door.notReady = clusterError("CREMA_NOT_READY", { retryable: true });
    expect((await fixture.fetch("/kv/k")).status).toBe(503);
  });
});
