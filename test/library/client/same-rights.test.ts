/** An action needs the same ACL rules on every interface that offers it. */
// @tier full-timing

import { once } from "node:events";
import { readFileSync } from "node:fs";
import { request } from "node:https";
import { connect } from "node:net";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import type { CremaClient } from "../../../src/crema-client.ts";
import { CremaReplica } from "../../../src/index.ts";
import { waitUntil } from "../../integration/wait-until.ts";
import { Receiver } from "../../servers/export/receiver.ts";
import { RespClient } from "../../support/resp-client.ts";
import { LoginCluster, SECRET } from "./login-cluster.ts";

const cluster = new LoginCluster();
let root: CremaClient;
let replica: CremaReplica;
const servers = () => cluster.nodes[0].servers;

beforeAll(async () => {
  await cluster.add({ shards: 1, httpPort: 0, changesPort: 0 });
  root = await cluster.connect("default");
  await root.put("app:fed", "1");
  const { cert: serverCert, key: serverKey } = cluster.certificate;
  const own = { respPort: 0, httpPort: 0, password: "root", insecure: true, serverCert, serverKey };
  replica = await CremaReplica.open({ replicaOf: cluster.addresses, secret: SECRET, ...own });
});
afterAll(async () => {
  await replica.close();
  await cluster.close();
});

async function ask({ respAddress }, user: string, args: string[]) {
  const client = await RespClient.open(respAddress.port);
  onTestFinished(() => client.close());
  await client.ask("AUTH", user, cluster.optionsOf(user).password);
  return client.ask(...args);
}

async function respond({ httpAddress }, user: string, route: string) {
  const [method, path] = route.split(" ");
  const trust = { ca: readFileSync(cluster.authority.cert), servername: "cache.test" };
  const sent = request({ ...httpAddress, ...trust, method, path, auth: `${user}:${user}'s` });
  const [response] = await once(sent.end(), "response");
  if (response.statusCode >= 400) throw new Error((await response.toArray()).join(""));
  return response;
}

// Each way resolves with false if it omits forbidden data, and rejects if it is refused.
const redis =
  (line: string, at = servers) =>
  (user) =>
    ask(at(), user, line.split(" "));
const script = (line: string) => (user) =>
  ask(servers(), user, ["EVAL", "return redis.call(unpack(ARGV))", "0", ...line.split(" ")]);
const http =
  (route: string, at = servers) =>
  async (user) =>
    (await respond(at(), user, route)).toArray();
const typed = (call) => async (user) => {
  const client = await cluster.connect(user);
  await call(client).finally(() => client.close());
};
const command = (line: string) => ({ redis: redis(line), script: script(line) });
const read = (line: string, route: string) => ({
  ...command(line),
  http: http(route),
  replicaRedis: redis(line, () => replica),
  replicaHttp: http(route, () => replica),
});

const FEEDS = {
  typed: typed(async (client) => {
    for await (const { consistent } of client.changes({ prefix: "app:" })) if (consistent) return;
  }),
  async http(user) {
    let text = "";
    for await (const chunk of await respond(servers(), user, "GET /changes?prefix=app:")) {
      text += chunk;
      if (text.includes('"consistent":true')) break;
    }
    return text.includes("app:fed");
  },
  async export(user) {
    const receiver = new Receiver(connect(servers().changesAddress), {
      user,
      password: `${user}'s`,
      prefix: "app:",
    });
    const { error } = await waitUntil(
      "the snapshot ends",
      20_000,
      () => receiver.messages.find((each) => each.consistent || each.error) ?? null,
    );
    if (error !== undefined) throw new Error(error.message);
    return receiver.keys.includes("app:fed");
  },
  async replica(user) {
    const { nodes, password, serverCa, serverName } = cluster.optionsOf(user);
    const login = {
      replicaUser: user,
      replicaPassword: password,
      replicaServerCa: serverCa,
      replicaServerName: serverName,
    };
    const follower = await CremaReplica.open({ replicaOf: nodes, replicaPrefixes: ["app:"], ...login });
    onTestFinished(() => follower.close());
    return follower.peek("app:fed") === "1";
  },
};

let users = 0;
describe.each([
  ["get", "R", { ...read("GET app:k", "GET /kv/app:k"), typed: typed((client) => client.get("app:k")) }],
  [
    "set",
    "W",
    {
      ...command("SET app:k 1"),
      http: http("PUT /kv/app:k"),
      typed: typed((client) => client.put("app:k", "1")),
    },
  ],
  [
    "del",
    "W",
    {
      ...command("DEL app:k"),
      http: http("DELETE /kv/app:k"),
      typed: typed((client) => client.delete("app:k")),
    },
  ],
  ["incrby", "RW", { ...command("INCRBY app:k 1"), typed: typed((client) => client.increment("app:k")) }],
  [
    "pexpire",
    "W",
    { ...command("PEXPIRE app:k 900000"), typed: typed((client) => client.expire("app:k", 900_000)) },
  ],
  [
    "hset",
    "W",
    { ...command("HSET app:h f v"), typed: typed((client) => client.hash("app:h").set("f", "v")) },
  ],
  ["sync", "R", FEEDS],
])("%s with access %s", (right, access, ways) => {
  it.each([
    [`+${right} %${access}~app:*`, true],
    [`+@all -${right} ~*`, false],
    ["+@all ~other:*", false],
    [`+@all %${access === "R" ? "W" : "R"}~app:*`, false],
  ])("is allowed by %s: %s", async (rules, isAllowed) => {
    const user = `user${++users}`;
    for (const target of [servers(), replica])
      await ask(target, "default", [
        "ACL",
        "SETUSER",
        user,
        "on",
        `>${user}'s`,
        "+eval",
        ...rules.split(" "),
      ]);
    for (const [name, way] of Object.entries(ways)) {
      await root.put("app:k", "1");
      if (name.startsWith("replica")) await replica.catchUp();
      const outcome = await way(user).then(
        (result) => result !== false,
        (error) =>
          /NOPERM|user executing the script can't|permission denied/.test(error.message) ? false : error,
      );
      expect.soft(outcome, name).toBe(isAllowed);
    }
  });
});

it.each([
  ["+@pubsub &news &news:*", true],
  ["+@all -@pubsub &*", false],
  ["+@all &new &news:?", false],
])("messages are allowed by %s: %s", async (rules, isAllowed) => {
  const user = `user${++users}`;
  await ask(servers(), "default", ["ACL", "SETUSER", user, "on", `>${user}'s`, ...rules.split(" ")]);
  const hear = (name, channel) =>
    typed(async (client) => {
      const subscription = client.subscribe(name);
      await subscription.started;
      await root.publish(channel, "m");
      expect((await subscription.next()).value.channel).toBe(channel);
    });
  const ways = [
    ...["PUBLISH news m", "SUBSCRIBE news", "PSUBSCRIBE news:*"].map((line) => redis(line)),
    typed((client) => client.publish("news", "m")),
    hear("news", "news"),
    hear({ pattern: "news:*" }, "news:1"),
  ];
  for (const way of ways) {
    if (isAllowed) await way(user);
    else await expect(way(user)).rejects.toThrow(/NOPERM|permission denied/);
  }
});
