/**
 * What browsers, proxies and programs send, and who of them is served. The headers of pages are those that Chromium 156 sends;
 * `test/integration/security/web-pages.test.ts` asks one, where there is one.
 */
import { type IncomingMessage, request } from "node:http";
import { text } from "node:stream/consumers";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { Users } from "../../../src/execution/access/users.ts";
import { type Asking, type HttpNames, PageGuard } from "../../../src/servers/http/page-guard.ts";
import { rightsOf } from "../../../src/servers/redis/command-rights.ts";
import { COMMAND_SPECS } from "../../../src/servers/redis/command-specs.ts";
import { type HttpDoorFixture, openHttpDoor } from "./http-fixture.ts";

const NAMES: HttpNames = { own: ["127.0.0.1", "box", "A.Example."], added: [] };
const HERE = { localAddress: "127.0.0.1", remoteAddress: "127.0.0.1" };
const ELSEWHERE = { localAddress: "10.0.0.5", remoteAddress: "10.0.0.9" };

/** The code of the refusal; null: served. */
function refused(headers: Asking["headers"], more: Partial<Asking> = {}, names = NAMES): string | null {
  const guard = new PageGuard(names);
  const asking = { method: "GET", headers, socket: HERE, ...more };
  return (guard.foreignPage(asking) ?? guard.unknownName(asking))?.code ?? null;
}

describe("a page of another origin is refused", () => {
  const page = { host: "127.0.0.1:7980", origin: "http://127.0.0.1:3000" };
  const told = { "sec-fetch-site": "same-site", "sec-fetch-mode": "cors", "sec-fetch-dest": "empty" };

  it.each([
    ["a script that reads", "GET", { ...page, ...told }],
    ["a script that asks before it writes", "OPTIONS", { ...page, ...told }],
    ["a script that writes blindly", "POST", { ...page, ...told, "sec-fetch-mode": "no-cors" }],
    ["a form", "POST", { ...page, ...told, "sec-fetch-mode": "navigate", "sec-fetch-dest": "document" }],
    [
      "a picture",
      "GET",
      { host: page.host, ...told, "sec-fetch-mode": "no-cors", "sec-fetch-dest": "image" },
    ],
    [
      "a frame",
      "GET",
      { host: page.host, ...told, "sec-fetch-mode": "navigate", "sec-fetch-dest": "iframe" },
    ],
    ["an older browser", "GET", page],
    ["a page without an address", "POST", { host: page.host, origin: "null" }],
  ])("%s", (_who, method, headers) => {
    expect(refused(headers, { method })).toBe("FOREIGN_PAGE");
    expect(refused(headers, { method, socket: ELSEWHERE })).toBe("FOREIGN_PAGE");
  });
});

describe("a page under a name that leads here is refused", () => {
  it("when it reads on this machine, over whatever address", () => {
    const host = "page.example:7980";
    expect(refused({ host })).toBe("UNKNOWN_NAME");
    expect(refused({ host }, { socket: { localAddress: "::ffff:127.0.0.1" } })).toBe("UNKNOWN_NAME");
    const socket = { localAddress: "10.0.0.5", remoteAddress: "10.0.0.5" };
    expect(refused({ host }, { socket })).toBe("UNKNOWN_NAME");
  });

  it("when it writes, from wherever", () => {
    const headers = { host: "page.example:7980", origin: "http://page.example:7980" };
    expect(refused(headers, { method: "PUT" })).toBe("UNKNOWN_NAME");
    expect(refused(headers, { method: "PUT", socket: ELSEWHERE })).toBe("UNKNOWN_NAME");
  });
});

it.each([
  "127.0.0.1:7980",
  "[::1]:7980",
  "10.0.0.5",
  "localhost:7980",
  "LOCALHOST.",
  "crema.localhost",
  "box:80",
  "a.example:7980",
  "",
  undefined,
])("a program on this machine may call the node %s", (host) => {
  expect(refused(host === undefined ? {} : { host })).toBeNull();
});

