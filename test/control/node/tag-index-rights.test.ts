import { expect, it } from "vitest";
import { indexMemberOf, TAG_INDEX_PREFIX } from "../../../src/foundation/base/computed-keys.ts";
import { denialOfCall } from "../../../src/servers/client-access/request-rights.ts";

const user = { name: "app", mayRun: () => true, mayUse: (key) => /^(tag:)?app:/.test(key) };

it.each([
  [indexMemberOf("tag:app:a", "app:1"), null],
  [indexMemberOf("tag:app:a", "other:1"), "the ACL rule ~other:1 is required"],
  [indexMemberOf("tag:other", "app:1"), "the ACL rule ~tag:other is required"],
  ["app:1", "the request is malformed"],
])("a user changes only its own members of a tag index: %s", (member, denial) => {
  const index = `${TAG_INDEX_PREFIX}{0}`;
  expect(denialOfCall(user, { args: ["ZADD", index, "1e280", member] })).toBe(denial);
  expect(denialOfCall(user, { args: ["ZREM", index, member] })).toBe(denial);
});
