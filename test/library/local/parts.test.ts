/** Routing keys to parts, and splitting a filled store. */
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { LocalStore, partOf, SharedStore } from "../../../src/library/local/index.ts";
import { fillWithAllTypes } from "./all-types.ts";
import { contentsOfStore } from "./model.ts";

const MIB = 1 << 20;
const code = (name: string, others = {}) => expect.objectContaining({ code: `CREMA_${name}`, ...others });

beforeEach(() => void vi.useFakeTimers({ toFake: ["Date"] }));
afterEach(() => void vi.useRealTimers());

test.each([
  ["{chat:7}:title", "chat:7"],
  ["s:{é}{b}", "é"],
  ["}{{a}", "{a"],
  ...["chat:7", "{}{a}", "a{b", "a{"].map((key) => [key, key]),
])("routing by session places %s with %s", (key, session) => {
  for (const form of [key, Buffer.from(key), new LocalStore().prepare(key)])
    expect(partOf(form, 65_536, "session")).toBe(partOf(session, 65_536));
});

test.each([
  ["key", () => new LocalStore()],
  ["session", () => SharedStore.create({ maxBytes: 8 * MIB })],
])("a store that is split by %s arrives whole in its parts", (routing, create) => {
  const whole = create();
  fillWithAllTypes(whole, "{chat:7}");
  whole.set("brief", "value", { ttlMs: 5 });
  const all = whole.split(3, routing);
  vi.setSystemTime(Date.now() + 5);
  const parts = all.map((data, index) => {
    const received = structuredClone(data, { transfer: data.buffers });
    const part = new LocalStore({ part: received.part });
    part.importPart(received);
    const expected = contentsOfStore(whole).filter(([key]) => partOf(key, 3, routing) === index);
    expect(contentsOfStore(part)).toEqual(expected);
    expect(part.stats()).toMatchObject({ entries: expected.length, part: { index, count: 3, routing } });
    return part;
  });
  expect(parts.filter((part) => part.size > 0)).toHaveLength(routing === "key" ? 3 : 1);
});

test("an import that is invalid changes nothing, and one that does not fit says so", () => {
  const whole = new LocalStore();
  fillWithAllTypes(whole);
  const [data] = whole.split(1);
  const part = new LocalStore({ part: { index: 0, count: 2 } });
  expect(() => part.importPart(data)).toThrow(code("KEY_INVALID"));
  const small = new LocalStore({ maxBytes: MIB, maxEntries: 2, eviction: "none" });
  for (const bad of [
    undefined,
    [data],
    { buffers: [new ArrayBuffer(0)] },
    { buffers: [data.buffers[0].slice(0, -1)] },
  ])
    expect(() => small.importPart(bad)).toThrow(/result of split/);
  whole.set("large", Buffer.alloc(MIB));
  expect(() => small.importPart(whole.split(1)[0])).toThrow(code("VALUE_TOO_LARGE"));
  expect([part.size, small.size]).toEqual([0, 0]);
  expect(() => small.importPart(data)).toThrow(code("CAPACITY", { ambiguous: true }));
});

test("an unknown routing or count is refused", () => {
  expect(() => partOf("key", 2, "tag")).toThrow(/routing/);
  expect(() => new LocalStore({ part: { index: 0, count: 2, routing: "tag" } })).toThrow(/routing/);
  expect(() => new LocalStore().split(2, "tag")).toThrow(/routing/);
  expect(() => new LocalStore().split(0)).toThrow(/count/);
});

test("the statistics of the stripes add up to those of the store", () => {
  const store = SharedStore.create({ maxBytes: 8 * MIB, maxEntries: 5 });
  fillWithAllTypes(store);
  const [first, second] = store.stripeStats();
  // Sizes are rounded down.
  for (const name of Object.keys(first))
    expect([0, name.endsWith("Bytes") ? 1 : 0]).toContain(store.stats()[name] - first[name] - second[name]);
});
