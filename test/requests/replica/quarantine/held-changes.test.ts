import { expect, it } from "vitest";
import { HeldChanges } from "../../../../src/requests/replica/quarantine/held-changes.ts";
import { PagedString } from "../../../../src/storage/store/collections/paged-string.ts";

const put = (revision, key, value = "v") => ({ revision, type: "put", key, value });

function released(held) {
  const told = [];
  held.release({
    onChange: ({ key }) => told.push(key),
    onNote: (key, note) => told.push(`${note} ${key}`),
    onReplaced: () => told.push("replaced"),
  });
  return told;
}

it("releases changes and notes once, in their order", () => {
  const held = new HeldChanges();
  held.begin(0);
  held.noted("a", "new");
  held.changed(put(1, "a"));
  held.changed(put(2, "b"));
  expect([released(held), released(held)]).toEqual([["new a", "a", "b"], []]);
});

it("releases nothing of an entry that began without watchers", () => {
  const held = new HeldChanges();
  held.begin(0, false);
  held.noted("a", "new");
  held.changed(put(1, "a"));
  expect(released(held)).toEqual([]);
  held.begin(0, true);
  held.changed(put(2, "b"));
  expect(released(held)).toEqual(["b"]);
});

it("drops changes that are too large to hold, and makes watchers reconnect", () => {
  const held = new HeldChanges();
  const value = "x".repeat(1024 * 1024);
  held.begin(0);
  for (let at = 1; at <= 40; at++) held.changed(put(at, "a", value));
  expect(released(held)).toEqual(["replaced"]);
});

it("keeps 32 MiB of paged strings, and then only that of the last change of a key that is not rolled back", () => {
  const held = new HeldChanges();
  const value = PagedString.from("x".repeat(1024 * 1024));
  held.begin(0);
  for (let at = 1; at <= 40; at++) held.changed(put(at, "a", value));
  const rollBack = held.savepoint();
  held.changed(put(41, "a", value));
  rollBack();
  const types = [];
  held.release({ onChange: ({ type }) => types.push(type) });
  expect(types).toEqual([...Array(31).fill("put"), ...Array(8).fill("update"), "put"]);
});
