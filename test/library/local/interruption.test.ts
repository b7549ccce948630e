/**
 * A write is cut short at each of its accesses to memory in turn, as `worker.terminate()` could do it. The next call repairs
 * the stripe, and finds the write done completely or not at all.
 */
// @tier main-compute
import assert from "node:assert/strict";
import { isDeepStrictEqual } from "node:util";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { Field, StripeState } from "../../../src/library/local/engine/control.ts";
import { NONE } from "../../../src/library/local/engine/layout.ts";
import { Memory } from "../../../src/library/local/engine/memory.ts";
import { SharedStore } from "../../../src/library/local/index.ts";
import { amount } from "../../support/amount.ts";
import { checkInvariants } from "./invariants.ts";
import { contentsOfStore } from "./model.ts";

const CUT = new Error("terminated");
const ACCESSES = [
  [Memory.prototype, "view"],
  [Memory.prototype, "bytes"],
  [StripeState.prototype, "set"],
  [StripeState.prototype, "add"],
  [StripeState.prototype, "count"],
] as const;
const originals = ACCESSES.map(([prototype, name]) => prototype[name]);
let accessesLeft = Infinity;

beforeAll(() => {
  vi.useFakeTimers({ toFake: ["Date"] });
  for (const [at, [prototype, name]] of ACCESSES.entries())
    prototype[name] = function (first, second) {
      if (accessesLeft-- <= 0) throw CUT;
      return originals[at].call(this, first, second);
    };
});
afterAll(() => {
  vi.useRealTimers();
  for (const [at, [prototype, name]] of ACCESSES.entries()) prototype[name] = originals[at];
});

/** Returns the number of accesses that `work` made. */
function cutAfter(accesses: number, work: () => void): number {
  accessesLeft = accesses;
  try {
    work();
  } catch (error) {
    if (error !== CUT) throw error;
  }
  const made = accesses - accessesLeft;
  accessesLeft = Infinity;
  return made;
}

const filled = (bytes: number, byte: number) => Buffer.alloc(bytes, byte);
function fill(store, count: number, bytes: number): void {
  for (let at = 0; at < count; at++) store.set(`filler:${at}`, filled(bytes, at));
}

function withFragments(store): void {
  fill(store, 1, 58_000);
  store.set("key", Buffer.alloc(12_000, "eleven char"));
}

function fillUp(store, bytes: number): number {
  for (let count = 0; ; count++) {
    try {
      store.set(`filler:${count}`, filled(bytes, count));
    } catch (error) {
      expect(error.code).toBe("CREMA_CAPACITY");
      return count;
    }
  }
}

/** Name: options, preparation, the write, and the counter that shows that it did what the name says. */
const CASES = {
  "an insertion": [{}, () => {}, (s) => s.set("key", "new", { ttlMs: 500 })],
  "an overwrite in place": [
    {},
    (s) => s.set("key", "old value", { ttlMs: 100 }),
    (s) => s.set("key", "newer value é", { ttlMs: 500 }),
  ],
  "an overwrite that moves": [{}, (s) => s.set("key", "old"), (s) => s.set("key", "a much longer value")],
  "an overwrite of a long value": [
    {},
    (s) => s.set("key", filled(140_000, 1)),
    (s) => s.set("key", filled(150_000, 2)),
  ],
  "a deletion": [{}, (s) => s.set("key", filled(70_000, 1)), (s) => s.delete("key")],
  "a first expiry": [{}, (s) => s.set("key", filled(70_000, 1)), (s) => s.expire("key", 500)],
  "an append that adds an extent": [
    {},
    (s) => s.session("key").set("a", filled(70_000, 1)),
    (s) => s.session("key").set("b", filled(70_000, 2), { ttlMs: 500 }),
  ],
  "an append in place": [
    {},
    (s) => [s.list("key").push("a".repeat(40)), s.list("key").push("b")],
    (s) => s.list("key").push("c", "d"),
  ],
  "an insertion with fragments": [{}, (s) => fill(s, 1, 58_000), (s) => s.set("key", filled(12_000, 1))],
  "an overwrite of fragments in place": [{}, withFragments, (s) => s.set("key", filled(12_000, 2))],
  "a first expiry of a value with fragments": [{}, withFragments, (s) => s.expire("key", 500)],
  "a compaction that moves fragments": [
    {},
    (s) => [withFragments(s), s.delete("filler:0")],
    (s) => [s.maintain(), s.set("other", "")],
    "compactions",
  ],
  "a clear": [{}, (s) => fill(s, 8, 30_000), (s) => s.clear()],
  "a split of the index": [{}, (s) => fill(s, 6_553, 1), (s) => s.set("key", "new"), "indexBytes"],
  "an eviction": [
    {},
    (s) => [fill(s, 52, 16_000), s.get("filler:1")],
    (s) => s.set("key", filled(16_000, 1)),
    "evictions",
  ],
  "an eviction that promotes a key from probation": [
    { eviction: "lfu" },
    (s) => [fill(s, 52, 16_000), s.get("filler:1")],
    (s) => s.set("key", filled(16_000, 1)),
    "evictions",
  ],
  "a compaction of a full store": [
    { eviction: "none" },
    (s) => {
      for (let at = fillUp(s, 16_000) - 1; at >= 0; at -= 8) s.delete(`filler:${at - 2}`);
    },
    (s) => s.set("key", filled(16_000, 1)),
    "compactions",
  ],
};

test.each(Object.entries(CASES))(
  "%s takes effect completely or not at all",
  (_, [options, prepare, write, counter]) => {
    const original = SharedStore.create({ maxBytes: 1 << 20, ...options });
    prepare(original);
    const { control, reserved } = original.handle.parts.storage;
    const buffers = [control, ...reserved].map(({ buffer }) => new Uint8Array(buffer));
    const images = buffers.map((buffer) => buffer.slice());
    const restored = () => {
      for (const [at, buffer] of buffers.entries()) buffer.set(images[at]);
      return SharedStore.attach(original.handle);
    };
    const before = contentsOfStore(restored());
    const statsBefore = original.stats();
    const accesses = cutAfter(2 ** 40, () => write(restored()));
    const after = contentsOfStore(original);
    if (counter !== undefined) expect(original.stats()[counter]).toBeGreaterThan(statsBefore[counter]);
    expect(after).not.toEqual(before);

    const stride =
      accesses < 1_000 ? amount(counter === undefined ? 1 : 2, 1) : Math.ceil(accesses / amount(6, 500));
    for (let cut = 0; cut < accesses; cut += stride) {
      const store = restored();
      cutAfter(cut, () => write(store));
      // The thread that repairs may be terminated too.
      cutAfter((cut * 37) % 300, () => store.has("key"));
      const found = contentsOfStore(store);
      checkInvariants(store);
      if (counter === "evictions") {
        const allowed = new Map([...before, ...after].map((entry) => [entry[0], entry]));
        for (const entry of found) assert.deepEqual(entry, allowed.get(entry[0]));
        assert.ok(found.length >= after.length - 1);
      } else
        assert.ok(
          isDeepStrictEqual(found, before) || isDeepStrictEqual(found, after),
          `cut after ${cut} accesses`,
        );
      // The store has lost no memory, and no ability to free some.
      if (counter === "compactions")
        assert.notEqual(store.core.engine.stripes[0].state.get(Field.SPARE), NONE);
      write(store);
    }
  },
);
