/** Clients, hot keys and locks that arise at one member, as the HTTP API, `crema` and the dashboard of another show them. */
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import { ACTIVITY_COMMANDS } from "../../../cli/operator/activity.ts";
import { ClusterHttp } from "../../../cli/operator/cluster-http.ts";
import { PLAIN } from "../../../cli/terminal/colours.ts";
import { CremaClient } from "../../../src/client-index.ts";
import { CremaNode } from "../../../src/index.ts";
import { activityView } from "../../../web/views/activity.ts";
import { RespClient } from "../../support/resp-client.ts";

const SOON = { timeout: 15_000 };
let asked: CremaNode;
let used: CremaNode;
let client: CremaClient;

beforeAll(async () => {
  const options = { port: 0, respPort: 0, httpPort: 0, shards: 2, evictionPolicy: "none" };
  used = await CremaNode.open({ ...options, name: "used" });
  asked = await CremaNode.open({ ...options, seeds: [used.clusterAddress] });
  await asked.waitUntilReady();
  await asked.users.set("app", ["on", ">pw", "~*", "+@all"]);
  await asked.users.set("viewer", [
    "on",
    ">pw",
    "~shop:cart:*",
    "~lock:shop*",
    "%W~secret*",
    "+crema|status",
  ]);
  client = await CremaClient.connect({ nodes: [used.clusterAddress] });
}, 60_000);

afterAll(async () => {
  await client.close();
  await Promise.all([asked.terminate(), used.terminate()]);
});

const request = (path: string, user = "app", node = asked) =>
  fetch(`http://127.0.0.1:${node.httpAddress.port}${path}`, {
    headers: { authorization: `Bearer ${user}:pw` },
  });
const get = async (path: string, user?: string) => (await request(path, user)).json();
const namesOf = (list) => list.map(({ name }) => name);

async function connect(node: CremaNode) {
  const redis = await RespClient.open(node.respAddress.port);
  onTestFinished(() => redis.close());
  await redis.ask("AUTH", "app", "pw");
  return redis;
}

async function expectShown(command: string, text: string) {
  let output = "";
  const cluster = new ClusterHttp(`127.0.0.1:${asked.httpAddress.port}`);
  const context = { cluster, colours: PLAIN, stdout: { write: (more: string) => (output += more) } };
  await ACTIVITY_COMMANDS.find(({ name }) => name === command).run({ flags: {}, positional: {} }, context);
  expect(output).toContain(text);
  const activity = {
    clients: await get("/clients"),
    hotKeys: await get("/hotkeys"),
    locks: await get("/locks"),
  };
  expect(JSON.stringify(activityView({ activity, status: await asked.status() }))).toContain(text);
}

it("lists each kind of client once, with its user, address and rate", async () => {
  const redis = await connect(used);
  await redis.ask("CLIENT", "SETNAME", "billing");
  const active = async () => {
    await Promise.all([
      redis.ask("GET", "a"),
      client.put("b", "x"),
      used.put("c", "x"),
      request("/kv/d", "app", used),
      request("/kv/d"),
    ]);
    const { clients } = await get("/clients");
    return clients
      .map(
        ({ kind, user, address, perSecond }) => `${kind} ${user} ${address.split(":")[0]} ${perSecond > 0}`,
      )
      .sort();
  };
  await expect
    .poll(active, SOON)
    .toEqual(
      ["client null", "embedded null", "http app", "redis app"].map((each) => `${each} 127.0.0.1 true`),
    );
  await expectShown("clients", "billing");
  expect(await get("/clients?limit=1")).toMatchObject({ clients: { length: 1 }, isTruncated: true });
  expect((await request("/clients", "viewer")).status).toBe(403);
});

it("adds up hot keys over members, and shows a user only readable keys, whole prefixes and selectable databases", async () => {
  for (const node of [asked, used]) {
    const redis = await connect(node);
    for (let turn = 0; turn < 20; turn++) await redis.ask("MGET", "secret:1", "shop:cart:1");
    await redis.ask("SELECT", "3");
    for (let turn = 0; turn < 8; turn++) await redis.ask("SET", "shop:cart:other", "x");
  }
  const all = await get("/hotkeys?prefix=shop:");
  expect(all.keys).toMatchObject([
    { name: "shop:cart:1", database: 0, writesPerSecond: 0 },
    { name: "shop:cart:other", database: 3, readsPerSecond: 0 },
  ]);
  expect(namesOf(all.prefixes)).toContain("shop:");
  const { keys, prefixes, isRestricted } = await get("/hotkeys", "viewer");
  expect([isRestricted, all.isRestricted]).toEqual([true, undefined]);
  expect([namesOf(keys), namesOf(prefixes)]).toEqual([["shop:cart:1"], ["shop:cart:"]]);
  await expectShown("hotkeys", "secret:1");
});

it("names the holder and the waiters of a lock, until they have released it", async () => {
  const held = await client.lock("shöp", { ttlMs: 60_000 });
  const other = await used.lock("shop", { ttlMs: 60_000 });
  const waiting = Array.from({ length: 12 }, async () =>
    (await used.lock("shöp", { ttlMs: 60_000 })).release(),
  );
  await expect
    .poll(() => get("/locks"), SOON)
    .toMatchObject({
      missingShards: 0,
      locks: [
        {
          name: "shöp",
          holders: [{ token: held.token, owner: { kind: "client", address: "127.0.0.1" } }],
          waiterCount: 12,
          waiters: Array(10).fill({ token: 0, owner: { kind: "embedded", id: used.nodeId } }),
        },
        { name: "shop" },
      ],
    });
  await expectShown("locks", "2 more");
  expect(namesOf((await get("/locks?prefix=shö")).locks)).toEqual(["shöp"]);
  expect((await get("/locks", "viewer")).locks).toMatchObject([
    { name: "shop", holders: [{ owner: { address: "" } }] },
  ]);
  await Promise.all([held.release(), other.release(), ...waiting]);
  expect((await get("/locks")).locks).toEqual([]);
});

it.each(["0", "-1", "1.5", "1001", "many"])("refuses the limit %s", async (limit) => {
  expect((await request(`/locks?limit=${limit}`)).status).toBe(400);
});

it("names a member that does not respond, and the shards without a report", async () => {
  await used.terminate();
  await expectShown("clients", "No report from used.");
  const { silent, missingShards } = await get("/locks");
  expect(silent).toEqual([used.nodeId]);
  expect(missingShards).toBe(asked.shardLeaders().filter((leader) => leader !== asked.nodeId).length);
});
