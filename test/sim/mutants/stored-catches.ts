/** `catches.json`: for each mutant, the seed that exposes it and the checker that reports it. */
import { readFileSync, writeFileSync } from "node:fs";
import { ALL_MUTANTS } from "./all-mutants.ts";

const FILE = "test/sim/mutants/catches.json";

export interface Catch {
  readonly seed: number;
  readonly checker: string;
}

export function readCatches(): Record<string, Catch> {
  return JSON.parse(readFileSync(FILE, "utf8"));
}

/** Also drops the entries of mutants that no longer exist. */
export function storeCatch(mutant: string, found: Catch): void {
  const catches = { ...readCatches(), [mutant]: found };
  const names = ALL_MUTANTS.map(({ name }) => name).filter((name) => name in catches);
  const lines = names
    .sort()
    .map((name) => `  "${name}": { "seed": ${catches[name]?.seed}, "checker": "${catches[name]?.checker}" }`);
  writeFileSync(FILE, `{\n${lines.join(",\n")}\n}\n`);
}
