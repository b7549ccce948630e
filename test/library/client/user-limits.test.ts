/** What a node does with frames that `CremaClient` never sends, on a connection with a user login. */
// @tier full-timing

import { once } from "node:events";
import { readFileSync } from "node:fs";
import { connect as connectPlainly, createServer } from "node:net";
import { setImmediate as nextTurn } from "node:timers/promises";
import { connect } from "node:tls";
import { afterAll, beforeAll, expect, test } from "vitest";
import type { ClusterNode } from "../../../src/control/node/cluster-node.ts";
import { clientIds } from "../../../src/execution/access/client-ids.ts";
import { Users } from "../../../src/execution/access/users.ts";
import { guardKeyOf } from "../../../src/foundation/base/computed-keys.ts";
import { nameIn } from "../../../src/foundation/base/databases.ts";
import { Random } from "../../../src/foundation/base/random.ts";
import { ByteReader } from "../../../src/foundation/encoding/byte-reader.ts";
import { ByteWriter } from "../../../src/foundation/encoding/byte-writer.ts";
import { groupKey } from "../../../src/keyspaces/crdt/group-key.ts";
import type { ClusterClient } from "../../../src/library/client/cluster-client.ts";
import { METHODS } from "../../../src/library/eventual-api/keyspace-calls.ts";
import { beginFrame, endFrame } from "../../../src/network/transport/format/frame.ts";
import * as FRAMES from "../../../src/network/transport/format/frame-types.ts";
import { NO_PROOF, writeHello } from "../../../src/network/transport/format/handshake-codec.ts";
import { encodeLogin } from "../../../src/network/transport/format/login-codec.ts";
import { readCallResult, writeCall } from "../../../src/network/transport/format/rpc-codec.ts";
import { openClient } from "../../../src/runtime/run/open-client.ts";
import { USER_METHODS } from "../../../src/servers/client-access/call-rights.ts";
import { USER_OPS, USER_QUERIES } from "../../../src/servers/client-access/request-rights.ts";
import { ClientLogins } from "../../../src/servers/redis/client-logins.ts";
import { logOpSpecOfTag } from "../../../src/storage/shard/log-op-table.ts";
import { querySpecOfTag } from "../../../src/storage/shard/query-table.ts";
import { decodeReply } from "../../../src/storage/shard/reply-codec.ts";
import { encodeSessionOp } from "../../../src/storage/shard-codec/log-op-codec.ts";
import { encodeQuery } from "../../../src/storage/shard-codec/query-codec.ts";
import { CHANGES } from "../../../src/streams/changes/stream/protocol.ts";
import { amount } from "../../support/amount.ts";
import { LoginCluster, SECRET } from "./login-cluster.ts";

const words = (text: string): string[] => text.trim().split(/\s+/);
/** A new operation, query or method belongs either here or in the rules of `src/servers/client-access`. */
const REFUSED_OPS = words(`
  append ask begin-copy begin-token-era call-function change-libraries clear clear-all copy-batch discard-copy drop-waits evict fenced
  forget-scripts get-delete get-expire hold increment-float load-script mark-absent merge persist pipeline publish put-value raise-counters
  record-changes relay-session remove-expired rename restore run-script set-bit set-if set-many set-many-expiring
  set-placement set-range split swap-databases sweep-leases sweep-locks take-digest
`);
const REFUSED_QUERIES = words(`
  absence-marks copy-keys copy-piece copy-small-keys expiry expiry-counts foreign-key get-range get-versioned-range
  held-listing key-counts key-sample keys known-scripts last-change length libraries marked-exists object of-database
  random-key script-source session-owner try-calls ttl type-of
`);
const REFUSED_METHODS = words(`
  cluster.counts-replica cluster.exits cluster.founding cluster.history cluster.invite cluster.join cluster.join-state
  cluster.map-offer cluster.movesMax cluster.orphaned
  cluster.propose cluster.recovery-facts cluster.recovery-force cluster.recovery-vote cluster.report cluster.reports cluster.stops
  keys-used log.terms make-room node.accept-loss node.active-clients node.backup node.backup-collections node.backup-records
  node.client-command node.clocks node.cluster-options node.cross-shard-prefixes node.delays
  node.events node.eventual-ids node.eventual-page node.export-problems node.figures node.find-client node.growth node.has-disk node.health
  node.hot-keys node.locks node.monitor node.named-clients node.replica-progress node.sentinel node.set-expiring node.settings node.settle-pause
  node.splits node.starting-nodes node.stop-step node.trouble node.usage node.who quarantine.append quarantine.copy quarantine.health quarantine.skip raft.backlog relay.echo relay.reaches
  replicas.begin replicas.check replicas.digest replicas.schedule replicas.verdict service swim.exchange swim.ping
`);

