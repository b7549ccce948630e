/** A message that names a `crema` command must be of use to a program that embeds a node, too. */
import { readdirSync, readFileSync } from "node:fs";
import { expect, it } from "vitest";
import { COMMAND_TOPICS } from "../../cli/operator/overview.ts";
import { CremaNode } from "../../src/index.ts";

/** These need no member's HTTP port. */
const WITHOUT_MEMBER = ["secret", "password", "import", "promote", "sim"];

const section = /^## Administration$.*?^## /ms.exec(readFileSync("docs/guides/embedding.md", "utf8"))[0];
const code = readdirSync("src", { recursive: true })
  .filter((file) => file.endsWith(".ts"))
  .map((file) => readFileSync(`src/${file}`, "utf8").replace(/^\s*(?:\/?\*|\/\/).*$/gm, ""))
  .join("\n");

it("every command that a message names exists, and the embedding guide says how to follow it", () => {
  const named = [...new Set(code.match(/(?<=(?:'|see |run |use |with )crema )[a-z][a-z-]*/g))];
  expect(named).toContain("recover");
  expect(Object.values(COMMAND_TOPICS).flat()).toEqual(expect.arrayContaining(named));
  expect(
    named.filter((name) => !WITHOUT_MEMBER.includes(name) && !section.includes(`crema ${name}`)),
  ).toEqual([]);
});

it("every call that the guide offers instead exists", () => {
  expect(section.match(/(?<=`node\.)\w+/g).filter((name) => !(name in CremaNode.prototype))).toEqual([]);
});