describe("a program on another machine", () => {
  const socket = ELSEWHERE;

  it("may use any name, as load balancers and services do", () => {
    expect(refused({ host: "crema.default.svc:7980" }, { socket })).toBeNull();
  });

  it("has to use a known one once an operator has named some", () => {
    const names = { ...NAMES, added: ["cache.example"] };
    expect(refused({ host: "cache.example" }, { socket }, names)).toBeNull();
    expect(refused({ host: "10.0.0.5:7980" }, { socket }, names)).toBeNull();
    expect(refused({ host: "other.example" }, { socket }, names)).toBe("UNKNOWN_NAME");
    expect(refused({ host: "other.example" }, { socket }, { ...NAMES, added: ["*"] })).toBeNull();
  });
});

it("a person may open the node in a browser, by its address or by a link", () => {
  const opened = { host: "localhost:7980", "sec-fetch-mode": "navigate", "sec-fetch-dest": "document" };
  for (const site of ["none", "cross-site"])
    expect(refused({ ...opened, "sec-fetch-site": site })).toBeNull();
});

it("the pages that a proxy serves under a known name may use the node behind it", () => {
  const names = { ...NAMES, added: ["cache.example"] };
  const origin = "https://cache.example";
  const behindTls = { host: "127.0.0.1:7980", origin, "sec-fetch-site": "same-origin" };
  expect(refused(behindTls, { method: "PUT" }, names)).toBeNull();
  const plain = { host: "cache.example:8080", origin: "http://cache.example:8080" };
  expect(refused(plain, { method: "PUT" }, names)).toBeNull();
});

describe("over HTTP", () => {
  const users = new Users(rightsOf(COMMAND_SPECS));
  let fixture: HttpDoorFixture;
  beforeAll(async () => {
    fixture = await openHttpDoor({ more: { users } });
  });
  afterAll(() => fixture.server.close());

  /** `fetch` sets some of these headers itself. */
  async function send(method: string, path: string, headers: Record<string, string>, body = "") {
    const { port } = fixture.server.address;
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      const sent = request({ host: "127.0.0.1", port, method, path, headers });
      sent.once("response", resolve).once("error", reject).end(body);
    });
    return { status: response.statusCode, headers: response.headers, body: await text(response) };
  }

  it("the refusal says what to do, and nothing is read or done", async () => {
    const answer = await send("GET", "/kv/user:1", { host: "page.example:7980" });
    expect(answer.status).toBe(403);
    expect(JSON.parse(answer.body)).toMatchObject({
      code: "UNKNOWN_NAME",
      message: expect.stringContaining("--http-name page.example"),
    });
    const origin = "http://page.example";
    expect((await send("PUT", "/kv/user:1", { origin }, "value")).status).toBe(403);
    expect((await send("DELETE", "/kv/user:1", { origin })).status).toBe(403);
    expect(fixture.door.asked).toEqual([]);
  });

  it("health checks answer yes or no under any name, and with a password every route does", async () => {
    const host = "balancer.example";
    expect(await send("GET", "/healthz", { host })).toMatchObject({ status: 200, body: '{"status":"ok"}' });
    const authorization = "Bearer secret";
    expect((await send("GET", "/status", { host, authorization })).status).toBe(403);
    users.set("default", [">secret"]);
    expect((await send("GET", "/status", { host, authorization })).status).toBe(200);
    expect((await send("GET", "/status", { host })).status).toBe(401);
    users.set("default", ["nopass"]);
  });

  it("no answer allows a page of another origin to read it, or takes it for a script", async () => {
    for (const path of ["/healthz", "/status", "/kv/none", "/nothing"]) {
      const { headers } = await send("GET", path, {});
      expect(Object.keys(headers).filter((name) => name.startsWith("access-control-"))).toEqual([]);
      expect(headers).toMatchObject({
        "x-content-type-options": "nosniff",
        "cross-origin-resource-policy": "same-origin",
      });
    }
  });

  it("what a form can send is no order and no restore", async () => {
    const routes = ["/admin/leave", "/rebalance/pause", "/backup/entries"];
    const types = ["text/plain", "application/x-www-form-urlencoded", "multipart/form-data; boundary=x"];
    const headers = [{}, ...types.map((type) => ({ "content-type": type }))];
    for (const path of routes)
      for (const each of headers)
        expect([path, (await send("POST", path, each, "{}")).status]).toEqual([path, 415]);
  });
});
