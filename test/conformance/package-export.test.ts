/**
 * The suite as a program outside of this repository meets it: `import { EVENTUAL_STORAGE_CLAIMS } from "crema-node/testing"`.
 */
// @tier main-timing
import { execFileSync } from "node:child_process";
import { expect, it } from "vitest";
import { ROOT } from "../architecture/imports.ts";

/** Runs the suite against a storage that keeps nothing. */
const PROGRAM = `
import { EVENTUAL_STORAGE_CLAIMS } from "crema-node/testing";
const subject = { open: () => ({ async *load() {}, async write() {}, async close() {} }) };
const held = [];
for (const { title, check } of EVENTUAL_STORAGE_CLAIMS)
  await check(subject).then(() => held.push(title), (error) => { if (error.code !== "ERR_ASSERTION") throw error; });
console.log(JSON.stringify({ claims: EVENTUAL_STORAGE_CLAIMS.length, held }));
`;

it("the package exports the suite, and a storage that keeps nothing does not get by", () => {
  const output = execFileSync(process.execPath, ["--input-type=module", "--eval", PROGRAM], { cwd: ROOT });
  const { claims, held } = JSON.parse(output.toString()) as { claims: number; held: string[] };
  expect(claims).toBeGreaterThan(5);
  expect(held).toContain("a fresh storage holds nothing");
  expect(held.length).toBeLessThan(4);
});
