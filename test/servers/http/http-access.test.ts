/** Users at the HTTP door: how they say who they are, and what they may do. */

import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { Users } from "../../../src/execution/access/users.ts";
import { NO_REQUEST_NOTES } from "../../../src/foundation/logging/request-log.ts";
import { SystemClock } from "../../../src/network/net/system-clock.ts";
import { RequestMeter } from "../../../src/requests/traffic/request-meter.ts";
import { rightsOf } from "../../../src/servers/redis/command-rights.ts";
import { COMMAND_SPECS } from "../../../src/servers/redis/command-specs.ts";
import { ROUTES } from "../../docs/routes.ts";
import { type HttpDoorFixture, openHttpDoor } from "./http-fixture.ts";

const PASSWORD = "päss:word";

let users: Users;
let fixture: HttpDoorFixture;
let strangers: string[];

beforeEach(async () => {
  strangers = [];
  users = new Users(rightsOf(COMMAND_SPECS));
  setUser("default", "resetpass", `>${binary(PASSWORD)}`);
  const requests = {
    ...NO_REQUEST_NOTES,
    notLetIn: (describe: () => string) => void strangers.push(describe()),
  };
  fixture = await openHttpDoor({ more: { users, meter: new RequestMeter(new SystemClock(), {}, requests) } });
});

afterEach(() => fixture.server.close());

function binary(text: string): string {
  return Buffer.from(text).toString("latin1");
}

function setUser(name: string, ...rules: readonly string[]): void {
  expect(users.set(name, rules)).toBeNull();
}

function basic(name: string, password: string): string {
  return `Basic ${Buffer.from(`${name}:${password}`).toString("base64")}`;
}

async function ask(path: string, authorization?: string, init: RequestInit = {}) {
  const headers = { ...init.headers, ...(authorization === undefined ? {} : { authorization }) };
  const response = await fixture.fetch(path, { ...init, headers });
  const text = await response.text();
  return { status: response.status, headers: response.headers, body: text === "" ? null : text };
}

describe("the default user", () => {
  it.each([
    ["basic authentication", basic("default", PASSWORD)],
    ["basic authentication without a name", basic("", PASSWORD)],
    ["a bearer token that is the password", `Bearer ${binary(PASSWORD)}`],
    ["a bearer token with a name", `bearer default:${binary(PASSWORD)}`],
  ])("is known by %s", async (_how, authorization) => {
    expect((await ask("/status", authorization)).status).toBe(200);
  });

  it("is asked for a password that was not sent", async () => {
    const { status, headers, body } = await ask("/status");
    expect([status, JSON.parse(body ?? "")]).toEqual([
      401,
      expect.objectContaining({ code: "NOT_AUTHENTICATED", retryable: false }),
    ]);
    expect(headers.get("www-authenticate")).toBe('Basic realm="crema", charset="UTF-8"');
    expect(strangers).toEqual([]);
  });

  it.each([
    basic("default", "wrong"),
    basic("nobody", PASSWORD),
    "Bearer wrong",
    "Bearer default:wrong",
    `Digest ${PASSWORD.length}`,
    "Basic",
    "",
  ])("is nobody who sends '%s'", async (authorization) => {
    const { status, headers, body } = await ask("/kv/a", authorization);
    expect([status, JSON.parse(body ?? "").code]).toEqual([401, "WRONG_PASSWORD"]);
    expect(headers.has("www-authenticate")).toBe(true);
    expect(fixture.door.asked).toEqual([]);
    expect(strangers).toEqual([
      expect.stringMatching(
        /^(wrong password for user default|unknown user) in HTTP request from 127\.0\.0\.1:\d+$/,
      ),
    ]);
  });
});

