/** What the cluster remembers of deleted users. */
import { expect, test } from "vitest";
import { DELETED, deletionOf } from "../../../src/execution/access/cluster-users.ts";

test("the last 100 deletions are kept, and all that hide a local user", () => {
  const stored = new Map([["kept", "on nopass"]]);
  const local = new Set(["default", "of-a-file"]);
  const remove = (name: string): void => {
    for (const [each, rules] of deletionOf(stored, local, [name]).changes)
      if (rules === null) stored.delete(each);
      else stored.set(each, rules);
  };
  for (const name of ["of-a-file", "default", "unknown"]) remove(name);
  const names = Array.from({ length: 1_500 }, (_, at) => `user-${at}`);
  for (const name of names) {
    stored.set(name, "on nopass");
    remove(name);
  }
  expect([...stored]).toEqual([
    ["kept", "on nopass"],
    ...["of-a-file", ...names.slice(-100)].map((name) => [name, DELETED]),
  ]);
});