const CONFIDENTIAL = "confidential value";
const TOKEN = "0123456789abcdef";
const TAGS = Array.from({ length: 256 }, (_, tag) => tag);
const cluster = new LoginCluster();
let node: ClusterNode;
let app: ClusterClient;
let other: ClusterClient;

beforeAll(async () => {
  node = (await cluster.add({ shards: 2 })).node;
  [app, other] = await Promise.all(
    ["app", "other"].map(async (user) => cluster.keep(await openClient(cluster.optionsOf(user))).current),
  );
  for (let at = 0; at < 8; at++) {
    await other.cache.put(`other:${at}`, CONFIDENTIAL);
    await app.cache.put(`app:${at}`, "1");
  }
});
afterAll(() => cluster.close());

const sessionOf = (client, shard: number): number => new Map(client.router.sessions()).get(shard);
const ownerOf = (client): string => client.router.locks.pollerOf(0).owner;
const write = (client, shard: number, op) =>
  new Promise((resolve) =>
    client.router.write(shard, op, 30_000, { reply: resolve, fail: ({ code }) => resolve(code) }),
  );
const put = (key: string) => ({
  type: "set",
  key,
  value: "x",
  ttlMs: 0,
  condition: "always",
  expectedVersion: 0,
  returnOld: true,
});
const part = (...keys: string[]) => ({
  steps: keys.map((key) => ({ command: put(key), query: null })),
  conditions: [],
});

function dial(purpose = "client") {
  return new Promise((resolve, reject) =>
    app.links.dial({ to: node.address, purpose, expected: null }, (channel, error) =>
      channel ? resolve(channel) : reject(error),
    ),
  );
}

function requestOf(shard: number, request): Uint8Array {
  const writer = new ByteWriter();
  writer.varint(1);
  writer.u8("command" in request ? 0 : 1);
  writer.varint(shard);
  if ("command" in request) encodeSessionOp(writer, request);
  else encodeQuery(writer, request);
  return writer.copy();
}

function send(channel, type: number, body: Uint8Array): void {
  channel.beginFrame(type).raw(body);
  channel.endFrame();
}

/** Sends a session operation on a new connection of `app`, and returns the reply. */
async function sendRaw(shard: number, request) {
  const channel = await dial();
  send(channel, FRAMES.FRAME_REQUESTS, requestOf(shard, request));
  return new Promise((resolve) => {
    channel.onFrame = (_type, body) => resolve(decodeReply(new ByteReader(body.subarray(2))));
  }).finally(() => channel.close());
}

function sendCall(channel, method: string, params: unknown): void {
  writeCall(channel.beginFrame(FRAMES.FRAME_CALL), { id: 1, method, timeoutMs: 1_000, params });
  channel.endFrame();
}

/** The error code of a call by `app`; undefined if it succeeds. */
async function call(purpose: string, method: string, params: unknown) {
  const channel = await dial(purpose);
  sendCall(channel, method, params);
  return new Promise((resolve) => {
    channel.onFrame = (_type, body) => resolve(readCallResult(new ByteReader(body)).error?.code);
  }).finally(() => channel.close());
}