describe("another user", () => {
  const app = basic("app", "secret");

  it("reads and writes the keys of their rules, with the commands of their rules", async () => {
    setUser("app", "on", ">secret", "%R~shared:*", "~app:*", "+get", "+set");
    expect((await ask("/kv/app:1", app, { method: "PUT", body: "v" })).status).toBe(201);
    expect((await ask("/kv/app:1", app)).body).toBe("v");
    expect((await ask("/kv/shared:1", app)).status).toBe(404);
    const asked = fixture.door.asked.length;
    const refused = [
      ["/kv/app:1", "DELETE", "+del"],
      ["/kv/shared:1", "PUT", "~shared:1"],
      ["/kv/other", "GET", "~other"],
      ["/status", "GET", "+crema|status"],
      ["/backup/cut", "GET", "+crema|backup"],
    ] as const;
    for (const [path, method, rule] of refused) {
      const { status, body } = await ask(path, app, { method });
      expect([status, JSON.parse(body ?? "")]).toEqual([
        403,
        expect.objectContaining({
          code: "NOT_ALLOWED",
          message: `permission denied for user app: the ACL rule ${rule} is required`,
        }),
      ]);
    }
    expect(fixture.door.asked).toHaveLength(asked);
  });

  it("can restore without the right to back up", async () => {
    setUser("app", "on", ">secret", "+crema|restore");
    expect((await ask("/backup", app)).status).toBe(200);
    expect((await ask("/backup/cut", app)).status).toBe(403);
  });

  it("is named in the log of their orders", async () => {
    setUser("app", "on", ">secret", "+crema|manage");
    const init = { method: "POST", headers: { "content-type": "application/json" }, body: "{}" };
    expect((await ask("/rebalance/pause", app, init)).status).toBe(200);
    expect(fixture.admin.orderedBy).toEqual([
      expect.stringMatching(/^over HTTP from 127\.0\.0\.1:\d+ as app$/),
    ]);
  });

  it("loses an event stream with the right to read it", async () => {
    setUser("app", "on", ">secret", "+crema|status");
    const response = await fixture.fetch("/events", { headers: { authorization: app } });
    setUser("app", "-crema|status");
    fixture.admin.emit({ type: "ready" });
    await expect(response.text()).rejects.toThrow();
  });
});

describe("whoever gives no password", () => {
  it("learns whether the node is well, and nothing else", async () => {
    fixture.admin.notReady = "shard 3 has no leader";
    fixture.admin.unsafeToStop = "node 5f3a is down";
    fixture.admin.wrong = [{ kind: "port-blocked", text: "open UDP port 7946" }];
    const told = "the reason is shown only to users with the crema|status permission";
    expect((await ask("/healthz")).body).toBe('{"status":"ok"}');
    expect(await fixture.json("/readyz")).toEqual({ status: 503, body: { ready: false, reason: told } });
    expect(await fixture.json("/safe-to-stop")).toEqual({ status: 409, body: { safe: false, reason: told } });
    fixture.admin.notReady = null;
    expect(await fixture.json("/readyz")).toEqual({ status: 200, body: { ready: true, reason: null } });
    fixture.admin.notReady = "shard 3 has no leader";
    expect((await ask("/readyz", "Bearer wrong")).body).toContain(told);
    expect((await ask("/readyz", `Bearer ${binary(PASSWORD)}`)).body).toContain("shard 3 has no leader");
  });

  it("is refused by every route but the health checks", async () => {
    const open: string[] = [];
    for (const name of ROUTES.names) {
      const [method = "", path = ""] = name.split(" ");
      const { status } = await ask(path.replace(/<\w+>/, "1"), undefined, { method });
      if (status !== 401) open.push(name);
    }
    expect(open).toEqual([
      "GET /healthz",
      "GET /readyz",
      "GET /servingz",
      "GET /safe-to-stop",
      "GET /dashboard/here",
    ]);
    expect(fixture.door.asked).toEqual([]);
  });

  it("may do what the rules of an open default user allow", async () => {
    setUser("default", "reset", "on", "nopass", "~public:*", "+get");
    setUser("app", "on", ">secret", "~*", "+@all");
    expect((await ask("/kv/public:1")).status).toBe(404);
    expect((await ask("/kv/app:1")).status).toBe(403);
    expect((await ask("/kv/app:1", basic("app", "secret"))).status).toBe(404);
    expect((await ask("/kv/public:1", basic("app", "wrong"))).status).toBe(401);
  });
});

it("where nobody has set up users, a password that is meant for a proxy does no harm", async () => {
  setUser("default", "nopass");
  expect((await ask("/status", basic("proxy", "its password"))).status).toBe(200);
});
