/** The TCP export and `GET /changes`, with nodes in this process on real sockets. */
// @tier full-timing
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { connect, createServer } from "node:net";
import { join } from "node:path";
import { connect as connectTls, createServer as createTlsServer } from "node:tls";
import { Redis } from "ioredis";
import { expect, onTestFinished, test } from "vitest";
import { Random } from "../../../src/foundation/base/random.ts";
import { resolveNodeOptions } from "../../../src/foundation/config/options.ts";
import { CremaNode } from "../../../src/index.ts";
import { testFolder } from "../../integration/durability/backup-process.ts";
import { waitUntil } from "../../integration/wait-until.ts";
import { Authority } from "../../support/certificates.ts";
import { Receiver } from "./receiver.ts";

const USERS = `
user default on >root ~* &* +@all
user shop on >shop's ~shop:* +sync
user plain on >plain's ~* +@read
`;

async function openNode(options = {}): Promise<CremaNode> {
  const node = await CremaNode.open({ port: 0, shards: 2, insecure: true, ...options });
  onTestFinished(() => node.close());
  return node;
}

async function usersFile(): Promise<string> {
  const path = join(await testFolder(), "users.acl");
  writeFileSync(path, USERS, { mode: 0o600 });
  return path;
}

const subscribe = (node: CremaNode, request: object | string) =>
  new Receiver(connect(node.changesAddress), request);

async function listening(server): Promise<number> {
  onTestFinished(() => void server.close());
  await once(server.listen(0, "127.0.0.1"), "listening");
  return server.address().port;
}

test("a subscriber gets a snapshot and changes, and resumes from its position with compression", async () => {
  const node = await openNode({ changesPort: 0 });
  await node.put("before", "1");
  const first = subscribe(node, {});
  await first.untilConsistent();
  await node.put("during", "1");
  await first.untilKey("during");
  first.socket.destroy();
  await node.put("after", "1");
  const second = subscribe(node, { from: first.position, compression: "lz4" });
  await second.untilKey("after");
  expect([first.keys, second.keys]).toEqual([["before", "during"], ["after"]]);
  expect([[...first.kinds], [...second.kinds]]).toEqual([[4], [5]]);
});

test("a subscriber needs the token or a user with the right, and gets only that user's keys", async () => {
  const node = await openNode({
    changesPort: 0,
    httpPort: 0,
    respPort: 0,
    aclFile: await usersFile(),
    changesToken: "token",
  });
  await node.transaction(["shop:1", "secret:1"].map((key) => ({ type: "put", key, value: "1" })));
  const refusals = [
    [{}, "NOT_AUTHENTICATED"],
    [{ token: "wrong" }, "NOT_AUTHENTICATED"],
    [{ user: "shop", password: "root" }, "NOT_AUTHENTICATED"],
    [{ user: "plain", password: "plain's" }, "NOT_ALLOWED"],
    [{ user: "shop", password: "shop's", slowWriters: true }, "NOT_ALLOWED"],
  ];
  for (const [request, code] of refusals)
    expect(await subscribe(node, request).error()).toMatchObject({ code });
  const [all, shop] = [
    subscribe(node, { token: "token" }),
    subscribe(node, { user: "shop", password: "shop's" }),
  ];
  await Promise.all([all.untilConsistent(), shop.untilConsistent()]);
  expect([all.keys.sort(), shop.keys]).toEqual([["secret:1", "shop:1"], ["shop:1"]]);

  const get = (query: string, login: string) =>
    fetch(`http://127.0.0.1:${node.httpAddress.port}/changes?${query}`, {
      headers: { authorization: `Basic ${btoa(login)}` },
    });
  expect((await get("", "plain:plain's")).status).toBe(403);
  expect((await get("slowWriters=true", "shop:shop's")).status).toBe(403);
  expect((await get("from=yesterday", "shop:shop's")).status).toBe(400);
  const overHttp = await get("", "shop:shop's");

  const redis = new Redis({ ...node.respAddress, password: "root" });
  onTestFinished(() => redis.disconnect());
  await waitUntil(
    "the feeds have their snapshots",
    10_000,
    () => node.metrics().counters.changes_snapshots_total === 6,
  );
  await redis.acl("SETUSER", "shop", "-sync");
  await node.put("shop:2", "1");
  expect(await shop.error()).toMatchObject({ code: "NOT_ALLOWED" });
  const text = await overHttp.text();
  expect([/secret:1|shop:2/.test(text), text.includes('"NOT_ALLOWED"'), shop.keys]).toEqual([
    false,
    true,
    ["shop:1"],
  ]);
});

test("with a token set, a user without a password is refused", async () => {
  const node = await openNode({ changesPort: 0, changesToken: "token" });
  for (const request of [{}, { user: "default", password: "any" }])
    expect(await subscribe(node, request).error()).toMatchObject({ code: "NOT_AUTHENTICATED" });
});

