/** A read replica enforces the users of its cluster. */
// @tier full-timing
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { CremaReplica } from "../../../src/index.ts";
import { waitUntil } from "../../integration/wait-until.ts";
import { LoginCluster } from "../client/login-cluster.ts";
import { http, newFolder, openNode, openReplica, redisOf } from "./sources.ts";

// A promotion closes idle connections, so none is kept.
const headersOf = (login?: string) => ({
  connection: "close",
  ...(login && { authorization: `Bearer ${login}` }),
});
const statusOf = async (replica, path: string, login?: string) =>
  (await http(replica, path, { headers: headersOf(login) })).status;

async function guardedNode() {
  const node = await openNode({ insecure: true });
  await Promise.all([node.put("app:1", "mine"), node.put("salary", "90000")]);
  await node.users.set("admin", ["on", ">root", "~*", "+@all"]);
  await node.users.set("app", ["on", ">old", "~app:*", "+@read"]);
  await node.users.set("default", ["off"]);
  return node;
}

test("the cluster's users apply from the first read, with their rules, new passwords and deletions", async () => {
  const node = await guardedNode();
  const replica = await openReplica(node);
  const redis = await redisOf(replica);
  expect(await redis("GET salary")).toMatch(/^-NOAUTH/);
  expect(await statusOf(replica, "/kv/salary")).toBe(401);
  expect(await redis("AUTH app old")).toBe("OK");
  expect([await redis("GET app:1"), await redis("GET salary")]).toEqual([
    "mine",
    expect.stringMatching(/^-NOPERM/),
  ]);

  await node.users.set("app", ["resetpass", ">new"]);
  await waitUntil(
    "the old password fails",
    10_000,
    async () => (await statusOf(replica, "/kv/app:1", "app:old")) === 401,
  );
  expect(await statusOf(replica, "/kv/app:1", "app:new")).toBe(200);
  await node.users.delete("app");
  await waitUntil(
    "the user is gone",
    10_000,
    async () => (await statusOf(replica, "/kv/app:1", "app:new")) === 401,
  );
  await expect(redis("GET app:1")).rejects.toThrow();
});

test("an anonymous connection ends when the cluster closes its default user", async () => {
  const node = await openNode({ insecure: true });
  const redis = await redisOf(await openReplica(node));
  expect(await redis("PING")).toBe("PONG");
  await node.users.set("default", ["resetpass", ">secret"]);
  await waitUntil("the connection ends", 10_000, () =>
    redis("PING").then(
      () => false,
      () => true,
    ),
  );
});

test("a restart without the cluster keeps the users, and so does a promotion", async () => {
  const node = await guardedNode();
  const dataDir = newFolder();
  const first = await openReplica(node, { dataDir });
  await waitUntil("the copy is stored", 10_000, () => first.status().stored);
  const options = { replicaOf: [node.clusterAddress], dataDir };
  await first.close();
  await node.terminate();
  const replica = await openReplica(node, options);
  expect([
    await statusOf(replica, "/kv/salary"),
    await statusOf(replica, "/kv/salary", "admin:root"),
  ]).toEqual([401, 200]);
  const promoted = await replica.promote({ port: 0 });
  onTestFinished(() => promoted.terminate());
  expect([
    await statusOf(promoted, "/kv/salary"),
    await statusOf(promoted, "/kv/salary", "admin:root"),
  ]).toEqual([401, 200]);
});

test("a damaged file of users stops the start", async () => {
  const node = await guardedNode();
  const dataDir = newFolder();
  await (await openReplica(node, { dataDir })).close();
  writeFileSync(join(dataDir, "copy", "users.json"), "{");
  await expect(openReplica(node, { dataDir })).rejects.toMatchObject({ code: "CREMA_STORE_DAMAGED" });
});

test("beyond its maximum lag a replica refuses the cluster's users, except for its status", async () => {
  const node = await guardedNode();
  const replica = await openReplica(node, { replicaMaxLagMs: 1_000 });
  await node.terminate();
  const stale = "/kv/salary?consistency=stale";
  await waitUntil(
    "the user is refused",
    20_000,
    async () => (await statusOf(replica, stale, "admin:root")) === 503,
  );
  expect(await (await redisOf(replica))("AUTH admin root")).toMatch(/^-CLUSTERDOWN/);
  expect(await statusOf(replica, "/status", "admin:root")).toBe(200);
  await expect(replica.get("salary")).rejects.toMatchObject({ code: "CREMA_REPLICA_LAGGING" });
  expect(await replica.get("salary", { allowStale: true })).toBe("90000");
}, 30_000);

test("a replica that logs in gets no password hashes without the right of ACL LIST, and admits none of those users", async () => {
  const cluster = new LoginCluster();
  onTestFinished(() => cluster.close());
  const { settings } = await cluster.add();
  await settings.setUser("copier", ["on", ">copier's", "~*", "+sync"], "test");
  await settings.setUser("default", ["resetpass", ">secret"], "test");
  const replica = await CremaReplica.open({
    replicaOf: cluster.addresses,
    replicaUser: "copier",
    replicaPassword: "copier's",
    replicaServerCa: cluster.authority.cert,
    replicaServerName: "cache.test",
    httpPort: 0,
  });
  onTestFinished(() => replica.close());
  expect([await statusOf(replica, "/kv/a"), await statusOf(replica, "/kv/a", "secret")]).toEqual([401, 401]);
  await settings.setUser("copier", ["+acl|list"], "test");
  await waitUntil(
    "the password works",
    20_000,
    async () => (await statusOf(replica, "/kv/a", "secret")) === 404,
  );
}, 30_000);
