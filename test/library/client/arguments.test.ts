/**
 * Walks every public method of nodes, clients, their views of the data, and the embedded store. Each argument and option must be obeyed as
 * the caller meant it, or be refused. A method that is missing in the tables fails a test.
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
  /** The names of the options, if the argument is an object of them. */
  names;
  constructor(good, bad, names = []) {
    this.names = names;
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

/** A call refuses each of these unless its table lists it. */
const OTHER_OPTIONS = {
  ttlMs: TTL_MS,
  keepTtl: true,
  ifAbsent: true,
  ifVersions: {},
  from: {},
  timeoutMs: TTL_MS,
  ttl: 1,
};

/** Options, each of which may also be undefined. */
function options(kinds, required = {}) {
  const each = (valuesOf) =>
    Object.entries(kinds).flatMap(([name, kind]) =>
      valuesOf(kind).map((value) => ({ ...required, [name]: value })),
    );
  return new Kind(
    [required, ...each(({ good }) => [...good, undefined])],
    [
      ...each(({ bad }) => bad),
      ...Object.entries(OTHER_OPTIONS).flatMap(([name, value]) =>
        name in kinds ? [] : [{ ...required, [name]: value }],
      ),
      "drafts:",
      /^drafts:/,
    ],
    Object.keys(kinds),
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
const TEXT = new Kind(["key"], [{}, ["key"], /key/]);
const RANGE = options({
  ...WAIT,
  prefix: TEXT,
  after: TEXT,
  limit: new Kind([1, "1"], [...NOT_NUMBERS, -1, 0.5]),
  reverse: FLAG,
});
const [load, loadMany] = [() => "1", (keys) => keys.map(() => "1")];
/** For calls that would change the cluster, only the wrong arguments are sent. */
const REFUSALS_ONLY = new Set(["join", "leave", "drain", "reshard", "skipEntry", "serve", "importPart"]);

const CACHE = {
  put: [KEY, VALUE, PUT],
  putWithTtl: [KEY, VALUE, MS, options({ ...WAIT, ifAbsent: FLAG })],
  "get getBytes consistentGet consistentGetBytes getVersioned delete contains": [KEY, CALL],
  "peek peekBytes eventual": [KEY],
  cas: [KEY, INTEGER, VALUE, CAS],
  update: [KEY, load, CAS],
  increment: [KEY, INTEGER, CAS],
  transaction: [
    new Kind(
      ...["good", "bad"].map((side) =>
        [
          options(WRITE, { type: "put", key: "key", value: "1" }),
          options({ ttlMs: MS }, { type: "increment", key: "key" }),
        ].flatMap((kind) => kind[side].map((operation) => [operation])),
      ),
    ),
    options({ ...WAIT, ifVersions: new Kind([{}], [5]) }),
  ],
  expire: [KEY, new Kind(MS.good, [...MS.bad, null, undefined]), CALL],
  "clear entryCount stats position": [CALL],
  range: [RANGE],
  count: [PREFIX, CALL],
  watch: [KEY, WATCH],
  liveMap: [KEY, CALL],
  changes: [options({ signal: SIGNAL, from: new Kind(["now"], [5]) })],
  namespace: [KEY, options({ ttlMs: MS, codec: CODEC })],
  "hash list set sortedSet stream": ["collection", TYPED],
  getOrSet: [KEY, load, LOAD],
  getOrSetMany: [KEYS, loadMany, LOAD],
  invalidateTag: [ID, CALL],
  lease: [CAS],
  leader: [ID, CALL],
  watchLeader: [ID, options({ signal: SIGNAL })],
  "lock readLock": [ID, CAS],
  "tryLock tryReadLock elect": [ID, TTL],
  semaphore: [ID, INTEGER, CAS],
  trySemaphore: [ID, INTEGER, TTL],
  rateLimit: [
    ID,
    new Kind([{ limit: 1, perMs: 1, burst: undefined }], [{ limit: "x", perMs: 1 }, { limit: 1 }]),
  ],
  publish: [KEY, VALUE],
  subscribe: [
    new Kind(
      ["key", { channel: "*" }, [{ pattern: "*" }, "key"]],
      [...KEY.bad, "*", "[a]", "a\\b", { channel: "a", pattern: "a" }],
    ),
    options({ signal: SIGNAL }),
  ],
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
  skipEntry: [
    new Kind(
      [{ shard: 0, index: 1, step: 0 }],
      NOT_NUMBERS.map((index) => ({ shard: 0, index, step: 0 })),
    ),
  ],
  serve: [ID, {}],
  service: [ID],
  "members status metrics recoveryPlan skipPlan upgradePlan rebalanceStatus reshardStatus notReadyReason shardLeaders":
    [],
  "acknowledgeDiscarded upgrade pauseRebalancing resumeRebalancing pauseSplit resumeSplit unsafeToStopReason":
    [],
};
const NAMESPACE = {
  "keyOf peek": [ID],
  "get consistentGet getVersioned delete": [ID, CALL],
  put: [ID, 1, new Kind(PUT.good, [...PUT.bad, TTL_MS], PUT.names)],
  cas: [ID, INTEGER, 1, CAS],
  update: [ID, load, CAS],
  increment: [ID, INTEGER, CAS],
  expire: [ID, MS, CALL],
  "keys clear": [PREFIX],
  range: [RANGE],
  count: [PREFIX, CALL],
  getMany: [KEYS, CALL],
  setMany: [ENTRIES, PUT],
  getOrSet: [ID, load, LOAD],
  getOrSetMany: [KEYS, loadMany, LOAD],
  watch: [PREFIX, WATCH],
  liveMap: [PREFIX, CALL],
};
const FIELDS = new Kind([["key"]], []);
const TAKE = options({ ...WAIT, waitMs: new Kind([1], NOT_NUMBERS) });
const RANKS = options({ ...WAIT, reverse: FLAG });
const HASH = {
  "set setIfAbsent": ["key", 1, CAS],
  setMany: [[["key", 1]], CAS],
  expire: ["key", TTL_MS, CALL],
  "persist ttl get has delete": ["key", CALL],
  getMany: [FIELDS, CALL],
  "getAll size": [CALL],
  increment: ["key", INTEGER, CALL],
};
const LIST = { "pop shift": [TAKE], "at remove": [0, CALL], slice: [0, 1, CALL], length: [CALL] };
const SET = { has: [1, CALL], "pop values size": [CALL] };
const SORTED_SET = {
  "add addIfAbsent increment": ["a", 1, CALL],
  "score delete": ["a", CALL],
  scores: [["a"], CALL],
  raise: [[["a", 1]], CALL],
  rank: ["a", RANKS],
  slice: [0, 1, RANKS],
  between: [RANKS],
  "popMin popMax": [TAKE],
  size: [CALL],
};
const STREAM = {
  add: [{ a: 1 }, CALL],
  slice: ["0", 1, CALL],
  length: [CALL],
  read: [options({ signal: SIGNAL }, { after: "0" })],
  group: [
    "all",
    "one",
    options({
      signal: SIGNAL,
      takeOverMs: MS,
      prefetch: INTEGER,
      removeAcknowledged: FLAG,
      from: new Kind(["0"], []),
    }),
  ],
};
const EVENTUALLY = options({ timeoutMs: MS });
const KEYSPACE = {
  put: [KEY, VALUE, options({ timeoutMs: MS, ttlMs: MS })],
  putMany: [ENTRIES, options({ timeoutMs: MS, ttlMs: MS })],
  "get getBytes delete": [KEY, EVENTUALLY],
  "counter set": [KEY],
  entries: [],
  watch: ["key", options({}, { signal: AbortSignal.abort() })],
};
const STORE_KEY = new Kind(["key", runInNewContext("Uint8Array.of(49)")], KEY.bad);
const STORE = {
  "get getBytes getView getVersioned getVersionedBytes has type ttl delete persist prepare session": [
    STORE_KEY,
  ],
  getInto: [STORE_KEY, new Kind([runInNewContext("new Uint8Array(9)")], [[], "buffer"])],
  "getMany getManyBytes getManyViews": [KEYS],
  getPacked: [KEYS, undefined],
  "getOrSet getOrSetBytes": [STORE_KEY, load, LOAD],
  set: [STORE_KEY, VALUE, options(WRITE)],
  setMany: [ENTRIES, TTL],
  cas: [STORE_KEY, INTEGER, VALUE, TTL],
  increment: [STORE_KEY, INTEGER, TTL],
  expire: [STORE_KEY, INTEGER],
  typed: [TYPED],
  "hash list valueSet sortedSet": [STORE_KEY, TYPED],
  maintain: [options({ budgetMs: INTEGER })],
  split: [INTEGER, "key"],
  importPart: [KEY],
  "keys keyBytes clear stats snapshot": [],
};
const TYPED_STORE = {
  "get getVersioned": [STORE_KEY],
  getMany: [KEYS],
  set: [STORE_KEY, 1, options(WRITE)],
  setMany: [ENTRIES, TTL],
  cas: [STORE_KEY, INTEGER, 1, TTL],
  increment: [STORE_KEY, INTEGER, TTL],
  getOrSet: [STORE_KEY, load, LOAD],
};
const STORE_RANKS = options({ reverse: FLAG });
const TABLES = {
  node: NODE,
  client: CACHE,
  namespace: NAMESPACE,
  hash: HASH,
  list: LIST,
  set: SET,
  sortedSet: SORTED_SET,
  stream: STREAM,
  rateLimit: { take: [INTEGER, CALL] },
  keyspace: KEYSPACE,
  counter: { add: [1, EVENTUALLY], "value delete": [EVENTUALLY] },
  eventualSet: { "add delete has": ["a", EVENTUALLY], members: [EVENTUALLY] },
  keyspaces: { create: ["key", options({ ttlMs: new Kind([1], []) })], drop: [KEY], "list repair": [] },
  service: {
    call: [{ ownerOf: "key" }, "echo", 1, CALL],
    callAll: ["echo", 1, CALL],
    stream: [{ ownerOf: "key" }, "count", 1, CALL],
  },
  users: { list: [], set: ["key", []], delete: ["key"] },
  config: { list: [], set: [{}] },
  placement: { list: [], "add remove": ["key:*:"] },
  store: STORE,
  typedStore: TYPED_STORE,
  storeHash: {
    "get has delete": ["a"],
    getMany: [["a"]],
    getAll: [],
    "set setIfAbsent increment": ["a", 1],
    setMany: [[]],
  },
  storeList: { "at remove": [0], "slice set trim": [0, 1], "pop shift": [] },
  storeSet: { has: [1], "values pop": [] },
  storeSortedSet: {
    "score delete": ["a"],
    rank: ["a", STORE_RANKS],
    slice: [0, 1, STORE_RANKS],
    between: [STORE_RANKS],
    "add addIfAbsent increment": ["a", 1],
    "popMin popMax": [],
  },
  session: {
    names: [],
    "has get getView delete": ["a"],
    getManyViews: [["a"]],
    getPacked: [["a"], undefined],
    set: ["a", VALUE, TTL],
    setMany: [ENTRIES, TTL],
    setPacked: [[], { bytes: new Uint8Array(), offsets: [], lengths: [] }, TTL],
  },
};
/** These take only a name, ids or a callback, which are looked up and never converted. */
const NOT_CONVERTING = ["constructor", "on", "traceWith", "recover"];
/** These end something, and may be used as listeners. */
const ENDING = ["close", "stop", "terminate"];
/** The calls whose `ttlMs` is that of the key, if they create it. */
const EXPIRING = /^(put|set|setMany|cas|update|increment|getOrSet\w*)$/;

const subjects = {};
beforeAll(async () => {
  const node = await CremaNode.open({ port: 0, shards: 1 });
  await node.waitUntilReady();
  const client = await CremaClient.connect({ nodes: [`127.0.0.1:${node.clusterAddress.port}`] });
  const namespace = client.namespace("typed", { ttlMs: TTL_MS, near: {} });
  const [store, keyspace] = [new LocalStore(), client.eventual("eventual")];
  node.serve("service", { echo: (value) => value, async *count() {} });
  Object.assign(subjects, {
    node,
    client,
    namespace,
    ...Object.fromEntries(
      ["hash", "list", "set", "sortedSet", "stream"].map((kind) => [kind, client[kind](kind)]),
    ),
    rateLimit: client.rateLimit("rate", { limit: 1, perMs: 1 }),
    keyspace,
    counter: keyspace.counter("key"),
    eventualSet: keyspace.set("key"),
    keyspaces: client.keyspaces,
    service: node.service("service"),
    users: node.users,
    config: node.config,
    placement: node.placement,
    store,
    typedStore: store.typed(),
    storeHash: store.hash("hash"),
    storeList: store.list("list"),
    storeSet: store.valueSet("set"),
    storeSortedSet: store.sortedSet("sortedSet"),
    session: store.session("session"),
  });
});
afterAll(async () => {
  subjects.store.close();
  await subjects.client.close();
  await subjects.node.terminate();
});

const reset = (name) => subjects[name === "typedStore" ? "store" : name].delete("key");

async function outcomeOf(subject, method, args) {
  try {
    const result = await subject[method](...args);
    // A generator checks its arguments when it is first read.
    if (result?.[Symbol.toStringTag] === "AsyncGenerator") await result.next().finally(() => result.return());
    await (result?.resign ?? result?.[Symbol.asyncDispose])?.call(result);
    return "works";
  } catch (error) {
    return error instanceof TypeError || error instanceof RangeError ? "refused" : String(error);
  }
}

describe.each(Object.entries(TABLES))("%s", (name, table) => {
  const rows = Object.entries(table).flatMap(([methods, kinds]) =>
    methods.split(" ").map((method) => [method, kinds]),
  );

  test.each(rows)("%s accepts what is clear, and refuses the rest", async (method, kinds) => {
    const ordinary = kinds.map((kind) => (kind instanceof Kind ? kind.good[0] : kind));
    const wrong = [];
    const surplus = await outcomeOf(subjects[name], method, [...ordinary, "surplus"]);
    if (surplus !== "refused") wrong.push({ surplus });
    if (method === "increment" && /^(namespace|typedStore)$/.test(name)) await reset(name);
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

  const taking = (option) =>
    rows.filter(([method, kinds]) => kinds.at(-1)?.names?.includes(option) && !REFUSALS_ONLY.has(method));

  test.each(taking("signal"))("%s obeys an aborted signal", async (method, kinds) => {
    const args = kinds.map((kind) => (kind instanceof Kind ? kind.good[0] : kind));
    const call = async () => {
      const result = await subjects[name][method](
        ...args.with(-1, { ...args.at(-1), signal: AbortSignal.abort() }),
      );
      if (method === "callAll") throw result[0].error;
      return (await result[Symbol.asyncIterator]().next()).done && "CREMA_ABORTED";
    };
    expect(await call().catch((error) => error.code ?? error)).toBe("CREMA_ABORTED");
  });

  test.each(taking("ttlMs").filter(([method]) => EXPIRING.test(method) && name !== "session"))(
    "%s obeys ttlMs",
    async (method, kinds) => {
      const subject = subjects[name];
      const args = kinds.map((kind) => (kind instanceof Kind ? kind.good[0] : kind));
      await reset(name);
      await subject[method](
        ...(method === "cas" ? args.with(1, 0) : args).with(-1, { ttlMs: name === "keyspace" ? 1 : 50_000 }),
      );
      if (name === "keyspace") return expect.poll(() => subject.get("key")).toBeNull();
      const ttlMs = name === "hash" ? await subject.ttl("key") : (await subject.getVersioned("key")).ttlMs;
      expect(ttlMs).toSatisfy((ms) => ms > 0 && ms <= 50_000);
    },
  );

  test("every method is in the table", () => {
    const listed = [...rows.map(([method]) => method), ...NOT_CONVERTING, ...ENDING];
    const missing = [];
    for (
      let type = Object.getPrototypeOf(subjects[name]);
      type !== Object.prototype;
      type = Object.getPrototypeOf(type)
    )
      for (const [method, { value }] of Object.entries(Object.getOwnPropertyDescriptors(type)))
        if (typeof value === "function" && !`${value}`.includes("(...values") && !listed.includes(method))
          missing.push(method);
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

test("a method of one argument can be passed to a method of arrays", () => {
  expect([1, 2].map(subjects.namespace.operations.delete).map(({ key }) => key)).toEqual([
    "typed:1",
    "typed:2",
  ]);
  expect(() => subjects.namespace.operations.delete(1, { ifVersion: 1 })).toThrow(
    "delete takes at most 1 argument",
  );
});

test("an unknown hook is refused", async () => {
  await expect(CremaNode.open({ port: 0 }, { dataDir: "data" })).rejects.toThrow("unknown option 'dataDir'");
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
