/** Random calls of the whole API give the same results on each kind of store as on a model. */
// @tier full-compute
import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import * as fc from "fast-check";
import { afterAll, afterEach, beforeEach, test, vi } from "vitest";
import { LocalStore, SharedStore } from "../../../src/library/local/index.ts";
import { amount } from "../../support/amount.ts";
import { checkInvariants } from "./invariants.ts";
import {
  CALL_PREFIXES,
  CALLS,
  callsOf,
  contentsOfModel,
  contentsOfStore,
  KEYS,
  Model,
  outcomeOf,
} from "./model.ts";
import { fillDisk, freeDisk } from "./small-disk.ts";

const MIB = 1 << 20;
const ROOT = mkdtempSync(join(tmpdir(), "crema-model-"));

beforeEach(() => void vi.useFakeTimers({ toFake: ["Date"] }));
afterEach(() => {
  vi.useRealTimers();
  vi.restoreAllMocks();
});
afterAll(() => rmSync(ROOT, { recursive: true }));

function shared(options) {
  const store = SharedStore.create(options);
  return [store, SharedStore.attach(structuredClone(store.handle))];
}

/** Each returns the objects through which the store is used in turn, as threads would. Some pass on the option `onEviction`. */
const KINDS = {
  "a private store with a callback": (_, onEviction) => [new LocalStore({ webAssembly: false, onEviction })],
  "a private store in debug mode that keeps nothing decoded": () => [
    new LocalStore({ maxBytes: 16 * MIB, debug: true, decodedBytesMax: 0 }),
  ],
  "a private store with the kernel and a callback": (_, onEviction) => [
    new LocalStore({ maxBytes: 16 * MIB, onEviction }),
  ],
  "a private store with the kernel and a callback that evicts by entries": (_, onEviction) => [
    new LocalStore({ maxBytes: 16 * MIB, maxEntries: 4, onEviction }),
  ],
  "a shared store with the kernel": () => shared({ maxBytes: 16 * MIB, eviction: "none" }),
  "a shared store that evicts by entries": () =>
    shared({ maxBytes: 8 * MIB, maxEntries: 3, eviction: "lfu" }),
  "a private store that evicts by bytes, with a callback": (_, onEviction) => [
    new LocalStore({ maxBytes: MIB, onEviction }),
  ],
  "a private store that evicts by bytes with lfu": () => [new LocalStore({ maxBytes: MIB, eviction: "lfu" })],
  "a persistent store that is reopened, with a callback": async (directory, onEviction) => [
    await LocalStore.open({
      directory,
      fsync: "never",
      snapshotLogBytes: 30_000,
      maxEntries: 5,
      eviction: "lru",
      onEviction,
    }),
  ],
};

/** Compares the calls of `onEviction` with the model: each expired entry is reported once, with its last value. */
class Reports {
  readonly #expected: string[] = [];
  readonly #reported = { expired: [] as string[], evicted: [] as string[] };

  readonly onEviction = ({ key, value, reason }) =>
    void this.#reported[reason].push(`${key}=${value && Buffer.from(value).toString("latin1")}`);

  /** Call whenever time has passed, before the model drops its expired entries. */
  expectExpired(model: Model) {
    for (const [key, { type, value }] of [...model.entries])
      if (model.find(key) === undefined)
        this.#expected.push(`${key}=${type === "string" ? value.toString("latin1") : null}`);
  }