function helloOf(changes = {}, ids = {}) {
  const address = { host: "0.0.0.0", port: 0 };
  return {
    ...{ protocolMin: 9, protocolMax: 9, purpose: "client", expected: null, release: "" },
    identity: { ...clientIds("app", TOKEN), clusterId: null, address, ...ids },
    proof: encodeLogin({ user: "app", password: "app's", token: TOKEN }),
    ...changes,
  };
}

function frameOf(hello): Uint8Array {
  const writer = new ByteWriter();
  const start = beginFrame(writer, FRAMES.FRAME_HELLO);
  writeHello(writer, hello);
  endFrame(writer, start);
  return writer.copy();
}

/** The type of the first frame that answers `bytes`; null if the node only closes. */
function greet(bytes: Uint8Array, ends = false): Promise<number | null> {
  const tls = {
    ca: readFileSync(cluster.authority.cert),
    servername: "cache.test",
    ALPNProtocols: ["crema-user/1"],
  };
  const socket = connect({ ...node.address, ...tls });
  if (ends) socket.end(bytes);
  else socket.write(bytes);
  return new Promise<number | null>((resolve) => {
    socket
      .on("data", (answer) => resolve(answer[4]))
      .on("error", () => {})
      .on("close", () => resolve(null));
  }).finally(() => socket.destroy());
}

test("every log operation, query and method is either refused or has a rule", () => {
  const typesOf = (specOf) => [...new Set(TAGS.flatMap((tag) => specOf(tag)?.type ?? []))];
  const without = (names, allowed) => names.filter((name) => !allowed.includes(name)).sort();
  expect(without(typesOf(logOpSpecOfTag), Object.keys(USER_OPS))).toEqual(REFUSED_OPS);
  expect(without(typesOf(querySpecOfTag), Object.keys(USER_QUERIES))).toEqual(REFUSED_QUERIES);
  expect(without(node.calls.methods, [...USER_METHODS.keys()])).toEqual(REFUSED_METHODS);
});

test("methods of members are refused on links and on one-off connections", async () => {
  for (const method of [...REFUSED_METHODS, "of-the-future"])
    for (const purpose of ["client", "call"])
      expect(await call(purpose, method, null)).toBe("CREMA_NOT_ALLOWED");
});

test("any frame but a request, a watch or a call closes the connection", async () => {
  const isServed = (name: string): boolean => /^FRAME_(REQUESTS|WATCH|CALL|PING|PONG|GOODBYE)$/.test(name);
  const refused = [...Object.entries(FRAMES).flatMap(([name, type]) => (isServed(name) ? [] : type)), 200];
  const before = node.links.counters.malformed;
  for (const [at, type] of refused.entries()) {
    const channel = await dial(at % 2 === 0 ? "client" : "call");
    channel.send(type);
    await new Promise((resolve) => {
      channel.onClose = resolve;
    });
  }
  expect(node.links.counters.malformed).toBe(before + refused.length);
});

test("a login cannot be a member, take foreign ids or omit its password", async () => {
  expect(await greet(frameOf(helloOf()))).toBe(FRAMES.FRAME_WELCOME);
  for (const hello of [
    helloOf({ proof: NO_PROOF }),
    helloOf({ purpose: "link" }, { clusterId: node.clusterId }),
    helloOf({ purpose: "bulk" }),
    helloOf({}, { clusterId: node.clusterId }),
    helloOf({}, { node: node.nodeId }),
    helloOf({}, { boot: ownerOf(other) }),
  ])
    expect(await greet(frameOf(hello))).toBeNull();
});

test("refusals of wrong passwords come later with each failure of a host", () => {
  const users = new Users([]);
  const logins = new ClientLogins(users, { notLetIn() {} });
  const from = (host: string) => logins.authenticate(helloOf(), { host, port: 1 });
  expect(["a", "a", "a", "b"].map(from)).toEqual([50, 100, 200, 50]);
});

test.each([
  ["~app:*", "app:", true],
  ["~app:*", "app", false],
  ["~*:a*", "x:a", true],
  ["~app:?", "app:1", false],
  ["~*\\*", "*", false],
  ["~*[^*", "a", false],
  ["%W~app:*", "app:", false],
])("the rule %s covers the prefix %s: %s", (rule, prefix, covers) => {
  const users = new Users([]);
  users.set("app", [rule]);
  expect(users.find("app").mayUsePrefix(prefix, "read")).toBe(covers);
});

