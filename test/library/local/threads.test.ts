/** A shared store on real threads, which are terminated at random moments. Runs the built package. */
// @tier full-timing
import { once } from "node:events";
import { Worker } from "node:worker_threads";
import { expect, onTestFinished, test } from "vitest";
import { SharedStore } from "../../../src/library/local/index.ts";
import { hasEnded } from "../../../src/library/local/threads/thread-identity.ts";
import { amount } from "../../support/amount.ts";
import { CALLS_MAX, callsIn, DELETE, GET, newHistory, SET, unexplainedCall } from "./history.mjs";
import { checkInvariants } from "./invariants.ts";

const MIB = 1 << 20;
const KEYS = 6;
const POLL = { interval: 2 };

function start(file: URL | string, workerData, options = {}): Worker {
  const worker = new Worker(file, { workerData, execArgv: [], ...options });
  onTestFinished(() => void worker.terminate());
  return worker;
}

/** Runs `body` in a worker, with `store` attached and the other fields of `data` in `data`. */
function run(store, body: string, data = {}): Worker {
  const program = `
    const { parentPort, workerData: data } = require("node:worker_threads");
    const store = require(${JSON.stringify(new URL("../../../lib/cjs/local.js", import.meta.url).pathname)}).SharedStore.attach(data.handle);
    ${body}`;
  return start(program, { handle: store.handle, ...data }, { eval: true });
}

test.each([
  ["grows and compacts", { maxBytes: 512 * MIB, stripes: 2, eviction: "none" }, "compactions"],
  ["evicts", { maxBytes: 1.25 * MIB, stripes: 2, eviction: "lru", webAssembly: true }, "evictions"],
])("each key is linearizable while the store %s and workers are terminated", async (_, options, counter) => {
  const store = SharedStore.create(options);
  const { indexBytes } = store.stats();
  const clock = new Int32Array(new SharedArrayBuffer(4));
  const calls = [];
  let started = 0;
  const isEnough = () => {
    const stats = store.stats();
    const hasWorked =
      stats[counter] > amount(20, 500) && (counter === "evictions" || stats.indexBytes > indexBytes);
    return hasWorked && started >= amount(9, 150) && stats.repairs >= amount(2, 30);
  };
  const replaceWorkers = async () => {
    while (!isEnough() && started < 300) {
      const history = newHistory();
      const workerData = { handle: store.handle, history, clock, number: started++, keys: KEYS };
      const worker = start(new URL("stress-worker.mjs", import.meta.url), workerData);
      const progress = expect
        .poll(() => Atomics.load(history, 0), POLL)
        .toBeGreaterThan((Math.random() * CALLS_MAX) / 2);
      await Promise.race([progress, once(worker, "exit")]);
      await worker.terminate();
      calls.push(...callsIn(history, Atomics.add(clock, 0, 1) + 1));
    }
  };
  await Promise.all([replaceWorkers(), replaceWorkers(), replaceWorkers()]);

  for (let key = 0; key < KEYS; key++)
    expect(
      unexplainedCall(
        calls.filter((call) => call.key === key),
        counter === "evictions",
      ),
    ).toBeNull();
  checkInvariants(store);
  expect(isEnough()).toBe(true);
  if (counter === "evictions") return;
  // The first of each worker's calls began after its first filler was stored.
  for (let number = 0; number < started; number++) expect(store.get(`filler:${number}:1`)).toBe("1");
});

test("the checker finds a stale read, a lost write and a write after termination", () => {
  const call = (kind, value, result, start, end, isCut = false) => ({
    kind,
    value,
    result,
    start,
    end,
    isCut,
  });
  const writes = [call(SET, 5, 1, 1, 2), call(SET, 6, 1, 3, 6)];
  expect(unexplainedCall([...writes, call(GET, 0, 5, 4, 7)], false)).toBeNull();
  expect(unexplainedCall([...writes, call(GET, 0, 5, 7, 8)], true)).not.toBeNull();
  expect(unexplainedCall([...writes, call(DELETE, 0, 0, 7, 8)], false)).not.toBeNull();
  expect(
    unexplainedCall([call(SET, 5, 0, 1, 2, true), call(GET, 0, 0, 3, 4), call(GET, 0, 5, 5, 6)], false),
  ).not.toBeNull();
});

