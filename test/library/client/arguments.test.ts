/**
 * Sends arguments of the wrong type to every public method of nodes, clients, namespaces and the embedded store. Each must be read as the
 * caller meant it, or be refused. A method that is missing in the tables fails the last test.
 */
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { runInNewContext } from "node:vm";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { CremaClient } from "../../../src/client-index.ts";
import { CremaNode } from "../../../src/index.ts";
import { LocalStore } from "../../../src/library/local/index.ts";

const TTL_MS = 600_000;
/** A kind of argument: the values that must work, the first of which is the ordinary one, and those that must be refused. */
class Kind {
  good;
  bad;
  constructor(good, bad) {
    this.good = good;
    this.bad = bad;
  }
}
const KEY = new Kind(["key"], [undefined, null, {}, () => {}]);
const ID = new Kind(
  ["key", 17, 17n, { toString: () => "id" }],
  [...KEY.bad, Number.NaN, [{}], Promise.resolve()],
);
const PREFIX = new Kind(["key", undefined], [null, {}]);
const KEYS = new Kind([["key"]], ["key", [undefined], [{}]]);
const ENTRIES = new Kind(
  [[["key", "1"]], new Map([["key", "1"]])],
  [["k1"], [[undefined, "1"]], { key: "1" }],
);
const VALUE = new Kind(["1", runInNewContext("Uint8Array.of(49)")], [undefined, 1, {}]);
const NOT_NUMBERS = ["soon", "", Number.NaN, true, new Date(), {}];
const MS = new Kind([TTL_MS, `${TTL_MS}`], NOT_NUMBERS);
const INTEGER = new Kind([1], NOT_NUMBERS);
const FLAG = new Kind([false, 0], ["false", "0"]);
const SIGNAL = new Kind([new AbortController().signal], [new AbortController(), "abort"]);
const CODEC = new Kind(["json"], ["yaml"]);

/** Options, each of which may also be undefined. */
function options(kinds, required = {}) {
  const each = (valuesOf) =>
    Object.entries(kinds).flatMap(([name, kind]) =>
      valuesOf(kind).map((value) => ({ ...required, [name]: value })),
    );
  return new Kind(
    [required, ...each(({ good }) => [...good, undefined])],
    each(({ bad }) => bad),
  );
}
const WAIT = { timeoutMs: MS, signal: SIGNAL };
const WRITE = { ttlMs: MS, keepTtl: FLAG, ifAbsent: FLAG, ifPresent: FLAG };
const [CALL, PUT, TTL, TYPED] = [WAIT, { ...WAIT, ...WRITE }, { ttlMs: MS }, { codec: CODEC }].map((kinds) =>
  options(kinds),
);
const CAS = options({ ...WAIT, ttlMs: MS });
const LOAD = options({ ...WAIT, ttlMs: MS, nullTtlMs: MS, loadTimeoutMs: MS });
const WATCH = options({ signal: SIGNAL, from: new Kind([{}, { 0: "1" }], [5, { 0: "last" }, { 0: -2 }]) });
const [load, loadMany] = [() => "1", (keys) => keys.map(() => "1")];
/** For calls that would change the cluster, only the wrong arguments are sent. */
const REFUSALS_ONLY = new Set(["join", "leave", "drain", "reshard", "skipEntry", "serve", "importPart"]);

