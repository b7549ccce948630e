/**
 * What tests of the `full` tier need besides Node.js: programs, packages, earlier releases and privileges.
 * A test whose requirement is missing is skipped with the reason, except in CI, where it fails.
 */
import { spawnSync } from "node:child_process";
import { accessSync, constants } from "node:fs";
import { delimiter, join } from "node:path";
import type { TestContext } from "vitest";

export const IS_CI = !["", "0", "false"].includes(process.env.CI ?? "");

/** For `skipIf`: true unless `isPresent`. Throws in CI instead. */
export function lacks(requirement: string, isPresent: boolean): boolean {
  if (isPresent) return false;
  const reason = `missing ${requirement}; .ci/install installs the tools of the full tier`;
  if (IS_CI) throw new Error(reason);
  // Most reporters do not show why a test was skipped.
  process.stderr.write(`skipped: ${reason}\n`);
  return true;
}

/** `lacks` for programs on the PATH. */
export function lacksPrograms(...names: readonly string[]): boolean {
  const missing = names.filter((name) => findProgram(name) === null);
  return lacks(missing.join(", "), missing.length === 0);
}

/** Ends a running test that found a requirement missing. */
export function skipWithout({ skip }: Pick<TestContext, "skip">, requirement: string): never {
  lacks(requirement, false);
  return skip(`missing ${requirement}`);
}

/** The path of a program on the PATH, or null. */
export function findProgram(name: string): string | null {
  const paths = (process.env.PATH ?? "").split(delimiter).map((folder) => join(folder, name));
  return paths.find(isExecutable) ?? null;
}

/** Whether a command exits with 0. Probes privileges, such as the right to create a namespace. */
export function succeeds(program: string, ...argv: readonly string[]): boolean {
  return spawnSync(program, argv, { stdio: "ignore" }).status === 0;
}

function isExecutable(path: string): boolean {
  try {
    accessSync(path, constants.X_OK);
    return true;
  } catch {
    return false;
  }
}
