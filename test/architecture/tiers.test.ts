/** No test is hidden: vitest runs every test file in exactly one project, and the npm scripts run every project. */
import { execFile } from "node:child_process";
import { readdirSync } from "node:fs";
import { join, relative } from "node:path";
import { promisify } from "node:util";
import { expect, it } from "vitest";
import { LONGEST } from "../support/longest-first.ts";
import { filesOf, matches, TIER_ENTRIES } from "../support/tiers.ts";
import { ROOT, readSource } from "./imports.ts";

const NOT_SOURCE = new Set([".git", "node_modules", "dist", "lib", "builds"]);

function filesUnder(folder: string): string[] {
  return readdirSync(join(ROOT, folder), { withFileTypes: true })
    .filter(({ name }) => !NOT_SOURCE.has(name))
    .flatMap((entry) =>
      entry.isDirectory() ? filesUnder(join(folder, entry.name)) : [join(folder, entry.name)],
    );
}

const files = filesUnder("").filter((file) => /\.(test|spec)\.[cm]?[jt]s$/.test(file));

it("every test file is in exactly one project, which npm test or npm run test:full runs", async () => {
  const argv = ["node_modules/vitest/vitest.mjs", "list", "--filesOnly", "--json"];
  const { stdout } = await promisify(execFile)(process.execPath, argv, { cwd: ROOT });
  const listed: { file: string; projectName: string }[] = JSON.parse(stdout);
  expect(listed.map(({ file }) => relative(ROOT, file)).sort()).toEqual(files.toSorted());

  const { scripts } = JSON.parse(readSource("package.json"));
  const run = [...`${scripts.test} ${scripts["test:full"]}`.matchAll(/--project ([\w-]+)/g)].map(
    ([, name]) => name,
  );
  expect(run.sort()).toEqual([...new Set(listed.map(({ projectName }) => projectName))].sort());
});

it("each entry of the tier table appears once and matches a file", () => {
  const entries = TIER_ENTRIES.map(([entry]) => entry);
  expect(entries.filter((entry, at) => entries.indexOf(entry) !== at)).toEqual([]);
  expect([...entries, ...LONGEST].filter((entry) => !files.some((file) => matches(entry, file)))).toEqual([]);
});

it("the files of npm test require no tool or release", () => {
  const required =
    /from "[./a-z]*\/(requirements|certificates|chromium|driven-page|old-release|releases)\.ts"/;
  expect(
    ["unit", "main-compute", "main-timing"]
      .flatMap(filesOf)
      .filter((file) => required.test(readSource(file))),
  ).toEqual([]);
});