test("threads lose no update of a counter or collection, and see only whole sessions", async () => {
  const store = SharedStore.create({ maxBytes: 16 * MIB, eviction: "none" });
  const body = `
    const [queue, session] = [store.list("queue"), store.session("session")];
    const taken = [];
    for (let step = 0; step < 1500; step++) {
      store.increment("counter");
      store.hash("hash").increment("field");
      for (let found; (found = store.getVersioned("cas")), store.cas("cas", found?.version ?? 0, String(Number(found?.value ?? 0) + 1)) === null; );
      queue.push(data.number + ":" + step);
      if (step % 3 > 0) taken.push(queue.shift());
      session.setMany(["a", "b"].map((name) => [name, Buffer.alloc(500, step)]));
      const chunks = session.getPacked(["a", "b"]);
      if (Buffer.compare(chunks.at(0), chunks.at(1)) !== 0) throw new Error("a session was torn");
    }
    parentPort.postMessage(taken);`;
  const taken = await Promise.all([0, 1, 2].map((number) => once(run(store, body, { number }), "message")));
  expect([store.get("counter"), store.hash("hash").get("field"), store.get("cas")]).toEqual([
    "4500",
    4_500,
    "4500",
  ]);
  const all = [...taken.flat(2), ...store.list("queue").slice()];
  expect([all.length, new Set(all).size, all.includes(null)]).toEqual([4_500, 4_500, false]);
});

test("a reader that spends its time copying never sees half of an overwrite", async () => {
  const store = SharedStore.create({ maxBytes: MIB });
  const values = [1, 2].map((byte) => Buffer.alloc(60_000, byte));
  store.set("key", values[0]);
  // The pause leaves the reader time to begin, so that writes arrive in the middle of its copies.
  const body = `
    const values = [1, 2].map((byte) => Buffer.alloc(60000, byte));
    const never = new Int32Array(new SharedArrayBuffer(4));
    for (let step = 0; step < 1000; step++) store.set("key", values[step % 2]) && Atomics.wait(never, 0, 0, 0.05);
    store.set("done", "");`;
  const worker = run(store, body);
  const exit = once(worker, "exit");
  await once(worker, "online");
  const target = Buffer.alloc(60_000);
  let torn = 0;
  for (let reads = 0; reads < 2_000_000 && !store.has("done"); reads++) {
    store.getInto("key", target);
    if (target[0] !== target[30_000] || target[0] !== target[59_999]) torn++;
  }
  await exit;
  expect(torn).toBe(0);
});

/** Holds the only lock of the store until `gate` opens. */
const HOLD_LOCK = `
  const { engine } = store.core;
  engine.exclusive(engine.stripes[0], () => {
    parentPort.postMessage("locked");
    Atomics.wait(data.gate, 0, 0);
  });`;

test("a thread that is slow keeps its lock, and others fail after their timeout", async () => {
  const store = SharedStore.create({ maxBytes: MIB, lockTimeoutMs: 100 });
  store.set("key", "old");
  const gate = new Int32Array(new SharedArrayBuffer(4));
  const worker = run(store, HOLD_LOCK, { gate });
  await once(worker, "message");
  for (const call of [() => store.set("key", "new"), () => store.get("key")])
    expect(call).toThrow(expect.objectContaining({ code: "CREMA_BUSY", retryable: true }));
  Atomics.store(gate, 0, 1);
  Atomics.notify(gate, 0);
  await once(worker, "exit");
  expect([store.get("key"), store.stats().repairs]).toEqual(["old", 0]);
});

test("the parent of a terminated lock holder goes on without returning to its event loop", async () => {
  const store = SharedStore.create({ maxBytes: MIB });
  store.set("key", "old");
  const worker = run(store, HOLD_LOCK, { gate: new Int32Array(new SharedArrayBuffer(4)) });
  await once(worker, "message");
  void worker.terminate();
  expect([store.get("key"), store.stats().repairs]).toEqual(["old", 1]);
});

test("without /proc, a marker file tells whether a thread has ended, also after its descriptor is reused", async () => {
  const program = `import(${JSON.stringify(new URL("../../../dist/src/library/local/threads/thread-identity.js", import.meta.url).href)})
    .then(({ descriptorIdentity }) => require("node:worker_threads").parentPort.on("message", () => {}).postMessage(descriptorIdentity()));`;
  const first = start(program, null, { eval: true });
  const [firstIdentity] = await once(first, "message");
  expect(hasEnded(firstIdentity)).toBe(false);
  await first.terminate();
  expect(hasEnded(firstIdentity)).toBe(true);
  const [secondIdentity] = await once(start(program, null, { eval: true }), "message");
  const descriptorBits = 2 ** 20 - 1;
  const firstWithReusedDescriptor = (firstIdentity & ~descriptorBits) | (secondIdentity & descriptorBits);
  expect([hasEnded(firstWithReusedDescriptor), hasEnded(secondIdentity)]).toEqual([true, false]);
});
