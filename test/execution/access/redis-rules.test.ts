/** Rules of users against what Redis makes of them. */
import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { Users } from "../../../src/execution/access/users.ts";
import { rightsOf } from "../../../src/servers/redis/command-rights.ts";
import { COMMAND_SPECS } from "../../../src/servers/redis/command-specs.ts";

const [, ...cases] = readFileSync(new URL("redis-rules.txt", import.meta.url), "utf8")
  .trim()
  .split("\n\n");

test.each(cases.map((lines) => lines.split("\n") as [string, string]))("%s", (rules, recorded) => {
  const users = new Users(rightsOf(COMMAND_SPECS));
  const refusal = users.set("x", rules.split(" "));
  const answer =
    refusal === null
      ? String(users.find("x"))
      : `-ERR Error in ACL SETUSER modifier '${refusal.rule}': ${refusal.error}`;
  expect(answer).toBe(recorded);
});

test("there are cases", () => {
  expect(cases.length).toBeGreaterThan(45);
});
