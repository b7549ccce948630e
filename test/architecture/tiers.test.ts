/** No test is hidden: vitest runs every test file in exactly one project, and the npm scripts run every project. */
// @tier main-compute

import { execFile } from "node:child_process";
import { existsSync, readdirSync } from "node:fs";
import { join, relative } from "node:path";
import { promisify } from "node:util";
import { expect, it } from "vitest";
import { STEPS } from "../long/steps.ts";
import { LONGEST } from "../support/longest-first.ts";
import { filesOf, matches, projectOf, TIER_FOLDERS } from "../support/tiers.ts";
import { ROOT, readSource } from "./imports.ts";
import { AREAS } from "./modules.ts";

const NOT_SOURCE = new Set([".git", "node_modules", "dist", "lib", "builds"]);

function filesUnder(folder: string): string[] {
  return readdirSync(join(ROOT, folder), { withFileTypes: true })
    .filter(({ name }) => !NOT_SOURCE.has(name))
    .flatMap((entry) =>
      entry.isDirectory() ? filesUnder(join(folder, entry.name)) : [join(folder, entry.name)],
    );
}

const files = filesUnder("").filter((file) => /\.(test|spec)\.[cm]?[jt]s$/.test(file));

it("every test file is in exactly one project, and CI or the long check runs each project", async () => {
  const argv = ["node_modules/vitest/vitest.mjs", "list", "--filesOnly", "--json"];
  const { stdout } = await promisify(execFile)(process.execPath, argv, { cwd: ROOT });
  const listed: { file: string; projectName: string }[] = JSON.parse(stdout);
  expect(listed.map(({ file }) => relative(ROOT, file)).sort()).toEqual(files.toSorted());

  const { scripts } = JSON.parse(readSource("package.json"));
  expect(scripts["test:all"]).toBe("vitest run");
  const steps = readSource(".ci/run").replace(/^step npm test$/m, scripts.test) + STEPS.chaos(0);
  const selected = [...steps.matchAll(/--project '?\*?([a-z-]+)/g)].map(([, ending]) => ending);
  for (const project of new Set(listed.map(({ projectName }) => projectName)))
    expect(
      selected.filter((ending) => project.endsWith(ending)),
      project,
    ).toHaveLength(1);
});

it("the tier that a file states overrides that of its folder, and must exist", () => {
  const file = "test/integration/new.test.ts";
  expect(projectOf(file, "")).toBe("full-timing");
  expect(projectOf(file, "/** Header. */\n// @tier main-timing: a reason.\n")).toBe("main-timing");
  expect(() => projectOf(file, "// @tier main")).toThrow(`${file} states the unknown tier "main"`);
});

it("each listed folder or file appears once and has tests", () => {
  const entries = TIER_FOLDERS.map(([entry]) => entry);
  expect(entries.filter((entry, at) => entries.indexOf(entry) !== at)).toEqual([]);
  expect([...entries, ...LONGEST].filter((entry) => !files.some((file) => matches(entry, file)))).toEqual([]);
});

it("only the files of the full tier require a tool or release", () => {
  const required =
    /from "[./a-z]*\/(requirements|certificates|chromium|driven-page|old-release|releases)\.ts"/;
  expect(
    ["unit", "tour", "main-compute", "main-timing"]
      .flatMap(filesOf)
      .filter((file) => required.test(readSource(file))),
  ).toEqual([]);
});

it("the tests that start a browser have a pool of their own", () => {
  const startsBrowser = (file) =>
    /from "[./a-z]*\/(chromium|driven-page|shown-page)\.ts"/.test(readSource(file));
  expect(filesOf("full-browser").sort()).toEqual(files.filter(startsBrowser).sort());
});

it("a test lies in the folder of its module, or in one of the suites that span modules", () => {
  const suites = [
    "architecture",
    "bench",
    "conformance",
    "drill",
    "ecosystem",
    "fuzz",
    "integration",
    "long",
    "support",
    "upgrade",
  ];
  const misplaced = files.filter((file) => {
    const [, first, second] = file.split("/");
    const subjects = AREAS[first] ? [`src/${first}/${second}`] : [first, `src/${first}`];
    return !suites.includes(first) && !subjects.some((path) => existsSync(join(ROOT, path)));
  });
  expect(misplaced).toEqual([]);
});
