/**
 * The mutants fit the product as it is now. That each is caught is checked by `npm run sim:mutants`.
 */
// @tier main-compute
import { execFileSync } from "node:child_process";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { allCheckers } from "../../../src/sim/checkers/all-checkers.ts";
import { LOCK_RULES } from "../../../src/sim/faults/lock-books.ts";
import { resolveRunOptions } from "../../../src/sim/run-options.ts";
import { ALL_MUTANTS } from "./all-mutants.ts";
import { applyEdit, editedFiles, moduleOf } from "./mutant.ts";
import { readCatches } from "./stored-catches.ts";
import { WORLDS } from "./worlds.ts";

const CHECKERS = readdirSync("src/sim/checkers").map((file) => file.replace(/\.ts$/, ""));
/** What finds things without being a checker of its own. */
const OTHER_FINDERS = [
  "backup-age",
  "restorable-times",
  "one-history",
  "slow-member",
  "fault-tolerance",
  "room",
  "assurances",
  "lasting-watches",
  "live-maps",
  "linearizability",
  "liveness",
  "local-reads",
  "own-writes",
  "staleness",
  "durable-votes",
  "counters",
  "transactions",
  "collections",
  ...Object.keys(LOCK_RULES),
  "waiting",
  "streams",
  "queues",
  "groups",
  "scripts",
  "cross-shard",
  "computed-values",
  "impatient-calls",
  "pipelines",
  "publishing",
  "key-leases",
  "feeds",
  "changes",
  "read-replicas",
  "placement-rules",
  "reshard",
  "redis",
  "watches",
  "near-caches",
  "eventual-copies",
  "eventual-once",
  "eventual-refusals",
  "eventual-history",
  "eventual-order",
  "eventual-reactions",
  "crash",
  "one-answer",
  "scenario",
];

const CATCHES = readCatches();

describe.each(ALL_MUTANTS.map((mutant) => [mutant.name, mutant] as const))("%s", (_, mutant) => {
  test("changes what it says, and only that", () => {
    expect(mutant.edits.length).toBeGreaterThan(0);
    for (const [file, text] of editedFiles(mutant.edits)) {
      expect(file).toMatch(/^src\/(?!sim\/).+\.ts$/);
      expect(text).not.toBe(readFileSync(file, "utf8"));
    }
  });

  test("is hunted in a world there is, and awaited by checkers there are", () => {
    const world = WORLDS[mutant.world];
    expect(world).toBeDefined();
    expect(() => resolveRunOptions({ ...world?.options, ...mutant.options, seed: 1n })).not.toThrow();
    for (const checker of mutant.caughtBy) expect([...CHECKERS, ...OTHER_FINDERS]).toContain(checker);
    expect(mutant.caughtBy, "npm run sim:mutants -- --find stores a seed").toContain(
      CATCHES[mutant.name]?.checker,
    );
  });
});

test("every mutant has a name of its own", () => {
  const names = ALL_MUTANTS.map(({ name }) => name);
  expect(new Set(names).size).toBe(names.length);
  for (const name of names) expect(name).toMatch(/^[a-z]+(-[a-z]+)*$/);
});

test("every checker of events is the first to report some mutant", () => {
  const catching = Object.values(CATCHES).map(({ checker }) => checker);
  const names = allCheckers({ nowMs: () => 0, report() {} }).map(({ name }) => name);
  expect(names.filter((name) => !catching.includes(name))).toEqual([]);
});

test("the modules that keep promises have mutants", () => {
  const modules = new Set(ALL_MUTANTS.map(moduleOf));
  for (const name of ["raft", "host", "cluster", "shard", "routing", "replica"])
    expect(modules).toContain(name);
});

test("an edit that does not fit is refused loudly", () => {
  const edit = { file: "a.ts", find: "x", replace: "y" };
  expect(() => applyEdit("nothing", edit)).toThrow("0 times in a.ts");
  expect(() => applyEdit("x and x", edit)).toThrow("2 times in a.ts");
  expect(applyEdit("one x", edit)).toBe("one y");
});

test("nothing that is shipped knows of mutants", () => {
  const { files } = JSON.parse(readFileSync("package.json", "utf8")) as { readonly files: readonly string[] };
  expect(files.filter((path) => path.startsWith("test") || path === "dist" || path === ".")).toEqual([]);
  const build = readFileSync("tsconfig.build.json", "utf8");
  expect(build).not.toContain('"test"');
  const words = new RegExp(["sim/mutants", ...ALL_MUTANTS.map(({ name }) => name)].join("|"));
  const shipped = ["src", "cli", "dist/src", "dist/cli"].flatMap(sourceFiles);
  expect(shipped.filter((file) => words.test(readFileSync(file, "utf8")))).toEqual([]);
});

test("the program refuses a mutant that there is not", () => {
  const program = "test/sim/mutants/run-mutants.ts";
  const attempt = (): unknown =>
    execFileSync(process.execPath, [program, "--mutant", "none"], { stdio: ["ignore", "pipe", "pipe"] });
  expect(attempt).toThrow("there is no mutant none");
});

/** Empty when `folder` was not built. */
function sourceFiles(folder: string): readonly string[] {
  try {
    return readdirSync(folder, { recursive: true, encoding: "utf8" })
      .filter((file) => /\.(ts|js)$/.test(file))
      .map((file) => join(folder, file));
  } catch {
    return [];
  }
}
