/**
 * Runs steps of the long check, and records their results for a hash of the product. Tests and documentation are no part of the product,
 * so repairing a test does not void the steps that have passed.
 */
import { execFileSync, spawn } from "node:child_process";
import { createHash, randomInt } from "node:crypto";
import { once } from "node:events";
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Step } from "./steps.ts";

/** The pathspecs of everything that decides what users run. */
const PRODUCT = ["src", "cli", "web", "examples", "packaging", "package*.json", "tsconfig*.json", ":!*.md"];

export const SEED_LIMIT = 2 ** 31;

export interface StepResult {
  readonly hasPassed: boolean;
  readonly seed: number;
  readonly seconds: number;
}

export class LongCheck {
  /** The hash of the product when this object was created. */
  readonly product: string;
  readonly #checkout: string;
  readonly #folder: string;

  /** `records` is the folder that keeps the results for all products. */
  constructor(checkout: string, records: string) {
    this.#checkout = checkout;
    this.product = hashProduct(checkout);
    this.#folder = join(records, this.product);
  }

  /** Returns the latest result of a step on this product, or null if it has not run. */
  resultOf(name: string): StepResult | null {
    const file = join(this.#folder, `${name}.json`);
    return existsSync(file) ? JSON.parse(readFileSync(file, "utf8")) : null;
  }

  /**
   * Runs a step and records its result. By default a step that has failed repeats its seed, so that a luckier one does not hide the
   * failure. Rejects, and records nothing, if the product has changed.
   */
  async run(name: string, step: Step, givenSeed?: number): Promise<StepResult> {
    const last = this.resultOf(name);
    const seed = givenSeed ?? (last?.hasPassed === false ? last.seed : randomInt(SEED_LIMIT));
    const startedAtMs = performance.now();
    const codes = await Promise.all(
      step(seed).map(async (command) => {
        console.log(`== ${name}: ${command}`);
        const [code] = await once(
          spawn(command, { shell: true, cwd: this.#checkout, stdio: "inherit" }),
          "exit",
        );
        return code;
      }),
    );
    if (hashProduct(this.#checkout) !== this.product)
      throw new Error(`the product changed during the step ${name}, so its result is not recorded`);
    const seconds = Math.round((performance.now() - startedAtMs) / 1_000);
    const result = { hasPassed: codes.every((code) => code === 0), seed, seconds };
    mkdirSync(this.#folder, { recursive: true });
    writeFileSync(join(this.#folder, `${name}.json`), JSON.stringify(result));
    return result;
  }
}

/** Hashes the names and contents of the product's files in the working tree, whether or not they are committed. */
function hashProduct(checkout: string): string {
  const argv = ["ls-files", "-z", "--cached", "--others", "--exclude-standard", "--", ...PRODUCT];
  const files = execFileSync("git", argv, { cwd: checkout, encoding: "utf8" }).split("\0");
  const hash = createHash("sha256");
  for (const file of files.filter((file) => file !== "" && existsSync(join(checkout, file))).sort())
    hash.update(`\0${file}\0`).update(readFileSync(join(checkout, file)));
  return hash.digest("hex").slice(0, 16);
}