const CACHE = {
  put: [KEY, VALUE, PUT],
  putWithTtl: [KEY, VALUE, MS, CALL],
  "get getBytes consistentGet consistentGetBytes getVersioned delete contains": [KEY, CALL],
  "peek peekBytes eventual": [KEY],
  cas: [KEY, INTEGER, VALUE, CAS],
  update: [KEY, load, CAS],
  increment: [KEY, INTEGER, CALL],
  transaction: [
    new Kind(
      ...["good", "bad"].map((side) =>
        options(WRITE, { type: "put", key: "key", value: "1" })[side].map((put) => [put]),
      ),
    ),
    CALL,
  ],
  expire: [KEY, new Kind(MS.good, [...MS.bad, null, undefined]), CALL],
  "clear entryCount stats position": [CALL],
  watch: [KEY, WATCH],
  liveMap: [KEY, CALL],
  changes: [options({ signal: SIGNAL })],
  namespace: [KEY, options({ ttlMs: MS, codec: CODEC })],
  "hash list set sortedSet stream": ["collection", TYPED],
  getOrSet: [KEY, load, LOAD],
  getOrSetMany: [KEYS, loadMany, LOAD],
  invalidateTag: [ID, CALL],
  "lock readLock": [ID, CAS],
  "tryLock tryReadLock elect": [ID, TTL],
  "semaphore trySemaphore": [ID, INTEGER, TTL],
  rateLimit: [
    ID,
    new Kind([{ limit: 1, perMs: 1, burst: undefined }], [{ limit: "x", perMs: 1 }, { limit: 1 }]),
  ],
  publish: [KEY, VALUE],
  subscribe: [KEY, options({ signal: SIGNAL })],
};
const FORCE = options({ force: FLAG });
const NODE = {
  ...CACHE,
  "waitUntilReady waitForLeader": [MS],
  join: [["127.0.0.1:1"], MS, FORCE],
  leave: [FORCE],
  drain: [new Kind(["0123456789abcdef"], [null, {}]), MS, FORCE],
  reshard: [{ shards: 1 }, CALL],
  reshardPlan: [options({ replicationFactor: INTEGER }, { shards: 1 })],
  skipEntry: [options({ index: INTEGER }, { shard: 0, index: 1, step: 0 })],
  serve: [ID, {}],
  service: [ID],
};
const NAMESPACE = {
  "keyOf peek": [ID],
  "get consistentGet getVersioned delete": [ID, CALL],
  put: [ID, 1, new Kind(PUT.good, [...PUT.bad, TTL_MS])],
  cas: [ID, INTEGER, 1, CAS],
  update: [ID, load, CAS],
  getMany: [KEYS, CALL],
  setMany: [ENTRIES, PUT],
  getOrSet: [ID, load, LOAD],
  getOrSetMany: [KEYS, loadMany, LOAD],
  watch: [PREFIX, WATCH],
  liveMap: [PREFIX, CALL],
};
const STORE_KEY = new Kind(["key", runInNewContext("Uint8Array.of(49)")], KEY.bad);
const STORE = {
  "get getBytes getView getVersioned getVersionedBytes has type ttl delete persist prepare session": [
    STORE_KEY,
  ],
  getInto: [STORE_KEY, new Kind([runInNewContext("new Uint8Array(9)")], [[], "buffer"])],
  "getMany getManyBytes getManyViews getPacked": [KEYS],
  "getOrSet getOrSetBytes": [STORE_KEY, load, LOAD],
  set: [STORE_KEY, VALUE, options(WRITE)],
  setMany: [ENTRIES, TTL],
  cas: [STORE_KEY, INTEGER, VALUE, TTL],
  increment: [STORE_KEY, INTEGER, TTL],
  expire: [STORE_KEY, INTEGER],
  typed: [TYPED],
  "hash list valueSet sortedSet": [STORE_KEY, TYPED],
  maintain: [options({ budgetMs: INTEGER })],
  split: [INTEGER],
  importPart: [KEY],
};
/** These take only a name, ids or a callback, which are looked up and never converted. */
const NOT_CONVERTING = ["constructor", "on", "traceWith", "recover"];

const subjects = {};
beforeAll(async () => {
  const node = await CremaNode.open({ port: 0, shards: 1 });
  await node.waitUntilReady();
  const client = await CremaClient.connect({ nodes: [`127.0.0.1:${node.clusterAddress.port}`] });
  const namespace = client.namespace("typed", { ttlMs: TTL_MS, near: {} });
  Object.assign(subjects, { node, client, namespace, store: new LocalStore() });
});
afterAll(async () => {
  subjects.store.close();
  await subjects.client.close();
  await subjects.node.terminate();
});

