/**
 * Time, randomness, network and storage come from ports: pure and deterministic modules cannot reach for them. `modules.ts` lists these.
 */
// @tier main-compute
import { execFile } from "node:child_process";
import { existsSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { afterAll, describe, expect, it } from "vitest";
import { codeAlone, ROOT, readSource, sourceFiles } from "./imports.ts";
import { modulesThatAre, pathOf } from "./modules.ts";

/** A `Date` that is made from a given time reads no clock. */
const WORLDLY =
  /\b((?!(?<=new )Date\(\w)Date|performance|setTimeout|setInterval|setImmediate|queueMicrotask|process|crypto|Math\.random|console)\b(?!\s*\??:)/;

/** The simulator speaks of processes of its own; the linter sees to it that none of them is the real one. */
const WORLDLY_BUT_PROCESS =
  /\b(Date|performance|setTimeout|setInterval|setImmediate|queueMicrotask|crypto|Math\.random|console)\b(?!\s*\??:)/;

/** All that pure modules may use of Node.js. Each function depends only on its arguments. */
const DETERMINISTIC_FUNCTIONS = `
  declare module "node:buffer" { export const Buffer: { from(text: string, encoding: "latin1"): Uint8Array }; }
  declare module "node:crypto" { export function hash(algorithm: "sha1", data: Uint8Array): string; }`;

const directory = mkdtempSync(join(tmpdir(), "crema-purity-"));
afterAll(() => rmSync(directory, { recursive: true }));

describe("purity", () => {
  it("compiles the pure modules with the language and deterministic functions alone", async () => {
    const folders = modulesThatAre("pure").map((name) => join(ROOT, pathOf(name)));
    await expect(compile(folders)).resolves.toBe("");
  });

  it.each([
    "setTimeout(() => {}, 1);",
    "console.log(1);",
    'import { readFileSync } from "node:fs"; readFileSync("x");',
    'import { randomUUID } from "node:crypto"; randomUUID();',
  ])("does not compile %s in a pure module", async (code) => {
    const planted = join(directory, "planted.mts");
    writeFileSync(planted, `${code}\nexport const planted = 1;\n`);
    await expect(compile([planted])).resolves.toMatch(/planted\.mts.*error TS(2304|2305|2584|2307|2591)/);
  });

  it.each(modulesThatAre("pure", "deterministic"))("finds no clock, randomness or process in %s", (name) => {
    const files = existsSync(join(ROOT, pathOf(name))) ? sourceFiles(pathOf(name)) : [`src/${name}.ts`];
    const worldly = name === "sim" ? WORLDLY_BUT_PROCESS : WORLDLY;
    const findings = files.flatMap((file) =>
      worldlyLines(readSource(file), worldly).map((line) => `${file}: ${line}`),
    );
    expect(findings).toEqual([]);
  });

  it.each(["const now = Date.now();", "const chance = Math.random();", "setTimeout(() => {}, 5);"])(
    "sees %s",
    (code) => {
      expect(worldlyLines(`// Date\nconst text = "Date";\n${code}`)).toEqual([code]);
    },
  );
});

function worldlyLines(source: string, worldly: RegExp = WORLDLY): readonly string[] {
  const original = source.split("\n");
  return codeAlone(source)
    .split("\n")
    .flatMap((line, index) => (worldly.test(line) ? [(original[index] ?? "").trim()] : []));
}

/** Compiles `include` without the types of Node.js and the DOM. Returns the errors; empty when there are none. */
async function compile(include: readonly string[]): Promise<string> {
  const config = join(directory, "tsconfig.json");
  const declarations = join(directory, "node.d.ts");
  writeFileSync(declarations, DETERMINISTIC_FUNCTIONS);
  const compilerOptions = { types: [], paths: {} };
  const settings = { extends: join(ROOT, "tsconfig.json"), compilerOptions, include, files: [declarations] };
  writeFileSync(config, JSON.stringify(settings));
  const tsc = join(ROOT, "node_modules", "typescript", "bin", "tsc");
  try {
    await promisify(execFile)(process.execPath, [tsc, "-p", config, "--noEmit"], { cwd: ROOT });
    return "";
  } catch (error) {
    if (typeof error === "object" && error !== null && "stdout" in error) return String(error.stdout);
    throw error;
  }
}
