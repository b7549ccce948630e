/** A node without a majority cannot learn that a user was deleted, so it refuses the cluster's users on every port. */
// @tier full-timing
import { once } from "node:events";
import { connect } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import { STALE_MS_MAX } from "../../../src/foundation/base/staleness.ts";
import { waitUntil } from "../../integration/wait-until.ts";
import { LoginCluster } from "../../library/client/login-cluster.ts";
import { RespClient } from "../../support/resp-client.ts";

const SUSPENDED = expect.stringContaining("cannot confirm that the user still has access");

async function startCluster() {
  const cluster = new LoginCluster();
  onTestFinished(async () => {
    await Promise.all(cluster.nodes.splice(0).map(({ shutdown }) => shutdown.terminate()));
    await cluster.close();
  });
  for (let count = 0; count < 3; count++) await cluster.add({ shards: 2, changesPort: 0, httpPort: 0 });
  const [first] = cluster.nodes;
  const hasThreeVoters = ({ raft: { configuration } }) =>
    configuration.voters.length === 3 && configuration.votersOutgoing.length === 0;
  await waitUntil("three voters", 60_000, () => [...first.node.groups.groups()].every(hasThreeVoters));
  await first.settings.setUser("intern", ["on", ">intern's", "~*", "&*", "+@all"], "test");
  const redis = async (...login: string[]) => {
    const client = await RespClient.open(first.servers.respAddress.port);
    onTestFinished(() => client.close());
    if (login.length > 0) expect(await client.send("AUTH", ...login)).toBe("OK");
    return client;
  };
  const http = (login: string, method: string, path: string, body?: string) =>
    cluster.https(first, { method, path, auth: login }, body);
  return { cluster, first, redis, http };
}

test("without a majority the cluster's users lose their access, but can recover the cluster", async () => {
  const { cluster, first, redis, http } = await startCluster();
  const [signedIn, subscriber, own] = [
    await redis("intern", "intern's"),
    await redis("intern", "intern's"),
    await redis("root"),
  ];
  await signedIn.send("SET", "salary", "90000");
  await subscriber.send("SUBSCRIBE", "news");
  const client = await cluster.connect("intern", { requestTimeoutMs: 1_000 });
  expect(await client.get("salary", { allowStale: true })).toBe("90000");
  const feed = connect(first.servers.changesAddress.port, "127.0.0.1").on("error", () => {});
  feed.write(`${JSON.stringify({ user: "intern", password: "intern's" })}\n`);
  await once(feed.resume(), "data");
  const feedClosed = once(feed, "close");

  const lost = cluster.nodes.slice(1).map(({ node }) => node.nodeId);
  await Promise.all(cluster.nodes.splice(1).map(({ shutdown }) => shutdown.terminate()));
  await waitUntil("the subscriber is closed", 4 * STALE_MS_MAX, () => subscriber.closed);
  await feedClosed;
  for (const command of [
    ["GET", "salary"],
    ["PUBLISH", "news", "x"],
    ["ACL", "LIST"],
  ])
    expect(await signedIn.send(...command)).toMatchObject({ message: SUSPENDED });
  expect(await (await redis()).send("AUTH", "intern", "intern's")).toMatchObject({ message: SUSPENDED });
  await expect(client.get("salary", { allowStale: true })).rejects.toMatchObject({ retryable: true });
  for (const path of ["/kv/salary?consistency=stale", "/eventual/carts/1", "/users", "/changes"])
    expect(await http("intern:intern's", "GET", path), path).toEqual({ status: 503, text: SUSPENDED });

  // The node's own users keep what needs no majority.
  expect(await own.send("PUBLISH", "news", "x")).toBe(0);
  expect(await http("default:root", "GET", "/kv/salary?consistency=stale")).toEqual({
    status: 200,
    text: "90000",
  });
  expect((await http("default:root", "GET", "/kv/salary?consistency=local")).status).toBeGreaterThan(500);
  expect((await http("default:root", "PUT", "/eventual/carts/1?level=none", "full")).status).toBeLessThan(
    300,
  );

  expect((await http("intern:intern's", "GET", "/status")).status).toBe(200);
  expect((await http("intern:wrong", "GET", "/status")).status).toBe(401);
  await waitUntil("the recovery is accepted", 60_000, async () => {
    const { status } = await http("intern:intern's", "POST", "/admin/recover", JSON.stringify({ lost }));
    return status === 200;
  });
  await waitUntil(
    "the connection works again",
    30_000,
    async () => (await signedIn.send("GET", "salary")) === "90000",
  );
}, 120_000);

test("a healthy cluster refuses nobody after its process was blocked for longer than the bound", async () => {
  const { cluster, redis, http } = await startCluster();
  const signedIn = await redis("intern", "intern's");
  const client = await cluster.connect("intern", { requestTimeoutMs: 30_000 });
  await signedIn.send("SET", "salary", "90000");
  await signedIn.send("READONLY");
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, STALE_MS_MAX + 200);
  expect(
    await Promise.all([
      signedIn.send("GET", "salary"),
      client.get("salary"),
      http("intern:intern's", "GET", "/kv/salary?consistency=local"),
    ]),
  ).toEqual(["90000", "90000", { status: 200, text: "90000" }]);
}, 120_000);