async function outcomeOf(subject, method, args) {
  try {
    const result = await subject[method](...args);
    await (result?.resign ?? result?.[Symbol.asyncDispose])?.call(result);
    return "works";
  } catch (error) {
    return error instanceof TypeError || error instanceof RangeError ? "refused" : String(error);
  }
}

describe.each([
  ["node", NODE],
  ["client", CACHE],
  ["namespace", NAMESPACE],
  ["store", STORE],
])("%s", (name, table) => {
  const rows = Object.entries(table).flatMap(([methods, kinds]) =>
    methods.split(" ").map((method) => [method, kinds]),
  );

  test.each(rows)("%s accepts what is clear, and refuses the rest", async (method, kinds) => {
    const ordinary = kinds.map((kind) => (kind instanceof Kind ? kind.good[0] : kind));
    const wrong = [];
    for (const [at, kind] of kinds.entries()) {
      if (!(kind instanceof Kind)) continue;
      for (const [expected, values] of [
        ["works", REFUSALS_ONLY.has(method) ? [] : kind.good],
        ["refused", kind.bad],
      ])
        for (const value of values) {
          const outcome = await outcomeOf(subjects[name], method, ordinary.with(at, value));
          if (outcome !== expected) wrong.push({ at, value, outcome });
        }
    }
    expect(wrong).toEqual([]);
  });

  test("every method with parameters is in the table", () => {
    const listed = [...rows.map(([method]) => method), ...NOT_CONVERTING];
    const missing = [];
    for (
      let type = Object.getPrototypeOf(subjects[name]);
      type !== Object.prototype;
      type = Object.getPrototypeOf(type)
    )
      for (const [method, { value }] of Object.entries(Object.getOwnPropertyDescriptors(type)))
        if (/^[^(]*\([^)]/.test(value ?? "") && !listed.includes(method)) missing.push(method);
    expect(missing).toEqual([]);
  });
});

test.each([
  ["put", (users) => users.put("ttl", 1, { ttlMs: undefined })],
  ["cas", (users) => users.cas("ttl", 0, 1, { ttlMs: undefined })],
  ["setMany", (users) => users.setMany([["ttl", 1]], { ttlMs: undefined })],
  ["getOrSet", (users) => users.getOrSet("ttl", load, { ttlMs: undefined })],
  ["getOrSetMany", (users) => users.getOrSetMany(["ttl"], loadMany, { ttlMs: undefined })],
  ["numbers as strings", (users) => users.getOrSet("ttl", load, { ttlMs: "500000", staleMs: "100000" })],
])("the time to live is the intended one: %s", async (_name, write) => {
  const { namespace } = subjects;
  await namespace.delete("ttl");
  await write(namespace);
  expect((await namespace.getVersioned("ttl")).ttlMs).toSatisfy((ms) => ms > 500_000 && ms <= TTL_MS);
});

test("a near cache invalidates a numeric key", async () => {
  const { namespace } = subjects;
  for (const value of ["old", "new"]) {
    await namespace.put(5, value);
    expect([await namespace.get(5), await namespace.get(5)]).toEqual([value, value]);
  }
});

test("nodes and clients work where the global Uint8Array belongs to another realm, as under jsdom", async () => {
  const program = `
    globalThis.Uint8Array = (await import("node:vm")).runInNewContext("Uint8Array");
    const node = await (await import("crema-node")).CremaNode.open({ port: 0, shards: 1 });
    const nodes = ["127.0.0.1:" + node.clusterAddress.port];
    const client = await (await import("crema-node/client")).CremaClient.connect({ nodes });
    await client.put("key", Buffer.from("bytes"), { timeoutMs: 60_000 });
    process.stdout.write(await client.consistentGet("key"), () => process.exit());`;
  const { stdout } = await promisify(execFile)(process.execPath, ["--input-type=module", "--eval", program]);
  expect(stdout).toBe("bytes");
});