test("a client cannot use, close or open the session of another", async () => {
  const id = sessionOf(other, 0);
  const replayed = await sendRaw(0, { session: id, sequence: 1, lowWater: 1_000, command: put("app:1") });
  expect(replayed).toMatchObject({ code: "session-expired" });
  expect(await write(app, 0, { type: "close-session", id })).toBe(0);
  const command = { type: "open-session", node: node.nodeId, boot: node.boot };
  expect(await sendRaw(0, { session: 0, sequence: 0, lowWater: 0, command })).toMatchObject({
    code: "denied",
  });
  expect(await write(other, 0, put("other:fresh"))).toEqual([expect.any(Number), null]);
  expect(sessionOf(other, 0)).toBe(id);
});

test("a client cannot end, decide or name the transaction of another, nor release its locks", async () => {
  const id = { shard: 0, session: sessionOf(other, 0), sequence: 900 };
  const prepare = { type: "prepare", id, waits: true, predicts: false };
  expect(await write(app, 1, { ...prepare, ...part("app:1") })).toMatchObject({ code: "transaction-ended" });
  expect(await write(other, 1, { ...prepare, ...part("other:held") })).toBe(1);
  expect(await write(app, 1, { type: "end", id, commits: true })).toBeNull();
  expect(await write(app, 0, { type: "decide", ...id })).toBeNull();
  expect(await write(other, 1, { type: "end", id, commits: false })).toEqual([]);
  const ticket = { owner: ownerOf(other), id: 1 };
  expect(await write(app, 0, { type: "release-lock", ...ticket })).toBe("CREMA_NOT_ALLOWED");
  expect(await write(app, 0, { type: "end-waits", ...ticket, tickets: [], givesBack: true })).toBe(
    "CREMA_NOT_ALLOWED",
  );
});

test("committing a part that still waits for its keys aborts it, and the shard goes on", async () => {
  const [first, second] = [901, 902].map((sequence) => ({ shard: 0, session: sessionOf(app, 0), sequence }));
  const prepare = (id) =>
    write(app, 1, { type: "prepare", id, waits: true, predicts: false, ...part("app:held") });
  expect(await prepare(first)).toBe(1);
  const queued = prepare(second);
  expect(await write(app, 1, { type: "end", id: second, commits: true })).toEqual([]);
  expect(await queued).toMatchObject({ code: "transaction-ended" });
  expect(await write(app, 1, { type: "end", id: first, commits: false })).toEqual([]);
});

test("scripts, other databases and key patterns are refused", async () => {
  const script = { type: "load-script", name: "0".repeat(40), source: "return 1" };
  for (const op of [
    script,
    { type: "transaction", steps: [{ command: script, query: null }], conditions: [] },
    { type: "transaction", steps: [{ command: null, query: { type: "count" } }], conditions: [] },
    { type: "commit", participants: [7], ...part("app:1") },
    { type: "call", args: ["SORT", "app:list", "BY", "other:*"] },
    { type: "call", args: ["SUNIONSTORE", "app:set", "other:set"] },
    put(nameIn(1, "app:1")),
    put(guardKeyOf("other:1")),
  ])
    expect(await write(app, 0, op)).toBe("CREMA_NOT_ALLOWED");
});

test("a client cannot continue the keyspace watch of another", async () => {
  const watch = other.keyspaces.watch("seen", "other:", null)[Symbol.asyncIterator]();
  let isSeen = false;
  const seen = watch.next().finally(() => {
    isSeen = true;
  });
  while (!isSeen) await other.eventual("seen").put("other:1", CONFIDENTIAL);
  await seen;
  expect(await call("client", "watch-keyspace", [1, "seen", "app:"])).toBe("CREMA_PROTOCOL");
});

