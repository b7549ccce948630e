/** Calls of a `CremaClient` that wait or repeat report a refusal, instead of retrying it for ever. */
// @tier full-timing
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import type { CremaClient } from "../../../src/crema-client.ts";
import { waitUntil } from "../../integration/wait-until.ts";
import { freePorts } from "../../support/free-ports.ts";
import { LoginCluster } from "./login-cluster.ts";

const cluster = new LoginCluster();
let root: CremaClient;
beforeAll(async () => {
  await cluster.add({ shards: 1 });
  root = await cluster.connect("default");
});
afterAll(() => cluster.close());

let users = 0;
async function login(keys = "~*") {
  const name = `user${++users}`;
  await cluster.acl("SETUSER", name, "on", `>${name}'s`, keys, "+@all");
  const client = await cluster.connect(name);
  onTestFinished(() => client.close());
  return { name, client };
}

const next = (election, type) => new Promise((resolve) => election.on(type, resolve));
const codeOf = (call) => call.then(JSON.stringify, ({ code }) => code);
const shard = () => cluster.nodes[0].node.shards.machine(0).cache;

async function drain(items) {
  for await (const _ of items);
}

it("a login waits for the users of a backup, instead of being refused as wrong", async () => {
  const [port] = await freePorts(1);
  const restoreFrom = join(cluster.folder, "late");
  const restoring = new LoginCluster();
  onTestFinished(() => restoring.close());
  const opened = restoring.add({ port, shards: 1, restoreFrom, backupTo: restoreFrom });
  await waitUntil("the restore fails", 30_000, () =>
    restoring.lines.some((line) => line.includes("restore")),
  );
  const code = await codeOf(
    restoring.connect("saved", { nodes: [`127.0.0.1:${port}`], connectTimeoutMs: 500 }),
  );
  mkdirSync(restoreFrom);
  await opened;
  expect(code).toBe("CREMA_UNREACHABLE");
});

describe("a candidate", () => {
  it.each(["~lock:shop:*", "~lock:election:shop:*"])("with %s is elected only within it", async (rule) => {
    const { client } = await login(rule);
    await next(client.elect("shop:scheduler"), "elected");
    expect(await next(client.elect("bank:scheduler"), "error")).toMatchObject({
      code: "CREMA_NOT_ALLOWED",
      message: expect.stringContaining("~lock:bank:scheduler"),
    });
  });

  it("reports a refused login, and is elected once its user is enabled again", async () => {
    const { name, client } = await login();
    await cluster.acl("SETUSER", name, "off");
    const election = client.elect(name);
    expect(await next(election, "error")).toMatchObject({ code: "CREMA_NOT_AUTHENTICATED" });
    await Promise.all([next(election, "elected"), cluster.acl("SETUSER", name, "on")]);
  });
});

describe.each([
  ["resetkeys", "CREMA_NOT_ALLOWED"],
  ["off", "CREMA_NOT_AUTHENTICATED"],
])("after the rule %s", (rule, code) => {
  it("a blocked pop fails and takes no element", async () => {
    const { name, client } = await login();
    const outcome = codeOf(client.list(name).shift({ waitMs: 600_000 }));
    await waitUntil("it blocks", 10_000, () => shard().waits.count > 0);
    await cluster.acl("SETUSER", name, rule);
    await root.list(name).push("private");
    expect(await outcome).toBe(code);
    expect(await root.list(name).shift({ waitMs: 600_000 })).toBe("private");
  });

  it("a wait for a lock fails", async () => {
    const { name, client } = await login();
    await root.lock(name);
    const outcome = codeOf(client.lock(name));
    // Writes to one shard are applied in order, so the ticket is queued after this.
    await client.put(name, "");
    await cluster.acl("SETUSER", name, rule);
    expect(await outcome).toBe(code);
  });

  it.each([
    ["a change feed", (client) => client.changes()],
    ["a watch", (client) => client.watch("")],
  ])("%s fails", async (_, open) => {
    const { name, client } = await login();
    const feed = open(client);
    const outcome = codeOf(drain(feed));
    await feed.started;
    await cluster.acl("SETUSER", name, rule);
    expect(await outcome).toBe(code);
  });
});
