/** Random calls of the whole API give the same results on each kind of store as on a model. */
import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import fc from "fast-check";
import { afterAll, afterEach, beforeEach, test, vi } from "vitest";
import { LocalStore, SharedStore } from "../../src/local/index.ts";
import { amount } from "../support/amount.ts";
import { checkInvariants } from "./invariants.ts";
import {
  CALL_PREFIXES,
  CALLS,
  callsOf,
  contentsOfModel,
  contentsOfStore,
  Model,
  outcomeOf,
} from "./model.ts";

const MIB = 1 << 20;
const ROOT = mkdtempSync(join(tmpdir(), "crema-model-"));

beforeEach(() => void vi.useFakeTimers({ toFake: ["Date"] }));
afterEach(() => void vi.useRealTimers());
afterAll(() => rmSync(ROOT, { recursive: true }));

function shared(options) {
  const store = SharedStore.create(options);
  return [store, SharedStore.attach(structuredClone(store.handle))];
}

/** Each returns the objects through which the store is used in turn, as threads would. */
const KINDS = {
  "a private store": () => [new LocalStore()],
  "a private store in debug mode that keeps nothing decoded": () => [
    new LocalStore({ maxBytes: 16 * MIB, debug: true, decodedBytesMax: 0 }),
  ],
  "a private store with the kernel": () => [new LocalStore({ maxBytes: 16 * MIB })],
  "a shared store with the kernel": () => shared({ maxBytes: 16 * MIB, eviction: "none" }),
  "a shared store that evicts by entries": () =>
    shared({ maxBytes: 8 * MIB, maxEntries: 3, eviction: "lfu" }),
  "a private store that evicts by bytes": () => [new LocalStore({ maxBytes: MIB })],
  "a private store that evicts by bytes with lfu": () => [new LocalStore({ maxBytes: MIB, eviction: "lfu" })],
  "a persistent store that is reopened": async (directory) => [
    await LocalStore.open({ directory, fsync: "never", snapshotLogBytes: 30_000, maxEntries: 5 }),
  ],
};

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
  const property = fc.asyncProperty(steps, async (run) => {
    const directory = isPersistent ? mkdtempSync(join(ROOT, "run-")) : "";
    const model = new Model();
    let stores = await open(directory);
    try {
      for (const { call, choice, elapsedMs } of run) {
        vi.setSystemTime(Date.now() + elapsedMs);
        if (isPersistent && choice < 3) {
          stores[0].close();
          stores = await open(directory);
          assert.deepEqual(contentsOfStore(stores[0]), contentsOfModel(model));
        }
        compare(stores[choice % stores.length], model, call, choice);
      }
      for (const store of stores) assert.deepEqual(contentsOfStore(store), contentsOfModel(model));
      checkInvariants(stores[0]);
    } finally {
      for (const store of stores) store.close();
    }
  });
  await fc.assert(property, { numRuns: amount(60, 2_000) });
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
    const copy = Object.assign(new Model(), structuredClone({ ...model }));
    for (const entry of copy.entries.values())
      if (entry.type === "string") entry.value = Buffer.from(entry.value);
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
