/** Selects the test files and planted bugs that the changes in a checkout reach. */
import { spawnSync } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { AREAS } from "../../architecture/modules.ts";
import type { Mutant } from "../../sim/mutants/mutant.ts";
import { FileGraph, isCode } from "./file-graph.ts";

/** Every test runs with these files, although it does not import them. */
const SHARED_BY_ALL = [
  "package-lock.json",
  "tsconfig.json",
  "vitest.config.ts",
  "test/support/processor-time.ts",
  "test/support/property-seed.ts",
  "test/support/remove-folders.ts",
  "test/support/unit-guard.ts",
];

export class Checkout {
  readonly #root: string;
  /** All files that git does not ignore, with the text of those that are code. */
  readonly #sources = new Map<string, string>();
  readonly #graph: FileGraph;

  constructor(root: string) {
    this.#root = root;
    for (const file of this.#list("ls-files", "-z", "--cached", "--others", "--exclude-standard")) {
      const path = join(root, file);
      if (existsSync(path)) this.#sources.set(file, isCode(file) ? readFileSync(path, "utf8") : "");
    }
    this.#graph = new FileGraph(this.#sources);
  }

  get tests(): string[] {
    return [...this.#sources.keys()].filter((file) => /^test\/.*\.test\.ts$/.test(file)).sort();
  }

  /** Returns the files that differ from `revision` or are untracked. Throws `RangeError` if `revision` names no commit. */
  changedSince(revision: string): string[] {
    const { status, stdout } = this.#git("rev-parse", "--verify", "--end-of-options", `${revision}^{commit}`);
    if (status !== 0) throw new RangeError(`'${revision}' is not a commit of this repository`);
    return [
      ...this.#list("diff", "-z", "--name-only", "--no-renames", stdout.trim(), "--"),
      ...this.#list("ls-files", "-z", "--others", "--exclude-standard"),
    ];
  }

  /**
   * Returns the changed test files, and the tests of the modules that have another changed file. A module's tests for which `isSlow`
   * is true are left out, unless it has no others.
   */
  testsOfModules(changed: readonly string[], isSlow: (file: string) => boolean): string[] {
    const { tests } = this;
    const folders = new Set(changed.filter((file) => !file.endsWith(".test.ts")).map(testFolderOf));
    const ofModules = [...folders].flatMap((folder) => {
      const all = tests.filter((file) => file.startsWith(folder));
      return all.every(isSlow) ? all : all.filter((file) => !isSlow(file));
    });
    return tests.filter((file) => changed.includes(file) || ofModules.includes(file));
  }

  testsReachedBy(changed: readonly string[]): string[] {
    if (changed.some((file) => SHARED_BY_ALL.includes(file))) return this.tests;
    const reached = this.#graph.reachedBy(changed);
    return this.tests.filter((file) => reached.has(file));
  }

  /** A planted bug is reached by a file that it edits, and by a file of the simulator that names the bug, its world or its checker. */
  mutantsReachedBy(changed: readonly string[], mutants: readonly Mutant[]): Mutant[] {
    const simulator = changed
      .filter((file) => file.startsWith("src/sim/") || file.startsWith("test/sim/mutants/"))
      .map((file) => this.#sources.get(file) ?? "")
      .join("\n");
    return mutants.filter(
      ({ name, edits, world, caughtBy }) =>
        edits.some(({ file }) => changed.includes(file)) ||
        [name, world, ...caughtBy].some((word) => simulator.includes(`"${word}"`)),
    );
  }

  #list(...args: string[]): string[] {
    const { status, stdout, stderr } = this.#git(...args);
    if (status !== 0) throw new Error(`git ${args.join(" ")} failed: ${stderr.trim()}`);
    return stdout.split("\0").filter((file) => file !== "");
  }

  #git(...args: string[]) {
    const result = spawnSync("git", args, { cwd: this.#root, encoding: "utf8", maxBuffer: 2 ** 26 });
    if (result.error !== undefined) throw result.error;
    return result;
  }
}

/** Returns the folder with the tests of the module that `file` belongs to, which may not exist. */
function testFolderOf(file: string): string {
  if (file.endsWith(".md")) return "test/docs/";
  const [first, second] = file.replace(/^(src|test)\//, "").split("/");
  return AREAS[first] ? `test/${first}/${second}/` : `test/${first}/`;
}