test("an invalid request gets an error, never a crash", async () => {
  const node = await openNode({ changesPort: 0 });
  for (const request of ["", "[]", "{", "x".repeat(300_000), { compression: "zip" }, { form: "now" }])
    expect(await subscribe(node, request).error()).toMatchObject({ code: "BAD_REQUEST" });
  const random = new Random(43, 1);
  const names = [
    "from",
    "prefix",
    "onGap",
    "slowWriters",
    "batchRecords",
    "batchBytes",
    "batchDelayMs",
    "heartbeatMs",
  ];
  const values = [{}, [1], -1, 1e300, [[]], 0.5];
  for (let round = 0; round < 30; round++) {
    const request = { [names[random.nextBelow(names.length)]]: values[random.nextBelow(values.length)] };
    expect(await subscribe(node, request).error()).toMatchObject({ code: "BAD_REQUEST" });
  }
});

test("with TLS, both modes check the certificate of the other side", async () => {
  const folder = await testFolder();
  const [authority, other] = [new Authority(folder, "authority"), new Authority(folder, "other")];
  const pem = ({ cert, key }) => ({
    cert: readFileSync(cert),
    key: readFileSync(key),
    ca: readFileSync(authority.cert),
  });
  const [own, trusted] = ["node", "receiver"].map((name) => authority.sign(name, "IP:127.0.0.1"));
  const untrusted = other.sign("untrusted", "IP:127.0.0.1");
  const pushed: Receiver[] = [];
  const collector = createTlsServer({ ...pem(untrusted), requestCert: true }, (socket) =>
    pushed.push(new Receiver(socket, {})),
  );
  const refused = once(collector, "tlsClientError");
  const changesTo = `tls://127.0.0.1:${await listening(collector)}`;
  const node = await openNode({
    changesPort: 0,
    changesTo,
    changesTlsCert: own.cert,
    changesTlsKey: own.key,
    changesTlsCa: authority.cert,
  });
  await node.put("key", "1");

  const stranger = new Receiver(connectTls({ ...node.changesAddress, ...pem(untrusted) }), {});
  await new Receiver(connectTls({ ...node.changesAddress, ...pem(trusted) }), {}).untilKey("key");
  await waitUntil("the subscriber is refused", 10_000, () => stranger.socket.destroyed);
  await refused;
  expect([stranger.messages, pushed.flatMap(({ messages }) => messages)]).toEqual([[], []]);
  collector.setSecureContext(pem(trusted));
  await waitUntil("the collector gets the key", 20_000, () => pushed.at(-1)?.keys.includes("key") === true);
});

test("one node pushes to the collector, reconnects, and is succeeded by another", async () => {
  const receivers: Receiver[] = [];
  const position = () => receivers.findLast((each) => each.position)?.position;
  const port = await listening(
    createServer((socket) => receivers.push(new Receiver(socket, { from: position() }))),
  );
  const options = {
    changesTo: `tcp://127.0.0.1:${port}`,
    changesToken: "token",
    changesUser: "shop",
    aclFile: await usersFile(),
  };
  const nodes = [await openNode(options)];
  nodes.push(await openNode({ ...options, seeds: [nodes[0].clusterAddress] }));
  const write = async (node: CremaNode, key: string) => {
    await node.put("secret", "1");
    await node.put(key, "1");
    await waitUntil(`${key} arrives`, 20_000, () => receivers.at(-1)?.keys.includes(key) === true);
  };
  await write(nodes[0], "shop:1");
  await receivers[0].untilConsistent();
  expect(receivers.map(({ messages }) => messages[0].hello.token)).toEqual(["token"]);
  receivers[0].socket.destroy();
  await write(nodes[0], "shop:2");
  const pusher = nodes.find(({ nodeId }) => nodeId === receivers.at(-1).messages[0].hello.node);
  await pusher.leave();
  await write(
    nodes.find((node) => node !== pusher),
    "shop:3",
  );
  expect(receivers.flatMap(({ keys }) => keys)).toEqual(["shop:1", "shop:2", "shop:3"]);
}, 60_000);

test.each([
  [{ changesTo: "collector:9000" }, /tcp:\/\/host:port/],
  [{ changesTo: "tls://collector" }, /tcp:\/\/host:port/],
  [{ changesPort: 0, changesTlsCert: "cert" }, /must be set together/],
  [{ changesPort: 0, changesTlsCa: "ca" }, /needs changesTlsCert/],
  [{ changesTo: "tcp://collector:9000", changesTlsCa: "ca" }, /tls:\/\//],
])("the options %j are refused", (options, message) => {
  expect(() => resolveNodeOptions(options)).toThrow(message);
});