test("the change stream needs +sync, covers only readable prefixes, and keeps consumers apart", async () => {
  const begin = (prefixes) => ({
    type: "begin-snapshot",
    consumer: "one",
    shard: 0,
    prefixes,
    slowsWriters: false,
  });
  expect(await call("client", CHANGES.name, begin(["app:"]))).toBe("CREMA_NOT_ALLOWED");
  await cluster.acl("SETUSER", "app", "+sync");
  const slowing = {
    type: "read",
    consumer: "one",
    shards: [],
    bytesMax: 1,
    prefixes: ["app:"],
    slowsWriters: true,
  };
  const holding = [
    { type: "barrier", consumer: "one", shards: [0], holds: [1] },
    { ...begin(["app:"]), slowsWriters: true },
  ];
  for (const params of [begin(null), begin(["app:", "other:"]), slowing, ...holding, null])
    expect(await call("client", CHANGES.name, params)).toBe("CREMA_NOT_ALLOWED");
  await node.changeServer.answer(begin(null), null);
  const next = { type: "snapshot", consumer: "one", shard: 0 };
  expect(await call("client", CHANGES.name, next)).toBe("CREMA_WATCH_LAGGED");

  const channel = await dial();
  const ask = (params) => {
    sendCall(channel, CHANGES.name, params);
    return new Promise((resolve) => {
      channel.onFrame = (_type, body) => resolve(readCallResult(new ByteReader(body.slice())).value);
    });
  };
  await ask(begin(["app:"]));
  const snapshot = Buffer.from(await ask(next));
  channel.close();
  expect([snapshot.includes("app:"), snapshot.includes("other:")]).toEqual([true, false]);
});

function mutated(random: Random, bytes: Uint8Array): Uint8Array {
  const copy = Uint8Array.from(bytes);
  for (let left = random.nextBelow(3); left > 0; left--)
    copy[random.nextBelow(copy.length)] = random.nextBelow(random.nextBelow(2) === 0 ? 256 : 4);
  return random.nextBelow(20) === 0 ? copy.subarray(0, random.nextBelow(copy.length)) : copy;
}

const SCALE = amount(1, 20);

test("fuzz: no damaged hello is welcomed without the password", async () => {
  const random = new Random(53, 1);
  const { bytes: proof } = helloOf().proof;
  const greetOne = async (): Promise<void> => {
    const hello = mutated(random, frameOf(helloOf()));
    const answer = await greet(hello, true);
    if (!Buffer.from(hello).includes(Buffer.from(proof))) expect(answer).not.toBe(FRAMES.FRAME_WELCOME);
  };
  for (let round = 0; round < 6 * SCALE; round++) await Promise.all(Array.from({ length: 15 }, greetOne));
  expect(cluster.lines.filter((line) => line.startsWith("error"))).toEqual([]);
});

