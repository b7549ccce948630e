import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { expect, test } from "vitest";
import { Arenas, SLOT_BYTES } from "../../../../src/storage/store/engine/arenas.ts";

const ARENA_BYTES = 32 * 2 ** 20;
const taken = (arenas, count) => Array.from({ length: count }, () => arenas.take());

test("slots do not overlap, and an arena is freed with its last slot", () => {
  const arenas = new Arenas();
  const slots = taken(arenas, 200);
  expect(new Set(slots.slice(0, 128).map(({ offset }) => offset)).size).toBe(128);
  expect(arenas.mappedBytes).toBe(2 * ARENA_BYTES);
  for (const slot of slots.slice(0, 128)) arenas.giveBack(slot);
  expect([slots[0].arena.buffer.byteLength, arenas.mappedBytes]).toEqual([0, ARENA_BYTES]);
  for (const slot of slots.slice(128)) arenas.giveBack(slot);
  expect(arenas.mappedBytes).toBe(0);
});

test("a slot is taken from the fullest arena", () => {
  const arenas = new Arenas();
  const slots = taken(arenas, 256);
  for (const slot of [slots[200], slots[1], slots[2]]) arenas.giveBack(slot);
  expect(arenas.take().arena).toBe(slots[200].arena);
});

test("churn at the end of an arena maps nothing", () => {
  const arenas = new Arenas();
  const last = taken(arenas, 129).at(-1);
  arenas.giveBack(last);
  expect(arenas.take().arena).toBe(last.arena);
  expect(last.arena.buffer.byteLength).toBe(ARENA_BYTES);
});

test("the slots of an owner that has become garbage are given back", async () => {
  setFlagsFromString("--expose-gc");
  const collect = runInNewContext("gc");
  const arenas = new Arenas();
  arenas.giveBackAfter({}, new Set(taken(arenas, 3)));
  await expect.poll(() => collect() ?? arenas.mappedBytes).toBe(0);
});

test("small segments share a slot, which is whole again when they are free", () => {
  const arenas = new Arenas();
  const kept = arenas.take();
  const parts = Array.from({ length: 5 }, () => arenas.take(SLOT_BYTES / 4));
  const quarters = parts.map(({ offset }) => offset / (SLOT_BYTES / 4));
  expect([kept.offset, quarters, arenas.usedBytes]).toEqual([0, [7, 6, 5, 4, 11], 3 * SLOT_BYTES]);
  for (const part of parts.slice(0, 4)) arenas.giveBack(part);
  expect(arenas.take().offset).toBe(SLOT_BYTES);
  expect(arenas.take(SLOT_BYTES / 4).offset).toBe(2.5 * SLOT_BYTES);
});
