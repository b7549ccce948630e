/** `npm run test:changed`: runs the tests of the changed modules, or with `--imports` all tests and planted bugs that the changes reach. */
import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { parseArgs } from "node:util";
import { ALL_MUTANTS } from "../../sim/mutants/all-mutants.ts";
import { projectOf } from "../tiers.ts";
import { Checkout } from "./selection.ts";

const USAGE = "usage: npm run test:changed -- [--list] [--imports] [--no-full] [REVISION]";

try {
  process.exitCode = main() ? 0 : 1;
} catch (error) {
  // `parseArgs` throws `TypeError` with a code, and a bad revision is a `RangeError`.
  if (!(error instanceof RangeError || (error instanceof TypeError && "code" in error))) throw error;
  console.error(`test:changed: ${error.message}\n${USAGE}`);
  process.exitCode = 2;
}

/** Returns whether everything has passed. */
function main(): boolean {
  const { values: flags, positionals } = parseArgs({
    options: { list: { type: "boolean" }, imports: { type: "boolean" }, "no-full": { type: "boolean" } },
    allowPositionals: true,
  });
  if (positionals.length > 1) throw new RangeError("give at most one revision");
  const checkout = new Checkout(process.cwd());
  const changed = checkout.changedSince(positionals[0] ?? "HEAD");
  const isFull = (file: string): boolean => /^(full|long)/.test(projectOf(file, readFileSync(file, "utf8")));
  const selected = flags.imports
    ? checkout.testsReachedBy(changed)
    : checkout.testsOfModules(changed, isFull);
  const tests = selected.filter((file) => !(flags["no-full"] && isFull(file)));
  const mutants = flags.imports
    ? checkout.mutantsReachedBy(changed, ALL_MUTANTS).map(({ name }) => name)
    : [];
  console.error(
    `changed files: ${changed.length}; test files: ${tests.length} of ${checkout.tests.length}; ` +
      `planted bugs: ${mutants.length} of ${ALL_MUTANTS.length}`,
  );
  if (!flags.imports && changed.length > 0 && tests.length === 0)
    console.error("the changed files have no tests of their own; --imports selects the tests that use them");
  if (flags.list) {
    for (const line of [...tests, ...mutants.map((name) => `mutant ${name}`)]) console.log(line);
    return true;
  }
  // Without arguments, either program would run everything.
  const testsPass =
    tests.length === 0 || (npmRun("build") && run("node_modules/.bin/vitest", "run", ...tests));
  const mutantsPass =
    mutants.length === 0 || npmRun("sim:mutants", "--", ...mutants.flatMap((name) => ["--mutant", name]));
  return testsPass && mutantsPass;
}

function npmRun(...args: string[]): boolean {
  return run("npm", "run", "--silent", ...args);
}

function run(program: string, ...args: string[]): boolean {
  const { status, error } = spawnSync(program, args, { stdio: "inherit" });
  if (error !== undefined) throw error;
  return status === 0;
}
