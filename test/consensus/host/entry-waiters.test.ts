import { expect, test } from "vitest";
import { EntryWaiters } from "../../../src/consensus/host/entry-waiters.ts";

function abandoned() {
  const waiters = new EntryWaiters();
  const heard = [];
  const plain = { answered: () => heard.push("answered"), dropped: () => heard.push("dropped") };
  waiters.add(5, 2, [plain, { ...plain, appliedLater: (...outcome) => heard.push(outcome) }]);
  expect(waiters.takeAll(null)).toHaveLength(2);
  return { waiters, heard };
}

test("a sink that asks for it gets its result after the leadership is lost", () => {
  const { waiters, heard } = abandoned();
  waiters.applied({ index: 4, term: 2 }, ["earlier"]);
  waiters.applied({ index: 5, term: 2 }, ["first", "second"]);
  expect(heard).toEqual([["second", 5]]);
});

test("it hears nothing if another leader has replaced its entry", () => {
  const { waiters, heard } = abandoned();
  waiters.applied({ index: 5, term: 3 }, ["first", "second"]);
  expect(heard).toEqual([]);
});
