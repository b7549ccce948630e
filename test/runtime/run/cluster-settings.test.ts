/** Users and configuration that belong to the cluster, on real nodes in this process, through every interface. */
import { readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { request } from "node:http";
import { join } from "node:path";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { User } from "../../../src/execution/access/user.ts";
import { CremaNode } from "../../../src/index.ts";
import { testFolder } from "../../integration/durability/backup-process.ts";
import { waitUntil } from "../../integration/wait-until.ts";
import { freePorts } from "../../support/free-ports.ts";
import { RespClient } from "../../support/resp-client.ts";

const APP = ["on", ">pw", "~app:*", "&news", "+@all", "-@dangerous"];
const ADMIN = ["on", ">root", "~*", "&*", "+@all"];

async function open(options = {}, hooks = {}) {
  const node = await CremaNode.open(
    { port: 0, respPort: 0, httpPort: 0, shards: 2, insecure: true, ...options },
    hooks,
  );
  onTestFinished(() => node.terminate());
  await node.waitUntilReady();
  return node;
}

const joinTo = (seed, options = {}, hooks = {}) => open({ seeds: [seed.clusterAddress], ...options }, hooks);

async function connect(target, ...credentials) {
  const client = await RespClient.open(typeof target === "number" ? target : target.respAddress.port);
  onTestFinished(() => client.close());
  if (credentials.length > 0) expect(await client.send("AUTH", ...credentials)).toBe("OK");
  return client;
}

async function http(node, path, body?, credentials?) {
  const response = await fetch(`http://127.0.0.1:${node.httpAddress.port}${path}`, {
    method: body === undefined ? "GET" : "POST",
    headers: {
      "content-type": "application/json",
      ...(credentials && { authorization: `Bearer ${credentials}` }),
    },
    body: JSON.stringify(body),
  });
  return { status: response.status, body: await response.json() };
}

const errorOf = async (reply) => (await reply).message;
const closed = (client) =>
  waitUntil("the connection is closed", 5_000, async () => expect(client.closed).toBe(true));
const configOf = async (node, name) => (await (await connect(node)).send("CONFIG", "GET", name))[1];

async function aclFile(text) {
  const path = join(await testFolder(), "users.acl");
  writeFileSync(path, text, { mode: 0o600 });
  return path;
}

describe("cluster users", () => {
  it("apply on every member at once, on later ones, and nowhere after their deletion", async () => {
    const first = await open();
    const second = await joinTo(first);
    expect(await first.users.set("app", APP)).toEqual({ unconfirmed: [] });
    const third = await joinTo(second);
    const clients = await Promise.all([first, second, third].map((node) => connect(node, "app", "pw")));
    for (const client of clients) {
      expect(await client.send("SET", "app:1", "x")).toBe("OK");
      expect(await errorOf(client.send("GET", "other"))).toMatch(/^NOPERM/);
    }

    await third.users.set("app", ["%R~other"]);
    expect(await clients[0].send("GET", "other")).toBeNull();

    expect(await second.users.delete("app")).toEqual({ unconfirmed: [], deleted: ["app"], stillLocalOn: [] });
    await Promise.all(clients.map(closed));
    expect(await errorOf((await connect(third)).send("AUTH", "app", "pw"))).toMatch(/^WRONGPASS/);
    expect((await second.users.delete("app")).deleted).toEqual([]);
  });

  it("keep every rule of concurrent changes through different nodes", async () => {
    const first = await open();
    const nodes = [first, await joinTo(first), await joinTo(first, { respPort: null, httpPort: null })];
    await Promise.all(Array.from({ length: 9 }, (_, at) => nodes[at % 3].users.set("app", [`~k${at}`])));
    for (const node of nodes) expect(node.users.list()[0].rules.match(/~k\d/g)).toHaveLength(9);
  });

  it("end a subscription on another node when its channel is withdrawn", async () => {
    const first = await open();
    const second = await joinTo(first);
    await first.users.set("app", APP);
    const subscriber = await connect(second, "app", "pw");
    await subscriber.send("SUBSCRIBE", "news");
    await first.users.set("app", ["resetchannels"]);
    await closed(subscriber);
  });

  it("close anonymous connections on the other members, which may learn of a closed default late", async () => {
    const first = await open();
    const [here, there] = [await connect(first), await connect(await joinTo(first))];
    await first.users.set("default", ["on", "nopass", "-flushall"]);
    expect(await there.send("PING")).toBe("PONG");
    await first.users.set("default", ["off"]);
    await closed(there);
    expect(await here.send("PING")).toBe("PONG");
  });

  it("survive a restart of the whole cluster", async () => {
    const options = { dataDir: await testFolder() };
    const before = await open(options);
    await before.users.set("default", [">secret"]);
    await before.config.set({ maxmemory: "64mb" });
    await before.stop();
    const after = await open(options);
    expect(await errorOf((await connect(after)).send("GET", "k"))).toMatch(/^NOAUTH/);
    const client = await connect(after, "secret");
    expect(await client.send("CONFIG", "GET", "maxmemory")).toEqual(["maxmemory", String(64 * 2 ** 20)]);
  });

  const FILE = "user default on nopass ~* +@all\nuser app on >local ~* +@all\n";

  it("hide local users, whose clients stay only while their password is valid", async () => {
    const first = await open({ aclFile: await aclFile(FILE) });
    const second = await joinTo(first, { aclFile: await aclFile(FILE.replace(">local", ">other")) });
    const [stays, leaves] = [await connect(first, "app", "local"), await connect(second, "app", "other")];
    expect(await (await connect(first)).send("ACL", "SETUSER", "app", "-get")).toBe("OK");
    await closed(leaves);
    expect(await errorOf(stays.send("GET", "k"))).toMatch(/^NOPERM/);
    expect((await first.status()).differences).toBeUndefined();
  });

  it("are saved by ACL SAVE, and an edit of the file that could have no effect is refused", async () => {
    const path = await aclFile(FILE);
    const admin = await connect(await open({ aclFile: path }));
    await admin.send("ACL", "SETUSER", "other", ...APP);
    await admin.send("ACL", "DELUSER", "app");
    expect([await admin.send("ACL", "SAVE"), await admin.send("ACL", "LOAD")]).toEqual(["OK", "OK"]);
    const saved = readFileSync(path, "utf8");
    expect(saved.match(/^user \w+/gm)).toEqual(["user default", "user other"]);
    for (const text of [saved.replace(/^user other.*/m, ""), `${saved}user app on >again\n`]) {
      writeFileSync(path, text);
      expect(await errorOf(admin.send("ACL", "LOAD"))).toMatch(/belongs to the cluster/);
    }
  });

  it("stay deleted although ACL files define them", async () => {
    const options = { aclFile: await aclFile(FILE) };
    const first = await open();
    const second = await joinTo(first, options);
    const [admin, app] = [await connect(first), await connect(second, "app", "local")];
    expect([await admin.send("ACL", "DELUSER", "app"), await admin.send("ACL", "DELUSER", "app")]).toEqual([
      1, 0,
    ]);
    await closed(app);
    for (const node of [second, await joinTo(first, options)]) {
      const client = await connect(node);
      expect(await errorOf(client.send("AUTH", "app", "local"))).toMatch(/^WRONGPASS/);
      expect([await client.send("ACL", "USERS"), node.users.list()]).toEqual([["default"], []]);
    }
    await admin.send("ACL", "SETUSER", "app", ...APP);
    expect(await errorOf((await connect(second)).send("AUTH", "app", "local"))).toMatch(/^WRONGPASS/);
    await connect(second, "app", "pw");
  });

  it("lose their connections on all members by CLIENT KILL", async () => {
    const first = await open();
    const nodes = [first, await joinTo(first), await joinTo(first)];
    await joinTo(first, { respPort: null });
    await first.users.set("app", APP);
    const clients = await Promise.all(nodes.map((node) => connect(node, "app", "pw")));
    const [admin, other] = [await connect(first), await connect(nodes[1])];
    expect(await admin.send("CLIENT", "KILL", "USER", "app")).toBe(3);
    await Promise.all(clients.map(closed));
    const [, address] = /\baddr=(\S+)/.exec(await other.send("CLIENT", "INFO"));
    expect(await admin.send("CLIENT", "KILL", address)).toBe("OK");
    await closed(other);
    expect(await errorOf(admin.send("CLIENT", "KILL", address))).toBe("ERR No such client");
  });

  it("do not lock out the clients of the default user by a rule about something else", async () => {
    const admin = await connect(await open());
    await admin.send("ACL", "SETUSER", "root", ...ADMIN);
    expect(await errorOf(admin.send("ACL", "SETUSER", "default", "-flushall"))).toMatch(
      />password, or nopass/,
    );
    expect(await admin.send("ACL", "SETUSER", "default", "nopass", "-flushall")).toBe("OK");
  });

  it("are not parsed or compared again when another one changes", async () => {
    const node = await open();
    for (const name of ["one", "other"]) await node.users.set(name, APP);
    await node.users.set("root", ADMIN);
    await node.users.set("default", ["off"]);
    const spies = [vi.spyOn(User.prototype, "apply"), vi.spyOn(User.prototype, "equals")];
    onTestFinished(() => vi.restoreAllMocks());
    expect((await http(node, "/users/set", { name: "one", rules: ["off"] }, "root:root")).status).toBe(200);
    expect(new Set(spies.flatMap(({ mock }) => mock.contexts.map(({ name }) => name)))).toEqual(
      new Set(["one"]),
    );
  });

  it("refuse invalid changes whole, without showing what may be a password", async () => {
    const node = await open();
    await expect(node.users.set("app", ["on", "+nonsense"])).rejects.toThrow(/'\+nonsense': Unknown command/);
    await expect(node.users.set("app", ["on", "hunter2"])).rejects.toThrow(
      /modifier number 2: Syntax error$/,
    );
    await expect(node.users.set("a b", ["on"])).rejects.toThrow(RangeError);
    await expect(node.users.set("app", "on")).rejects.toThrow(TypeError);
    await node.users.set("large", [`~${"k".repeat(200_000)}`]);
    await expect(node.users.set("app", [`~${"k".repeat(100_000)}`])).rejects.toThrow(/at most/);
    await expect(node.users.set("app", [`~${"k".repeat(300_000)}`])).rejects.toThrow(/at most/);
    expect(node.users.list().map(({ name }) => name)).toEqual(["large"]);
  });
});

describe("a node that joins a cluster with users", () => {
  async function closedCluster(options = {}) {
    const node = await open(options);
    await node.users.set("admin", ADMIN);
    await node.users.set("default", ["off"]);
    return node;
  }

  /** A node whose seed does not exist. It joins once the cluster invites it. */
  async function waitingNode() {
    const [port, respPort, httpPort, nowhere] = await freePorts(4);
    const opened = open({ port, respPort, httpPort, seeds: [`127.0.0.1:${nowhere}`], bootstrap: "never" });
    await waitUntil("the ports are open", 5_000, () => fetch(`http://127.0.0.1:${httpPort}/healthz`));
    return { opened, port, respPort, httpPort };
  }

  it("answers the clients that connect first by the cluster's users", async () => {
    const cluster = await closedCluster();
    const { opened, port, respPort } = await waitingNode();
    const signIn = (await connect(respPort)).send("AUTH", "admin", "root");
    const anonymous = (await connect(respPort)).send("ECHO", "in");
    await cluster.join([`127.0.0.1:${port}`]);
    await opened;
    expect(await signIn).toBe("OK");
    expect(await errorOf(anonymous)).toMatch(/^NOAUTH/);
  });

  it("withdraws what it granted while it found no cluster", async () => {
    const cluster = await closedCluster();
    const { opened, port, respPort, httpPort } = await waitingNode();
    const early = await connect(respPort);
    expect(await errorOf(early.send("ACL", "SETUSER", "backdoor", ...ADMIN))).toMatch(/^CLUSTERDOWN/);
    const slowPut = request({
      port: httpPort,
      host: "127.0.0.1",
      method: "PUT",
      path: "/kv/k",
      headers: { expect: "100-continue" },
    });
    await new Promise((resolve) => slowPut.on("continue", resolve));
    await cluster.join([`127.0.0.1:${port}`]);
    await opened;
    await closed(early);
    expect(await errorOf((await connect(respPort)).send("AUTH", "backdoor", "root"))).toMatch(/^WRONGPASS/);
    const response = await new Promise((resolve) => slowPut.on("response", resolve).end("value"));
    expect(response.resume().statusCode).toBe(401);
  });

  it("withdraws what it granted in the cluster that it gave up", async () => {
    const [cluster, node] = [await closedCluster(), await open()];
    const early = await connect(node);
    expect(await early.send("ACL", "SETUSER", "backdoor", ...ADMIN)).toBe("OK");
    await node.join([cluster.clusterAddress]);
    await closed(early);
    expect(await errorOf((await connect(node)).send("AUTH", "backdoor", "root"))).toMatch(/^WRONGPASS/);
  });

  it("grants nothing lasting before it has read the users of its backup", async () => {
    const [backupTo, restoreFrom] = [await testFolder(), join(await testFolder(), "late")];
    await (await closedCluster({ backupTo })).close();
    const [respPort, port] = await freePorts(2);
    const events = [];
    const opened = open(
      { respPort, httpPort: port, restoreFrom },
      { onEvent: ({ type }) => events.push(type) },
    );
    await waitUntil("the cluster is founded", 30_000, () => events.includes("founded"));
    const early = await connect(respPort);
    expect(await errorOf(early.send("ACL", "SETUSER", "backdoor", ...ADMIN))).toMatch(/^CLUSTERDOWN/);
    for (const [path, body] of [
      ["/users/set", { name: "default", rules: ["on", "nopass"] }],
      ["/config", { "max-entries": 1 }],
    ])
      expect.soft((await http({ httpAddress: { port } }, path, body)).body.code).toBe("CREMA_NOT_READY");

    symlinkSync(backupTo, restoreFrom);
    const node = await opened;
    await closed(early);
    expect(await errorOf((await connect(node)).send("AUTH", "backdoor", "root"))).toMatch(/^WRONGPASS/);
    await connect(node, "admin", "root");
  });
});

describe("cluster configuration", () => {
  it("overrides the options of present and later nodes, until it is removed", async () => {
    const first = await open({ maxMemoryBytes: 32 * 2 ** 20 });
    await first.config.set({
      maxmemory: "8mb",
      "maxmemory-policy": "ALLKEYS-LFU",
      "hash-max-ziplist-entries": 7,
    });
    const second = await joinTo(first, { maxMemoryBytes: 16 * 2 ** 20 });
    for (const node of [first, second]) {
      expect(await configOf(node, "maxmemory")).toBe(String(8 * 2 ** 20));
      expect(await configOf(node, "maxmemory-policy")).toBe("allkeys-lfu");
      expect(await configOf(node, "hash-max-listpack-entries")).toBe("7");
    }
    expect((await first.status()).differences).toBeUndefined();
    await second.config.set({ maxmemory: null });
    expect((await first.status()).differences).toEqual([
      {
        name: "maxmemory",
        values: expect.arrayContaining([
          { value: String(32 * 2 ** 20), nodes: [first.nodeId] },
          { value: String(16 * 2 ** 20), nodes: [second.nodeId] },
        ]),
      },
    ]);
  });

  it("is obeyed by a node without ports", async () => {
    const node = await open({ respPort: null, httpPort: null });
    await node.config.set({
      "max-entries": 5,
      "maxmemory-policy": "noeviction",
      "notify-keyspace-events": "E$",
    });
    const events = node.subscribe("__keyevent@0__:set");
    await events.started;
    const fill = async () => {
      for (let at = 0; at < 20; at++) await node.put(`key:${at}`, "value");
    };
    await expect(fill()).rejects.toMatchObject({ code: "CREMA_CAPACITY" });
    for await (const { message } of events) {
      expect(String(message)).toMatch(/^key:/);
      break;
    }
  });

  it("refuses unknown, fixed and invalid parameters, and changes none of the others", async () => {
    const node = await open();
    for (const values of [{ nonsense: 1 }, { databases: 16 }, { requirepass: "" }, { maxmemory: "much" }])
      await expect(node.config.set({ "slowlog-max-len": 3, ...values })).rejects.toThrow(RangeError);
    expect(node.config.list().filter(({ clusterValue }) => clusterValue !== null)).toEqual([]);
  });

  it("limits scripts on one shard and across shards by script-max-steps", async () => {
    const node = await open();
    const client = await connect(node);
    const script =
      "for _, key in ipairs(KEYS) do redis.call('incr', key) end for i = 1, 50000 do end return redis.call('get', 'a')";
    const run = (keys) => client.send("EVAL", script, `${keys.length}`, ...keys);
    await expect(node.config.set({ "script-max-steps": 5 })).rejects.toThrow("between 1000 and");
    await node.config.set({ "script-max-steps": 20_000 });
    for (const keys of ["a", "abcdef"])
      expect(await errorOf(run(keys))).toContain("script-max-steps is 20000 (rolled back");
    await node.config.set({ "script-max-steps": null });
    expect([await run("a"), await run("abcdef")]).toEqual(["1", "2"]);
  });

  it("takes ACL SETUSER, ACL DELUSER and CONFIG SET, except for the limits of one machine", async () => {
    const first = await open();
    const second = await joinTo(first);
    const client = await connect(first);
    expect(await client.send("ACL", "SETUSER", "app", ...APP)).toBe("OK");
    expect(await client.send("CONFIG", "SET", "maxclients", "300")).toBe("OK");
    expect(await client.send("ACL", "SETUSER", "app", "~more:*")).toBe("OK");
    expect(await client.send("CONFIG", "SET", "slowlog-max-len", "4", "databases", "16")).toBe("OK");
    expect(await errorOf(client.send("CONFIG", "SET", "maxmemory", "much"))).toMatch(
      /must be a memory value/,
    );
    expect(await errorOf(client.send("ACL", "SETUSER", "app", "+nonsense"))).toMatch(
      /^ERR Error in ACL SETUSER/,
    );
    expect(await (await connect(second, "app", "pw")).send("SET", "more:1", "x")).toBe("OK");
    expect(await configOf(second, "slowlog-max-len")).toBe("4");

    expect(await client.send("ACL", "DELUSER", "app", "nobody")).toBe(1);
    expect((await second.status()).differences.map(({ name }) => name)).toEqual(["maxclients"]);
    expect(await client.send("ACL", "USERS")).toEqual(["default"]);
  });

  it("warns a joining node of founding options that have no effect", async () => {
    const lines = [];
    await joinTo(
      await open(),
      { shards: 64, replicationFactor: 5 },
      { onLog: (_, line) => lines.push(line) },
    );
    expect(lines.filter((line) => line.includes("has no effect"))).toEqual([
      "--shards 64 has no effect: the cluster has 2, which 'crema reshard' changes",
      "--replication-factor 5 has no effect: the cluster has 3, which 'crema reshard' changes",
    ]);
  });
});

describe("a confirmed setting", () => {
  it.each([false, true])(
    "noeviction holds on every leader, until it is unset (in MULTI: %s)",
    async (inMulti) => {
      const first = await open({ preset: "cache", maxEntries: 20 });
      const second = await joinTo(first, { maxEntries: 20 });
      const client = await connect(second);
      if (inMulti) await client.send("MULTI");
      await client.send("CONFIG", "SET", "maxmemory-policy", "noeviction", "maxclients", "77");
      if (inMulti) expect(await client.send("EXEC")).toEqual(["OK"]);
      const stored = [];
      for (let at = 0; at < 60; at++)
        if ((await client.send("SET", `key:${at}`, "x")) === "OK") stored.push(`key:${at}`);
      expect(stored.length).toBeLessThan(60);
      expect(await client.send("EXISTS", ...stored)).toBe(stored.length);
      expect(await configOf(first, "maxclients")).not.toBe("77");
      await first.config.set({ "maxmemory-policy": null });
      expect(await configOf(second, "maxmemory-policy")).toBe("allkeys-lfu");
    },
  );

  it("is reported wherever it overrides a flag, also by a later node without ports", async () => {
    const first = await open({ evictionPolicy: "lfu", slowRequestMs: 0, keyspaceEvents: "AKE" });
    const overrides = async () =>
      (await first.status()).problemList
        .filter(({ kind }) => kind === "flag-overridden")
        .map(({ text }) => text);
    expect(await overrides()).toEqual([]);
    await first.config.set({ maxmemory: "64mb", "maxmemory-policy": "allkeys-lfu" });
    const warnings = [];
    const small = await joinTo(
      first,
      {
        respPort: null,
        httpPort: null,
        maxMemoryBytes: 8_000_000,
        slowRequestMs: 7,
        slowRequestsKept: 3,
      },
      { onLog: (level, line) => level === "warn" && line.includes("in force") && warnings.push(line) },
    );
    expect(warnings).toEqual([
      expect.stringMatching(
        /^--max-memory 8000000 .* cluster setting maxmemory is 67108864, which raises the limit/,
      ),
    ]);
    expect(await overrides()).toEqual(warnings.map((line) => `node ${small.nodeId}: ${line}`));
    expect(small.config.list().flatMap((each) => each.overriddenFlag ?? [])).toEqual([
      "--max-memory 8000000",
    ]);

    await first.config.set({ maxmemory: null, "maxmemory-policy": null });
    await (await connect(first)).send("CONFIG", "SET", "notify-keyspace-events", "");
    expect(await overrides()).toEqual([
      expect.stringMatching(/--eviction lfu .* noeviction. Remove or change the flag/),
      expect.stringMatching(/--keyspace-events AKE .* cluster setting/),
    ]);
  });

  it.each([{}, { preset: "cache" }])(
    "the key hash crc16 enables cluster mode on a joiner, with %j",
    async (given) => {
      const joiner = await joinTo(await open({ keyHash: "crc16", ...given }));
      expect(await configOf(joiner, "cluster-enabled")).toBe("yes");
    },
  );

  it("cluster-enabled gives every port one identity", async () => {
    const first = await open({ clusterEnabled: "yes" });
    const operator = await connect(await joinTo(first));
    const disabled = "ERR This instance has cluster support disabled";
    expect(await errorOf(operator.send("CLUSTER", "INFO"))).toBe(disabled);
    const client = await connect(first);
    await client.send("MSET", ...Array.from({ length: 40 }, (_, at) => [`key:${at}`, "x"]).flat());
    await waitUntil("both nodes have slots", 10_000, async () =>
      expect(await client.send("CLUSTER", "SLOTS")).toHaveLength(2),
    );
    const identity = async () => {
      const hello = await client.send("HELLO");
      let [cursor, found] = ["0", 0];
      do {
        const [next, keys] = await client.send("SCAN", cursor);
        [cursor, found] = [next, found + keys.length];
      } while (cursor !== "0");
      return [
        (await client.send("INFO")).match(/(?<=redis_mode:|cluster_enabled:)\w+/g).join(),
        hello[hello.indexOf("mode") + 1],
        await configOf(first, "cluster-enabled"),
        await errorOf(client.send("CLUSTER", "SLOTS")),
        found === 40,
      ];
    };
    await operator.send("CONFIG", "SET", "cluster-enabled", "YES");
    expect(await identity()).toEqual(["cluster,1", "cluster", "yes", undefined, false]);
    await first.config.set({ "cluster-enabled": "no", "scan-scope": "node" });
    expect(await identity()).toEqual(["standalone,0", "standalone", "no", disabled, true]);
    await first.config.set({ "cluster-enabled": null, "scan-scope": null });
    expect(await identity()).toEqual(["cluster,1", "cluster", "yes", undefined, false]);
    expect(await errorOf(operator.send("CONFIG", "SET", "cluster-enabled", "auto"))).toMatch(/must be 'yes'/);
  });
});

describe("the HTTP routes for settings", () => {
  it("need the rights of ACL and CONFIG, not merely crema|manage", async () => {
    const node = await open();
    await node.users.set("ops", ["on", ">pw", "+crema|manage", "+crema|status"]);
    for (const [path, body] of [
      ["/users"],
      ["/config"],
      ["/users/set", { name: "ops", rules: ["+@all"] }],
      ["/users/delete", { name: "ops" }],
      ["/config", { maxmemory: "1mb" }],
    ])
      expect((await http(node, path, body, "ops:pw")).status).toBe(403);
  });

  it("refuse malformed bodies, and a change that would lock every administrator out", async () => {
    const node = await open();
    for (const body of [{}, { name: "a" }, { name: 1, rules: [] }, { name: "a", rules: [1] }])
      expect((await http(node, "/users/set", body)).status).toBe(400);
    for (const body of [{}, { maxmemory: [] }, { nonsense: "1" }])
      expect((await http(node, "/config", body)).status).toBe(400);
    const lockOut = { name: "default", rules: ["off"] };
    expect((await http(node, "/users/set", lockOut)).body.message).toMatch(/no user could manage users/);
    await http(node, "/users/set", { name: "ädmin", rules: ADMIN });
    expect((await http(node, "/users/set", lockOut)).status).toBe(200);
    expect(node.users.list().map(({ name }) => name)).toEqual(["default", "ädmin"]);
    expect((await http(node, "/users")).status).toBe(401);
  });
});

describe("read leases", () => {
  it("serve every interface, keep the order of a pipeline, and follow the cluster setting", async () => {
    const node = await open({ readLeases: true, shards: 1 });
    const client = await connect(node);
    const text = async (path) => (await fetch(`http://127.0.0.1:${node.httpAddress.port}${path}`)).text();
    const leasedReads = async () =>
      Number(/^crema_leased_reads_total\S* (\d+)/m.exec(await text("/metrics"))[1]);
    const readsLeased = (count) =>
      waitUntil(`${count} reads are leased`, 20_000, async () => {
        const before = await leasedReads();
        const replies = [
          await client.send("GET", "key"),
          await client.send("HGET", "hash", "field"),
          ...(await client.send("MGET", "key", "key")),
          await node.consistentGet("key"),
          await text("/kv/key"),
        ];
        expect(replies).toEqual(Array(6).fill("a"));
        expect((await leasedReads()) - before).toBe(count);
      });
    const large = "x".repeat(100_000);
    await client.send("SET", "key", "a");
    await client.send("HSET", "hash", "field", "a", "large", large);
    await readsLeased(5);

    const pipeline = [
      "GET key",
      "HGET hash large",
      "GET hash",
      "GET key",
      "SET key b",
      "GET key",
      "SET key a",
    ];
    const replies = await Promise.all(pipeline.map((line) => client.send(...line.split(" "))));
    expect(replies).toEqual([
      "a",
      large,
      expect.objectContaining({ message: expect.stringMatching(/^WRONGTYPE/) }),
      "a",
      "OK",
      "b",
      "OK",
    ]);
    await client.send("SETRANGE", "long", `${17 << 20}`, "x");
    await readsLeased(5);
    expect((await node.consistentGet("long")).length).toBe((17 << 20) + 1);

    await expect(node.config.set({ "read-leases": "maybe" })).rejects.toThrow("'yes' or 'no'");
    await node.config.set({ "read-leases": "no" });
    await readsLeased(0);
    expect(JSON.stringify((await http(node, "/config")).body)).toContain('"overriddenFlag":"--read-leases"');
  });
});
