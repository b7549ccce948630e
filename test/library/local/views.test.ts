/** Views of batches and sessions, and the descriptor of a packed batch. The model checks their contents. */
import { expect, test } from "vitest";
import { LocalStore, PackedValues, SharedStore } from "../../../src/library/local/index.ts";

const MIB = 1 << 20;
const text = (view) => Buffer.from(view).toString();

test("the views of a batch and of a long session are the memory of a private store", () => {
  const store = new LocalStore();
  store.set("a", "1");
  store.set("b", "2");
  const session = store.session("session");
  session.setMany(Array.from({ length: 40 }, (_, at) => [`${at}`, Buffer.alloc(4_096, at)]));
  const memory = store.core.engine.context.memory.bytes(0).buffer;
  expect(store.getManyViews(["a", "b"]).map((view) => view.buffer === memory)).toEqual([true, true]);
  const views = session.getManyViews();
  expect(views.every((view, at) => Buffer.alloc(4_096, at).equals(view))).toBe(true);
  // Two chunks cross the end of a block.
  expect(views.filter((view) => view.buffer === memory).length).toBe(38);
});

test.each([
  ["private", () => new LocalStore()],
  ["debug", () => new LocalStore({ debug: true })],
  ["shared", () => SharedStore.create({ maxBytes: 8 * MIB })],
])("the views of a %s store can be the arguments of the next call", (_, create) => {
  const store = create();
  const keys = Array.from({ length: 40 }, (_, at) => `${at}`.padEnd(30));
  for (const key of keys)
    store.setMany([
      [key, key],
      [`filler:${key}`, Buffer.alloc(67_400)],
    ]);
  const reversed = keys.toReversed();
  store.setMany(store.getManyViews(reversed).map((view, at) => [keys[at], view]));
  expect(store.getManyViews(store.getManyViews(keys).reverse()).map(text)).toEqual(reversed);
});

test("debug mode ends all views of a call together, and reports a write to any", () => {
  const store = new LocalStore({ debug: true });
  store.set("a", "1");
  store.session("session").set("chunk", "2");
  const views = store.getManyViews(["a", "a"]);
  expect(views.map(text)).toEqual(["1", "1"]);
  store.session("session").getView("chunk")[0] = 0;
  expect(views.map((view) => view.length)).toEqual([0, 0]);
  expect(() => store.delete("a")).toThrow(/modified/);
});

test("a descriptor locates a padded batch in its target", () => {
  const store = new LocalStore();
  store.set("a", "12");
  const memory = new Uint8Array(14).fill(9);
  const packed = new PackedValues({ alignment: 4, target: memory.subarray(4) });
  const { buffer, ...layout } = store.getPacked(["a", "none", "a"], packed).descriptor();
  expect(buffer).toBe(memory.buffer);
  expect(layout).toEqual({
    byteOffset: 4,
    byteLength: 8,
    offsets: Uint32Array.of(0, 2, 4),
    lengths: Int32Array.of(2, -1, 2),
    alignment: 4,
  });
  expect([...memory.subarray(4)]).toEqual([49, 50, 0, 0, 49, 50, 0, 0, 9, 9]);
  store.getPacked(["a", "a", "a"], packed);
  expect(() => packed.descriptor()).toThrow(RangeError);
});

test("a batch can be filled again after its buffer was transferred", () => {
  const store = new LocalStore();
  store.set("a", "12");
  const packed = store.getPacked(["a"]);
  const descriptor = packed.descriptor();
  const { buffer, byteLength } = structuredClone(descriptor, { transfer: [descriptor.buffer] });
  expect([buffer.slice(0, byteLength), store.getPacked(["a"], packed).bytes].map(text)).toEqual(["12", "12"]);
});
