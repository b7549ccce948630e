/** The HTTP door as a whole: its listener, unknown routes, and closing. */
import { once } from "node:events";
import { connect } from "node:net";
import { afterEach, beforeEach, expect, test } from "vitest";
import { VALUE_BYTES_MAX } from "../../../src/foundation/base/limits.ts";
import { openHttpServer } from "../../../src/servers/http/http-server.ts";
import { SILENT_LOGGER } from "../../support/silent-logger.ts";
import { FakeAdmin, FakeDoor } from "../redis/fake-door.ts";
import { type HttpDoorFixture, openHttpDoor } from "./http-fixture.ts";

let fixture: HttpDoorFixture;

beforeEach(async () => {
  fixture = await openHttpDoor();
});

afterEach(() => fixture.server.close());

test("an unknown route answers 404 and lists every route there is", async () => {
  const { status, body } = await fixture.json("/nothing/here");
  expect(status).toBe(404);
  expect(body).toMatchObject({
    code: "NOT_FOUND",
    retryable: false,
    routes: [
      "GET /healthz",
      "GET /readyz",
      "GET /servingz",
      "GET /safe-to-stop",
      "GET /status",
      "GET /metrics",
      "GET /events",
      "GET /changes",
      "GET /kv/<key>",
      "PUT /kv/<key>",
      "DELETE /kv/<key>",
      "GET /eventual/<key>",
      "PUT /eventual/<key>",
      "DELETE /eventual/<key>",
      "GET /keyspaces",
      "POST /keyspaces/create",
      "POST /keyspaces/drop",
      "POST /keyspaces/repair",
      "POST /admin/join",
      "GET /admin/leave",
      "POST /admin/leave",
      "GET /admin/recover",
      "POST /admin/recover",
      "POST /admin/recover/acknowledge",
      "GET /admin/skip",
      "POST /admin/skip",
      "POST /admin/check-replicas",
      "GET /admin/upgrade",
      "POST /admin/upgrade",
      "GET /admin/reshard",
      "POST /admin/reshard",
      "POST /admin/reshard/pause",
      "POST /admin/reshard/resume",
      "GET /rebalance",
      "POST /rebalance/pause",
      "POST /rebalance/resume",
      "GET /users",
      "POST /users/set",
      "POST /users/delete",
      "GET /placement",
      "POST /placement/add",
      "POST /placement/remove",
      "GET /config",
      "POST /config",
      "GET /backup",
      "GET /backup/cut",
      "POST /backup/now",
      "POST /backup/entries",
      "POST /backup/counters",
      "GET /backup/capacity",
      "POST /backup/partial",
      "GET /debug",
      "GET /position",
      "POST /admin/promote",
      "GET /",
      "GET /dashboard/<file>",
      "GET /dashboard/here",
      "GET /events/recent",
      "GET /history",
      "GET /databases",
      "GET /keys",
      "GET /keys/<key>",
      "PUT /keys/<key>",
      "DELETE /keys/<key>",
      "GET /memory",
      "GET /clients",
      "POST /clients/unpause",
      "GET /hotkeys",
      "GET /locks",
    ],
  });
});

test("a method that a path does not have answers 405 and names those that it has", async () => {
  const asked = async (method: string, path: string) => {
    const answer = await fixture.fetch(path, { method });
    return [answer.status, answer.headers.get("allow")];
  };
  expect(await asked("POST", "/kv/key")).toEqual([405, "GET, HEAD, PUT, DELETE"]);
  expect(await asked("GET", "/admin/join")).toEqual([405, "POST"]);
  expect(await asked("HEAD", "/events")).toEqual([405, "GET"]);
  expect((await fixture.fetch("/status", { method: "HEAD" })).status).toBe(200);
});

/** Sends `text` and closes that side, then reads to the end. */
async function askAndClose(text: string): Promise<string> {
  const { port } = fixture.server.address;
  const socket = connect({ host: "127.0.0.1", port, allowHalfOpen: true }, () => socket.end(text));
  return (await socket.setEncoding("latin1").toArray()).join("");
}

test("a client that closes its sending side gets its answer", async () => {
  for (const path of ["/healthz", "/status", "/metrics"])
    expect(await askAndClose(`GET ${path} HTTP/1.0\r\n\r\n`)).toMatch(/^HTTP\/1.1 200 OK/);
});

test("a client that sends too much can read why it was refused", async () => {
  const body = "v".repeat(2 * VALUE_BYTES_MAX);
  const head = `POST /admin/leave HTTP/1.1\r\nhost: localhost\r\ncontent-type: application/json\r\n`;
  const answer = await askAndClose(`${head}content-length: ${body.length}\r\n\r\n${body}`);
  expect(answer).toMatch(/^HTTP\/1.1 413 /);
});

test("what is no HTTP is answered once, and closed", async () => {
  expect(await askAndClose("*1\r\n$4\r\nPING\r\n")).toMatch(/^HTTP\/1.1 400 .*"code":"BAD_REQUEST"/s);
});

test("a taken port is named together with the flag that changes it", async () => {
  const { port } = fixture.server.address;
  const second = openHttpServer({
    host: "127.0.0.1",
    port,
    shardApi: new FakeDoor(),
    admin: new FakeAdmin(),
    respStats: null,
    logger: SILENT_LOGGER,
  });
  await expect(second).rejects.toMatchObject({
    code: "CREMA_ADDRESS_IN_USE",
    message: expect.stringMatching(new RegExp(`port ${port} .*--http-port`)),
  });
});

test("a bug is logged and answered without its inside", async () => {
  fixture.admin.clusterStatus = () => Promise.reject(new Error("secret detail"));
  const { status, body } = await fixture.json("/status");
  expect(status).toBe(500);
  expect(JSON.stringify(body)).not.toContain("secret");
  expect(fixture.warnings).toContain("HTTP request failed");
});

test("closing lets a running request finish", async () => {
  fixture.door.answers = "held";
  const running = fixture.fetch("/kv/k", { method: "DELETE" });
  await expect.poll(() => fixture.door.waiting).toBe(1);
  const closed = fixture.server.close();
  fixture.door.release();
  expect((await running).status).toBe(404);
  await closed;
});

test("closing does not wait for sockets that never carried a request", async () => {
  const socket = connect({ host: "127.0.0.1", port: fixture.server.address.port });
  await once(socket, "connect");
  await fixture.fetch("/healthz");
  await fixture.server.close();
  expect(fixture.warnings).toEqual([]);
  await once(socket, "close");
});

test("closing twice is closing once", async () => {
  await Promise.all([fixture.server.close(), fixture.server.close()]);
});
