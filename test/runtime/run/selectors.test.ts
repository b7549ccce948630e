/** ACL selectors on every interface. One set of rules must allow a whole command, so mixing two of them is refused everywhere. */
import { afterAll, beforeAll, expect, it } from "vitest";
import { readUser } from "../../../src/execution/access/cluster-users.ts";
import { Rights } from "../../../src/execution/access/rights.ts";
import { CremaNode } from "../../../src/index.ts";
import { KEYSPACES } from "../../../src/library/eventual-api/keyspace-calls.ts";
import { denialOfMethod } from "../../../src/servers/client-access/call-rights.ts";
import {
  denialOfOp,
  denialOfQuery,
  needsChannel,
  needsPrefix,
} from "../../../src/servers/client-access/request-rights.ts";
import { rightsOf } from "../../../src/servers/redis/command-rights.ts";
import { COMMAND_SPECS } from "../../../src/servers/redis/command-specs.ts";
import { readRightsOf } from "../../../src/streams/changes/stream/read-rights.ts";
import { RespClient, RespError } from "../../support/resp-client.ts";

const RULES =
  "on >pw ~root* +eval +multi +exec +ping (+get +mget +del +sync ~r*e) (+set +mget +del ~w*) (+subscribe &news) (+publish &out) (+strlen ~*) (+crema|status)";
const { user } = readUser("app", RULES, new Rights(rightsOf(COMMAND_SPECS)));
let nodes: CremaNode[];
let admin: RespClient;
let app: RespClient;

async function signIn() {
  const client = await RespClient.open(nodes[1].respAddress.port);
  await client.ask("AUTH", "app", "pw");
  return client;
}

beforeAll(async () => {
  const options = { port: 0, respPort: 0, httpPort: 0, shards: 2 };
  const first = await CremaNode.open(options);
  await first.users.set("app", RULES.split(" "));
  nodes = [first, await CremaNode.open({ ...options, seeds: [first.clusterAddress] })];
  [admin, app] = [await RespClient.open(first.respAddress.port), await signIn()];
}, 60_000);

afterAll(() => Promise.all(nodes.map((node) => node.terminate())));

const succeeds = async (reply) => !((await reply) instanceof RespError);

it.each([
  ["GET rate", true],
  ["SET w 1", true],
  ["MGET w1 w2", true],
  ["PUBLISH out x", true],
  ["GET w", false],
  ["GET root", false],
  ["SET rate 1", false],
  ["MGET rate w", false],
  ["PUBLISH news x", false],
])("%s is allowed: %s, directly, in a script, in a transaction and in a dry run", async (line, isAllowed) => {
  const args = line.split(" ");
  expect(await succeeds(app.send(...args))).toBe(isAllowed);
  expect(await succeeds(app.send("EVAL", "return redis.call(unpack(ARGV))", "0", ...args))).toBe(isAllowed);
  await Promise.all([app.send("MULTI"), app.send(...args)]);
  expect(await succeeds(app.send("EXEC"))).toBe(isAllowed);
  expect((await admin.send("ACL", "DRYRUN", "app", ...args)) === "OK").toBe(isAllowed);
});

it.each([
  ["PUT", "/kv/w", true],
  ["GET", "/kv/rate", true],
  ["GET", "/status", true],
  ["GET", "/kv/w", false],
  ["PUT", "/kv/rate", false],
])("HTTP %s %s is allowed: %s", async (method, path, isAllowed) => {
  const { status } = await fetch(`http://127.0.0.1:${nodes[1].httpAddress.port}${path}`, {
    method,
    headers: { authorization: "Bearer app:pw" },
  });
  expect(isAllowed ? [200, 201, 204, 404] : [403]).toContain(status);
});

it.each([
  ["get", (key) => denialOfQuery(user, { type: "get", key }), "rate", "w"],
  ["put", (key) => denialOfOp(user, { type: "set", key }), "w", "rate"],
  ["delete", (key) => denialOfOp(user, { type: "delete", keys: ["w", key] }), "w2", "rate"],
  ["prefix", (prefix) => needsPrefix(user, "del", prefix, "write"), "w", "root"],
  ["subscribe", (name) => needsChannel(user, "subscribe", name, false), "news", "out"],
  ["eventual get", (keyspace) => denialOfMethod(user, KEYSPACES.name, ["get", keyspace, "e"]), "r", "w"],
])("a CremaClient's %s needs one set of rules", (_name, denialOf, allowed, forbidden) => {
  expect([denialOf(allowed), denialOf(forbidden)]).toEqual([null, expect.stringContaining("is required")]);
});

it("the change stream and Redis replicas get only the keys of rules with +sync", async () => {
  expect(["rate", "root", "w"].filter(readRightsOf(user).mayReadKey)).toEqual(["rate"]);
  await expect(app.ask("SYNC")).rejects.toThrow("needs read access to all keys");
});

it("lists selectors, names the furthest refusal, and refuses malformed ones without a change", async () => {
  await admin.ask("ACL", "SETUSER", "local", "( +mget", "%R~a", ")");
  for (const [rule, error] of [
    ["(+get", "Unmatched parenthesis in acl selector starting at '(+get'."],
    ["(on)", "modifier '(on)': Syntax error"],
    ["((+get))", "Syntax error"],
    ["(~a) ~* +get)", "Syntax error"],
  ])
    await expect(admin.ask("ACL", "SETUSER", "local", "clearselectors", rule)).rejects.toThrow(error);
  expect((await admin.ask("ACL", "GETUSER", "local")).at(-1)).toEqual([
    ["commands", "-@all +mget", "keys", "%R~a", "channels", ""],
  ]);
  expect(await admin.ask("ACL", "DRYRUN", "local", "MGET", "a", "b")).toContain("'b' key");
  await admin.ask("ACL", "SETUSER", "local", "reset");
  expect((await admin.ask("ACL", "GETUSER", "local")).at(-1)).toEqual([]);
});

it("a subscriber stays until its selector is removed", async () => {
  const subscriber = await signIn();
  await subscriber.ask("SUBSCRIBE", "news");
  await nodes[0].users.set("app", ["+echo"]);
  expect(await subscriber.ask("PING")).toEqual(["pong", ""]);
  await nodes[0].users.set("app", ["clearselectors"]);
  await expect.poll(() => subscriber.closed, { timeout: 10_000 }).toBe(true);
  expect(await succeeds(app.send("EVAL", "return redis.call('get', 'rate')", "0"))).toBe(false);
});