test("fuzz: damaged requests neither read nor change what belongs to another user", async () => {
  const random = new Random(53, 2);
  const pick = (items) => items[random.nextBelow(items.length)];
  const key = () =>
    pick([`app:${random.nextBelow(8)}`, `app:${random.nextBelow(8)}`, `other:${random.nextBelow(8)}`]);
  const sessions = [0, 1].map((shard) => [
    sessionOf(app, shard),
    sessionOf(app, shard),
    sessionOf(other, shard),
  ]);
  const id = () => ({ shard: 0, session: pick(sessions[0]), sequence: 5_000 + random.nextBelow(4) });
  const ticket = () => ({ owner: pick([ownerOf(app), ownerOf(other)]), id: 1 + random.nextBelow(3) });
  const args = () =>
    pick([
      ["LPUSH", key(), "x"],
      ["BLPOP", key(), key(), "0"],
      ["LMOVE", key(), key(), "LEFT", "LEFT"],
      ["ZUNION", "2", key(), key()],
      ["XREAD", "STREAMS", key(), "0"],
      ["GETRANGE", key(), "0", "-1"],
      ["COPY", key(), key()],
    ]);
  const ops = [
    () => put(key()),
    () => ({ type: "delete", keys: [key(), key()] }),
    () => ({ type: "expire", key: key(), ttlMs: 1, condition: "always" }),
    () => ({ type: "take-tokens", key: key(), way: "bucket", count: 1, limit: 1, periodMs: 1, burst: 1 }),
    () => ({
      type: "group-work",
      ...{ key: key(), group: "all", consumer: "one", atMs: 1, removes: true, leaves: true, changes: [] },
      take: {
        from: "0",
        count: 1,
        counted: 1,
        retries: 1,
        suspects: 1,
        deliveriesMax: 0,
        takeOverMs: 1,
        revivesBelow: 0,
        resumesBeforeMs: 0,
        scan: null,
      },
    }),
    () => ({ type: "call", args: args() }),
    () => ({ type: "wait", ...ticket(), ticket: 1 + random.nextBelow(3), args: args() }),
    () => ({ type: "end-waits", ...ticket(), tickets: [1], givesBack: true }),
    () => ({ type: "transaction", ...part(key(), key()) }),
    () => ({ type: "prepare", id: id(), waits: true, predicts: true, ...part(key()) }),
    () => ({ type: "commit", participants: [random.nextBelow(3)], ...part(key()) }),
    () => ({ type: "end", id: id(), commits: random.nextBelow(2) === 0 }),
    () => ({ type: "decide", ...id() }),
    () => ({
      type: "acquire-lock",
      ...ticket(),
      name: `lock:${key()}`,
      permits: 1,
      ttlMs: 100,
      place: 0,
      waits: true,
    }),
    () => ({ type: pick(["renew-lock", "release-lock", "end-lease"]), ...ticket() }),
    () => ({ type: "renew-lease", ...ticket(), ttlMs: 100, opens: true }),
    () => {
      const { owner, id } = ticket();
      const renewals = [{ id, ttlMs: 100, opens: true, isLock: pick([false, true]) }];
      return { type: "renew-all", owner, layoutVersion: 0, renewals };
    },
    () => ({ type: "clear-database", database: 0 }),
  ];
  const queries = [
    () => ({ type: pick(["get", "get-versioned", "tag-age"]), key: key() }),
    () => ({ type: "group-counts", key: key(), group: "all", from: "0" }),
    () => ({ type: pick(["get-many", "exists"]), keys: [key(), key()] }),
    () => ({
      type: "key-range",
      content: pick(["keys", "entries", "count"] as const),
      database: pick([0, 0, 1]),
      prefix: pick(["app:", "", "o", "crema:load:{"]),
      after: pick([null, "app:", "o"]),
      reverse: pick([false, true]),
      limit: 100,
      effort: 1_000,
    }),
    () => ({ type: "keys-under", position: 0, end: 0, prefix: pick(["app:", "", "o"]) }),
    () => ({ type: "scan", position: 0, count: 100, pattern: pick(["app:*", "*", "[ao]*"]) }),
    () => ({ type: "call", args: args() }),
    () => ({ type: "lock-news", ...ticket(), afterToken: 0, probe: 1 }),
  ];
  const received: Buffer[] = [];
  const { counters } = cluster.nodes[0].servers.logins;
  const [deniedBefore, appliedBefore] = [counters.denied, node.shards.appliedIndex(0)];
  let channel = null;
  for (let sequence = 100; sequence < 100 + 500 * SCALE; sequence++) {
    if (!channel?.isOpen) channel = await dial();
    const shard = random.nextBelow(2);
    const request =
      random.nextBelow(3) === 0
        ? pick(queries)()
        : { session: pick(sessions[shard]), sequence, lowWater: 1, command: pick(ops)() };
    const body = requestOf(shard, request);
    send(channel, FRAMES.FRAME_REQUESTS, random.nextBelow(2) === 0 ? body : mutated(random, body));
    // A call behind the request: its result, or the end of the connection, shows that the node has read both.
    sendCall(channel, "barrier", null);
    await new Promise((resolve) => {
      channel.onClose = resolve;
      channel.onFrame = (type, bytes) =>
        type === FRAMES.FRAME_CALL_RESULT ? resolve(null) : received.push(Buffer.from(bytes));
    });
  }
  channel.close();
  expect(counters.denied - deniedBefore).toBeGreaterThan(550 * SCALE);
  expect(node.shards.appliedIndex(0) - appliedBefore).toBeGreaterThan(15);
  const answers = received.filter((bytes) => !bytes.includes("permission denied"));
  expect(answers.filter((bytes) => bytes.includes(CONFIDENTIAL) || bytes.includes("other:"))).toEqual([]);
  for (let at = 0; at < 8; at++) {
    expect(await other.cache.consistentGet(`other:${at}`)).toBe(CONFIDENTIAL);
    await other.cache.put(`other:${at}`, "still writable");
  }
  expect([0, 1].map((shard) => sessionOf(other, shard))).toEqual(sessions.map((ids) => ids[2]));
  expect(cluster.lines.filter((line) => line.startsWith("error"))).toEqual([]);
});