  check(store, wasReopened: boolean) {
    store.maintain();
    const { expired, evicted } = this.#reported;
    assert.deepEqual(expired.sort(), this.#expected.sort());
    if (wasReopened) return;
    const { expirations, evictions } = store.stats();
    assert.deepEqual([expired.length, evicted.length], [expirations, evictions]);
  }
}

const steps = fc.constantFrom(...CALL_PREFIXES).chain((prefix) => {
  const step = fc.record({
    call: callsOf(prefix),
    choice: fc.nat(59),
    elapsedMs: fc.constantFrom(0, 0, 0, 0, 5, 50),
  });
  return fc.array(step, { maxLength: 120, size: "max" });
});

test.each(Object.entries(KINDS))("%s behaves as the model", async (name, open) => {
  const isPersistent = name.includes("persistent");
  const property = fc.property(steps, async (run) => {
    const directory = isPersistent ? mkdtempSync(join(ROOT, "run-")) : "";
    const model = new Model();
    const reports = new Reports();
    let stores = await open(directory, reports.onEviction);
    try {
      for (const { call, choice, elapsedMs } of run) {
        vi.setSystemTime(Date.now() + elapsedMs);
        reports.expectExpired(model);
        if (isPersistent && choice < 3) {
          stores[0].close();
          stores = await open(directory, reports.onEviction);
          assert.deepEqual(contentsOfStore(stores[0]), contentsOfModel(model));
        }
        compare(stores[choice % stores.length], model, call, choice);
      }
      for (const store of stores) assert.deepEqual(contentsOfStore(store), contentsOfModel(model));
      checkInvariants(stores[0]);
      if (name.includes("callback")) reports.check(stores[0], isPersistent);
    } finally {
      for (const store of stores) store.close();
    }
  });
  const set = (elapsedMs) => ({ call: ["set", ["a", ["ascii", 4, 1], 10, "always"]], choice: 8, elapsedMs });
  const clear = { call: ["clear", [0]], choice: 8, elapsedMs: 50 };
  const examples = [[[set(0), set(50)]], [[set(0), clear]]];
  await fc.assert(property, { numRuns: amount(60, 2_000), examples });
});

test("the callback gets a key that expired before a snapshot, although only opening removes it", async () => {
  const directory = mkdtempSync(join(ROOT, "run-"));
  const seen = [];
  const options = {
    directory,
    fsync: "never",
    onEviction: ({ key, reason }) => seen.push(`${key} ${reason}`),
  };
  const store = await LocalStore.open(options);
  store.set("brief", "1", { ttlMs: 10 });
  store.set("lasting", "1");
  vi.setSystemTime(Date.now() + 10);
  store.snapshot();
  store.close();
  (await LocalStore.open({ ...options, maxEntries: 1, eviction: "lru" })).close();
  assert.deepEqual(seen, ["brief expired"]);
});

const LARGE_KINDS = {
  "a private store": (options) => [new LocalStore(options)],
  "a shared store": shared,
};

test.each(Object.entries(LARGE_KINDS))("%s with large collections behaves as the model", async (_, open) => {
  // Each spans several blocks, and exceeds the memory for decoded collections.
  const members = Array.from({ length: amount(600, 10_000) }, (_, at) => `${at}:`.padEnd(300, "m"));
  const fillings = {
    "hash.": [["hash.setMany", [KEYS[0], members, "value"]]],
    "list.": [["list.push", [KEYS[1], members]]],
    "set.": [["set.add", [KEYS[2], members]]],
    "zset.": members.map((member, at) => ["zset.add", [KEYS[3], member, at % 5]]),
    "session.": members.map((_, at) => [
      "session.set",
      [KEYS[4], `${at}`, ["bytes", 300, at % 250], undefined],
    ]),
  };
  for (const [prefix, filling] of Object.entries(fillings)) {
    const property = fc.property(fc.array(callsOf(prefix), { minLength: 25, maxLength: 25 }), (calls) => {
      const stores = open({ maxBytes: amount(8, 64) * MIB, decodedBytesMax: 50_000 });
      const model = new Model();
      for (const [at, call] of [...filling, ...calls].entries())
        compare(stores[at % stores.length], model, call, at);
      for (const store of stores) assert.deepEqual(contentsOfStore(store), contentsOfModel(model));
      checkInvariants(stores[0]);
    });
    await fc.assert(property, { numRuns: amount(1, 10) });
  }
});

test.each(Object.entries(LARGE_KINDS))(
  "%s that is full behaves as the model while value sizes shift",
  async (_, open) => {
    const phase = fc.record({
      bytes: fc.constantFrom(100, 5_000, 17_000, 23_000, 34_000, 45_000, 67_350, 102_000),
      calls: fc.array(fc.tuple(fc.nat(60), fc.nat(250)), { minLength: 60, maxLength: 60 }),
    });
    for (const eviction of ["lru", "lfu", "none"]) {
      const property = fc.property(fc.array(phase, { minLength: 6, maxLength: 6 }), (phases) => {
        const [store] = open({ maxBytes: MIB, eviction });
        store.form = (key) => key;
        const model = new Model();
        let evictions = 0;
        for (const { bytes, calls } of phases) {
          for (const [number, seed] of calls) {
            const key = `key:${number}`;
            const [name, ...args] = [["delete"], ["expire", 100], ["getView"], ["getBytes"]][seed % 10] ?? [
              "set",
              ["bytes", bytes + (seed % 3) * 40, seed],
              undefined,
              "always",
            ];
            const actual = outcomeOf(() => CALLS[name][1](store, key, ...args));
            if (eviction === "none" && actual.code === "CREMA_CAPACITY") continue;
            const gone = model
              .keys()
              .filter((each) => !store.has(each) && !(name === "delete" && each === key));
            assert.ok(gone.length <= store.stats().evictions - evictions);
            evictions = store.stats().evictions;
            for (const each of gone) model.entries.delete(each);
            assert.deepEqual(actual, { result: CALLS[name][2](model, key, ...args) });
          }
          checkInvariants(store);
          assert.deepEqual(contentsOfStore(store), contentsOfModel(model));
        }
      });
      await fc.assert(property, { numRuns: amount(2, 100) });
    }
  },
);

test("a persistent store behaves as the model while its disk fills and empties", async () => {
  // Snapshots fail with a warning.
  vi.spyOn(process, "emitWarning").mockImplementation(() => {});
  // Calls of several writes could fail in between.
  const skipped = ["cas", "typed", "set.popAll"];
  const needNoSpace = ["delete", "clear", "maintain"];
  let failures = 0;
  const property = fc.property(steps, async (run) => {
    const options = { directory: mkdtempSync(join(ROOT, "run-")), fsync: "never", snapshotLogBytes: 30_000 };
    let store = await LocalStore.open(options);
    let model = new Model();
    /** The model without a write that failed as ambiguous, while a restart may lose that write. */
    let withoutWrite: Model | null = null;
    try {
      for (const { call, choice } of [...run, { call: ["keys", []], choice: 0 }]) {
        if (choice < 2) {
          store.close();
          store = await LocalStore.open(options);
          if (
            withoutWrite !== null &&
            isDeepStrictEqual(contentsOfStore(store), contentsOfModel(withoutWrite))
          )
            model = withoutWrite;
          withoutWrite = null;
          assert.deepEqual(contentsOfStore(store), contentsOfModel(model));
        } else if (choice < 5) freeDisk();
        else if (choice < 15) fillDisk(options.directory);
        const [name, args] =
          choice % 8 === 7 || skipped.includes(call[0])
            ? ["delete", [KEYS[(choice >> 3) % KEYS.length]]]
            : call;
        const [, onStore, onModel] = CALLS[name];
        store.form = (key) => key;
        const actual = outcomeOf(() => onStore(store, ...args));
        if (actual.code === "CREMA_DISK_FULL") {
          assert.ok(!needNoSpace.includes(name));
          failures++;
          if (!actual.ambiguous) continue;
          withoutWrite = model.copy();
          onModel(model, ...args);
          continue;
        }
        assert.deepEqual(
          actual,
          outcomeOf(() => onModel(model, ...args)),
        );
        if (store.stats().log.state === "ok") withoutWrite = null;
        else if (withoutWrite !== null && needNoSpace.includes(name)) onModel(withoutWrite, ...args);
      }
    } finally {
      freeDisk();
      store.close();
    }
  });
  await fc.assert(property, { numRuns: amount(15, 1_000) });
  assert.ok(failures > 0);
});

function compare(store, model: Model, [name, args], choice: number) {
  const [, onStore, onModel] = CALLS[name];
  const forms = [(key) => key, (key) => key, (key) => Buffer.from(key), (key) => store.prepare(key)];
  store.form = forms[(choice >> 1) % forms.length];
  const { evictions } = store.stats();
  const actual = outcomeOf(() => onStore(store, ...args));
  const evicted = store.stats().evictions - evictions;
  if (actual.code === "CREMA_VALUE_TOO_LARGE") return assert.ok(store.stats().valueBytesMax < MIB);
  if (evicted === 0)
    return assert.deepEqual(
      actual,
      outcomeOf(() => onModel(model, ...args)),
    );
  // An eviction may take any key, before or after the call, but never changes one.
  const candidates = [[], [args[0]]].map((first) => {
    const copy = model.copy();
    for (const key of first) copy.entries.delete(key);
    const expected = outcomeOf(() => onModel(copy, ...args));
    const gone = copy.keys().filter((key) => !store.has(key));
    for (const key of gone) copy.entries.delete(key);
    return { copy, seen: [expected, contentsOfModel(copy), gone.length <= evicted] };
  });
  const seen = [actual, contentsOfStore(store), true];
  const match = candidates.find((candidate) => isDeepStrictEqual(candidate.seen, seen)) ?? candidates[0];
  assert.deepEqual(seen, match.seen);
  model.entries = match.copy.entries;
}
