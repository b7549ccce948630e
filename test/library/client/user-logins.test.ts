/** `CremaClient` with a user and password, as a program uses it. */
// @tier full-timing
import { readFileSync } from "node:fs";
import { createServer } from "node:tls";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { CremaClient } from "../../../src/crema-client.ts";
import { openClient } from "../../../src/runtime/run/open-client.ts";
import { waitUntil } from "../../integration/wait-until.ts";
import { Authority } from "../../support/certificates.ts";
import { LoginCluster, SECRET } from "./login-cluster.ts";

const denied = (rule: string) => ({
  code: "CREMA_NOT_ALLOWED",
  ambiguous: false,
  retryable: false,
  message: expect.stringContaining(`the ACL rule ${rule} is required`),
});

function withResolver() {
  let resolve: (value?: string) => void;
  const promise = new Promise((given) => {
    resolve = given;
  });
  return { promise, resolve };
}

async function all(items) {
  const found = [];
  for await (const item of items) found.push(item);
  return found;
}

describe("three nodes that share the shards without replication", () => {
  const cluster = new LoginCluster();
  let app: CremaClient;
  let root: CremaClient;
  beforeAll(async () => {
    for (let count = 0; count < 3; count++) await cluster.add({ replicationFactor: 1 });
    const holders = () =>
      new Set(cluster.nodes[0].node.control.map.shards.map(({ wanted }) => wanted[0])).size;
    await waitUntil("shards have moved", 30_000, () => holders() > 1);
    app = await cluster.connect("app");
    root = cluster.keep(await CremaClient.connect({ nodes: cluster.addresses, secret: SECRET }));
  });
  afterAll(() => cluster.close());

  test("a user works with keys, collections and transactions inside its prefix", async () => {
    const keys = Array.from({ length: 20 }, (_, at) => `app:${at}`);
    await Promise.all(keys.map((key) => app.put(key, "1")));
    expect(await app.transaction(keys.map((key) => ({ type: "increment", key })))).toEqual(keys.map(() => 2));
    expect(await Promise.all(keys.map((key) => root.consistentGet(key)))).toEqual(keys.map(() => "2"));
    expect(await app.cas("app:0", (await app.getVersioned("app:0")).version, "x")).not.toBeNull();
    expect([
      await app.expire("app:0", 9_000),
      await app.contains("app:0"),
      await app.delete("app:0"),
    ]).toEqual([true, true, true]);
    await app.hash("app:hash").set("field", "value");
    await app.set("app:set").add("member");
    await app.sortedSet("app:points").add("ann", 1);
    const waiting = app.list("app:jobs").shift({ waitMs: 30_000 });
    await root.list("app:jobs").push("job");
    expect(await waiting).toBe("job");
    await app.stream("app:stream").add({ to: "ben" });
    for await (const { fields, acknowledge } of app.stream("app:stream").group("group", "one")) {
      expect(fields).toEqual({ to: "ben" });
      await acknowledge();
      break;
    }
    expect((await app.stats()).keys).toBe(await app.entryCount());
  });

  test("a user works with locks, rate limits, computed values, watches and near caches", async () => {
    const lock = await app.lock("app:job");
    expect(await root.tryLock("app:job")).toBeNull();
    const next = app.lock("app:job");
    await lock.release();
    await (await next).release();
    await (await app.semaphore("app:pool", 2)).release();
    expect((await app.rateLimit("app:mails", { limit: 1, perMs: 60_000 }).take()).allowed).toBe(true);

    const users = app.namespace("app:users", { near: {} });
    const load = ({ addTags }) => {
      addTags(["app:late"]);
      return "Ada";
    };
    expect(await users.getOrSet("1", load, { tags: ["app:people"] })).toBe("Ada");
    expect(await all(users.keys())).toEqual(["1"]);
    expect(await app.invalidateTag("app:people")).toBe(1);

    const watch = app.watch("app:users:");
    await watch.started;
    await root.put("app:users:2", "Bob");
    // A replica that is still catching up with its move starts the watch a little earlier.
    let change = (await watch.next()).value;
    while (change.key === "app:users:1") change = (await watch.next()).value;
    expect(change).toMatchObject({ key: "app:users:2", value: "Bob" });
    await watch.return();
    await expect.poll(() => users.get("2").then(() => users.peek("2"))).toBe("Bob");
    expect(await users.clear()).toBe(1);
  });

  test("a user waits for a value that another program is loading", async () => {
    const [begun, loaded] = [withResolver(), withResolver()];
    const loading = root.getOrSet("app:slow", () => {
      begun.resolve();
      return loaded.promise;
    });
    await begun.promise;
    const waiting = app.getOrSet("app:slow", () => "twice");
    await app.consistentGet("app:slow");
    loaded.resolve("once");
    expect(await Promise.all([loading, waiting])).toEqual(["once", "once"]);
  });

  test("a user works with its part of an eventual keyspace", async () => {
    const seen = app.eventual("seen");
    await seen.put("app:1", "now");
    expect([await seen.get("app:1"), await seen.delete("app:1")]).toEqual(["now", true]);
    expect(await seen.counter("app:hits").add(2)).toBe(2);
    await seen.set("app:online").add("ann");
    await seen.set("app:online").delete("ann");
  });

  test.each<[string, (client: CremaClient) => Promise<unknown>]>([
    ["~other:1", (client) => client.get("other:1")],
    ["~other:ü", (client) => client.consistentGet("other:ü")],
    ["~other:1", (client) => client.getVersioned("other:1")],
    ["~other:1", (client) => client.contains("other:1")],
    ["~shared:1", (client) => client.put("shared:1", "x")],
    ["~shared:1", (client) => client.delete("shared:1")],
    ["~shared:1", (client) => client.increment("shared:1")],
    ["~shared:1", (client) => client.expire("shared:1", 1)],
    ["~other:1", (client) => client.hash("other:1").getAll()],
    ["~other:1", (client) => client.list("other:1").push("x")],
    ["~other:1", (client) => client.list("other:1").shift({ waitMs: 10_000 })],
    [
      "~other:1",
      (client) => client.transaction([{ type: "get", key: "app:1" }], { ifVersions: { "other:1": 0 } }),
    ],
    ["~other:1", (client) => client.getOrSet("other:1", () => 1)],
    ["~tag:other", (client) => client.getOrSet("app:tagged", () => 1, { tags: ["other"] })],
    ["~tag-mark:other", (client) => client.invalidateTag("other")],
    ["~lock:other:1", (client) => client.lock("other:1")],
    ["~lock:other:1", (client) => client.trySemaphore("other:1", 2)],
    ["~rate:other", (client) => client.rateLimit("other", { limit: 1, perMs: 1 }).take()],
    ["~ap*", (client) => all(client.watch("ap"))],
    ["~other:*", (client) => all(client.namespace("other").keys())],
    ["~other:1", (client) => client.namespace("other", { near: {} }).get("1")],
    ["+flushdb", (client) => client.clear()],
    ["~seen/other:1", (client) => client.eventual("seen").get("other:1")],
    ["~seen/other:1", (client) => client.eventual("seen").put("other:1", "x")],
    ["~seen/other:1", (client) => client.eventual("seen").set("other:1").add("x")],
    ["~seen/other:1", (client) => client.eventual("seen").counter("other:1").add(1)],
    ["~seen/*", (client) => all(client.eventual("seen").entries())],
    ["~seen/*", (client) => all(client.eventual("seen").watch(""))],
    ["+crema|manage", (client) => client.keyspaces.drop("seen")],
    ["+crema|status", (client) => client.keyspaces.list()],
  ])("call %# is refused for want of %s", async (rule, call) => {
    await expect(call(app)).rejects.toMatchObject(denied(rule));
  });

  test("command rules apply, and clear() needs all keys", async () => {
    await expect((await cluster.connect("reader")).put("app:1", "x")).rejects.toMatchObject(denied("+set"));
    await expect((await cluster.connect("other")).clear()).rejects.toMatchObject(denied("~*"));
  });

  test("a transaction with one forbidden key changes nothing, and a pipeline loses only the forbidden write", async () => {
    const keys = Array.from({ length: 12 }, (_, at) => `app:whole:${at}`);
    for (const forbidden of ["other:1", "other:2", "other:3", "other:4"]) {
      const puts = [...keys, forbidden].map((key) => ({ type: "put", key, value: "x" }));
      await expect(app.transaction(puts)).rejects.toMatchObject(denied(`~${forbidden}`));
    }
    expect(await Promise.all(keys.map((key) => root.consistentGet(key)))).toEqual(keys.map(() => null));
    const puts = await Promise.allSettled(
      ["app:{a}1", "app:{a}2", "x{a}", "app:{a}3"].map((key) => app.put(key, "x")),
    );
    expect(puts.map(({ status }) => status)).toEqual(["fulfilled", "fulfilled", "rejected", "fulfilled"]);
  });

  test("a changed user loses its rights and watches at once, and a disabled or deleted one its connections", async () => {
    await cluster.acl("SETUSER", "temp", "on", ">temp's", "~temp:*", "~more:*", "+@all");
    const temp = await cluster.connect("temp");
    await temp.put("more:1", "x");
    const watch = temp.watch("more:");
    await watch.started;
    const ended = expect(all(watch)).rejects.toMatchObject(denied("~more:*"));
    await cluster.acl("SETUSER", "temp", "resetkeys", "~temp:*");
    await expect(temp.get("more:1")).rejects.toMatchObject(denied("~more:1"));
    await ended;

    const outcome = () =>
      temp.put("temp:1", "x").then(
        () => "stored",
        ({ code }) => code,
      );
    await cluster.acl("SETUSER", "temp", "off");
    expect(await outcome()).toBe("CREMA_NOT_AUTHENTICATED");
    await cluster.acl("SETUSER", "temp", "on");
    await expect.poll(outcome).toBe("stored");
    await cluster.acl("DELUSER", "temp");
    expect(await outcome()).toBe("CREMA_NOT_AUTHENTICATED");
    await temp.close();
  });

  test("a wrong password is refused, counted and logged without the password", async () => {
    const { counters } = cluster.nodes[0].servers.logins;
    const before = counters.failed;
    for (const wrong of [{ password: "hunter2" }, { user: "hunter2" }])
      await expect(cluster.connect("app", wrong)).rejects.toMatchObject({ code: "CREMA_NOT_AUTHENTICATED" });
    expect(counters.failed).toBe(before + 2);
    expect(cluster.lines.join("\n")).toMatch(
      /authentication failed: wrong password for user \w+ in client login from 127/,
    );
    expect(cluster.lines.join("\n")).not.toContain("hunter2");
  });

  test("nothing is sent to a server with another CA, another name or another protocol", async () => {
    const stranger = new Authority(cluster.folder, "stranger").sign("impostor", "DNS:cache.test");
    const received: Buffer[] = [];
    const through = async ({ cert, key }, ALPNProtocols, options = {}) => {
      const server = createServer(
        { cert: readFileSync(cert), key: readFileSync(key), ALPNProtocols },
        (socket) => socket.on("data", (bytes) => received.push(bytes)).on("error", () => {}),
      );
      await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
      const nodes = [`127.0.0.1:${server.address().port}`];
      const error = await cluster.connect("app", { nodes, ...options }).catch((failure) => failure);
      await new Promise((resolve) => server.close(resolve));
      return `${error.code}: ${error.message}`;
    };
    const protocols = ["crema-user/1"];
    expect(await through(stranger, protocols)).toMatch(
      /^CREMA_CERTIFICATE_INVALID: .* is not trusted: unable to verify/,
    );
    for (const serverName of ["other.test", undefined])
      expect(await through(cluster.certificate, protocols, { serverName })).toMatch(
        /^CREMA_CERTIFICATE_INVALID: .*altnames.*serverName/,
      );
    expect(await through(cluster.certificate, undefined)).toMatch(
      /^CREMA_PROTOCOL: .* does not accept user logins/,
    );
    expect(received).toEqual([]);
  });

  test.each([
    [{ password: undefined }, "option user needs a password"],
    [{ password: "" }, "option password must be a non-empty string"],
    [{ password: "x".repeat(1_025) }, "at most 1024 bytes"],
    [{ secret: SECRET }, "either a password or the cluster secret"],
    [{ serverCa: import.meta.filename }, "option serverCa: "],
  ])("invalid options are refused: %#", async (options, message) => {
    await expect(cluster.connect("app", options)).rejects.toThrow(message);
  });
});

