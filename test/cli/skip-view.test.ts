import { expect, it } from "vitest";
import { skipLines, skippedLine } from "../../cli/operator/skip-view.ts";

const PLAIN = new Proxy({}, { get: () => (text) => text });
const PLAN = {
  shard: 3,
  index: 812,
  step: 2 ** 20,
  reason: "RangeError: Invalid array length",
  scope: "command",
  commandCount: 25,
  commands: [
    { position: 0, name: "set", keys: ["a"], keyCount: 1, isSkipped: false },
    { position: 1, name: "sunionstore", keys: ["b", "\u001b[2J"], keyCount: 30, isSkipped: true },
  ],
  removedKeys: ["b"],
  removedKeyCount: 1,
  silent: ["00000000000000a1"],
  obstacle: null,
};

it("lists the commands of the entry, marks the skipped one, and names what is lost", () => {
  const text = skipLines(PLAN, PLAIN).join("\n");
  expect(text).toContain("Shard 3 is quarantined at log entry 812: RangeError");
  expect(text).toMatch(/1 +set +"a" +apply\n *2 +sunionstore .* and 28 more +skip\nand 23 more commands/);
  expect(text).toMatch(/are deleted: "b"\n.*00000000000000a1/);
  expect(text).not.toContain("\u001b");
});

it.each([
  ["command", "command 2 of 25 (sunionstore"],
  ["entry", "all 25 commands"],
  ["waiting-command", "a command that waited for a transaction"],
])("says what a skip of scope %s has skipped", (scope, what) => {
  expect(skippedLine({ ...PLAN, scope })).toContain(`Skipped ${what}`);
});