test("fuzz: keyspace calls with arbitrary arguments stay inside the user's keys", async () => {
  const random = new Random(53, 3);
  const pick = (items) => items[random.nextBelow(items.length)];
  const stamp = { ms: Date.now(), count: 0, writer: "0".repeat(16) };
  const key = () =>
    pick(["app:1", "other:1", groupKey("app:1", "x"), groupKey("other:1", "x"), "app:\u0100"]);
  const id = () => pick(["vseen", "sseen", "nseen", "k", "vseen/app:", ""]);
  const junk = () =>
    pick([null, -1, 0.5, "", "seen", [], [key()], {}, { timeoutMs: "x" }, { consistency: 7 }, stamp]);
  const prepared = () => ({
    id: id(),
    entries: [[key(), pick([null, "x", 1])]],
    stamp,
    exceptions: [],
    expiresMs: 0,
  });
  await other.eventual("seen").put("other:1", CONFIDENTIAL);
  stamp.ms += 1_000;
  const channel = await dial();
  const outcomes = new Set();
  for (let left = 600 * SCALE; left > 0; left--) {
    const usual = pick([
      [pick(Object.keys(METHODS)), "seen", key(), pick([1, {}, [key()]]), {}],
      ["reserve", stamp, id(), [key()], 0],
      ["commit", prepared(), {}],
    ]);
    sendCall(
      channel,
      "keyspaces",
      usual.map((each) => (random.nextBelow(8) === 0 ? junk() : each)),
    );
    const result = await new Promise((resolve) => {
      channel.onFrame = (_type, body) => resolve(readCallResult(new ByteReader(body)));
    });
    outcomes.add(result.error?.code ?? "served");
    expect(JSON.stringify(result.value ?? null)).not.toContain(CONFIDENTIAL);
  }
  channel.close();
  expect([...outcomes].sort()).toEqual(["CREMA_NOT_ALLOWED", "CREMA_PROTOCOL", "served"]);
  expect(await other.eventual("seen").get("other:1")).toBe(CONFIDENTIAL);
  expect(await other.keyspaces.members("seen", "other:1", {})).toEqual([]);
  expect(cluster.lines.filter((line) => line.startsWith("error"))).toEqual([]);
});

test("a ClientHello that arrives in pieces selects the right handshake", async () => {
  const relay = createServer({ noDelay: true }, (from) => {
    const to = connectPlainly({ ...node.address, noDelay: true }).on("error", () => from.destroy());
    to.pipe(from.on("error", () => to.destroy()));
    from.once("data", async (hello) => {
      from.pause();
      for (let at = 0; at < hello.length; at += 3) {
        to.write(hello.subarray(at, at + 3));
        await nextTurn();
      }
      from.pipe(to);
    });
  });
  await once(relay.listen(0, "127.0.0.1"), "listening");
  const nodes = [`127.0.0.1:${relay.address().port}`];
  for (const options of [cluster.optionsOf("app"), { secret: SECRET }])
    expect(cluster.keep(await openClient({ ...options, nodes })).current.map.clusterId).toBe(node.clusterId);
  relay.close();
});