test("a node without a server certificate says what logins need", async () => {
  const cluster = new LoginCluster();
  onTestFinished(() => cluster.close());
  await cluster.add({ serverCert: null, serverKey: null });
  await expect(cluster.connect("app")).rejects.toMatchObject({
    code: "CREMA_PROTOCOL",
    message: expect.stringContaining("logins need --server-cert on all nodes"),
  });
});

test("a DNS name among the seeds stands for all nodes, and logins work beside link certificates", async () => {
  const cluster = new LoginCluster();
  onTestFinished(() => cluster.close());
  const { cert, key } = cluster.authority.sign("local", "DNS:localhost");
  const options = {
    serverCert: cert,
    serverKey: key,
    tlsCert: cert,
    tlsKey: key,
    tlsCa: cluster.authority.cert,
  };
  const { node } = await cluster.add({ ...options, respPort: null });
  await cluster.add(options);
  const app = await cluster.connect("app", {
    nodes: [`localhost:${node.address.port}`],
    serverName: undefined,
  });
  expect(await app.increment("app:1")).toBe(1);
});

test("a client follows the replacement of its only seed, and applies each write once", async () => {
  const cluster = new LoginCluster();
  onTestFinished(() => cluster.close());
  const first = await cluster.add();
  const app = await cluster.connect("app", { requestTimeoutMs: 30_000 });
  let count = 0;
  let isReplaced = false;
  const steps = ["app:1", "app:2", "app:3"].map((key) => ({ type: "increment", key }));
  const writing = (async () => {
    while (!isReplaced) expect(await app.transaction(steps)).toEqual([++count, count, count]);
  })();
  await cluster.add();
  await cluster.add();
  await first.leave();
  isReplaced = true;
  await writing;
  expect(await app.increment("app:1")).toBe(count + 1);
});

test("a user of the cluster logs in on a node that joined later, sees no password hashes, and can be deleted", async () => {
  const cluster = new LoginCluster();
  onTestFinished(() => cluster.close());
  const first = await cluster.add();
  await first.settings.setUser("shop", ["on", ">shop's", "~shop:*", "+@all"], "test");
  await cluster.add({ aclFile: null, respPort: null });
  const options = { ...cluster.optionsOf("shop"), nodes: cluster.addresses.slice(1) };
  const { cache, map } = cluster.keep(await openClient(options)).current;
  await cache.put("shop:1", "x");
  await expect(cache.get("app:1")).rejects.toMatchObject(denied("~app:1"));
  expect(first.node.control.map).toHaveProperty("shared");
  expect(map).not.toHaveProperty("shared");
  await first.settings.deleteUsers(["shop"], "test");
  await expect(cache.get("shop:1")).rejects.toMatchObject({ code: "CREMA_NOT_AUTHENTICATED" });
});
