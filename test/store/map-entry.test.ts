import { expect, test } from "vitest";
import { MapEntry, NO_EXPIRY_SLOT, NOT_SHORT } from "../../src/store/map-entry.ts";

test("the expiry slot and the length of the value do not change each other", () => {
  const entry = new MapEntry("abc", 1, 1, 0);
  expect([entry.expirySlot, entry.shortLength]).toEqual([NO_EXPIRY_SLOT, 3]);
  for (const slot of [0, 255, 2 ** 23, 2 ** 24 - 2, NO_EXPIRY_SLOT]) {
    entry.expirySlot = slot;
    expect(entry.shortLength).toBe(3);
    for (const length of [0, 254, 255, 256, 70_000, 3]) {
      entry.value = "x".repeat(length);
      expect([entry.expirySlot, entry.shortLength]).toEqual([slot, length < 255 ? length : NOT_SHORT]);
    }
  }
});
