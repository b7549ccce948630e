// @tier full-timing: it needs git.
import { execFileSync, spawnSync } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, it } from "vitest";
import { ROOT } from "../architecture/imports.ts";
import { LongCheck } from "./long-check.ts";
import { STEPS } from "./steps.ts";

let checkout = "";
const write = (file: string, text: string): void => writeFileSync(join(checkout, file), text);
const open = (): LongCheck => new LongCheck(checkout, join(checkout, "records"));

beforeEach(() => {
  checkout = mkdtempSync(join(tmpdir(), "crema-long-"));
  for (const folder of ["src", "test"]) mkdirSync(join(checkout, folder));
  write("src/a.ts", "one");
  execFileSync("git", ["init", "--quiet"], { cwd: checkout });
});
afterEach(() => rmSync(checkout, { recursive: true }));

it("a result lasts through changes of tests and pages, and belongs to one product", async () => {
  await open().run("step", () => ["true"]);
  write("test/a.test.ts", "new");
  write("README.md", "new");
  execFileSync("git", ["add", "src"], { cwd: checkout });
  expect([open().resultOf("step")?.hasPassed, open().resultOf("other")]).toEqual([true, null]);
  write("src/a.ts", "two");
  expect(open().resultOf("step")).toBeNull();
  write("src/a.ts", "one");
  expect(open().resultOf("step")?.hasPassed).toBe(true);
  write("package-lock.json", "{}");
  expect(open().resultOf("step")).toBeNull();
});

it("one failed command voids an earlier pass, and the step then repeats its seed", async () => {
  await open().run("step", () => ["true"]);
  const step = (seed: number) => ["true", `test ${seed} != 7`];
  await open().run("step", step, 7);
  expect(open().resultOf("step")).toMatchObject({ hasPassed: false, seed: 7 });
  expect(await open().run("step", step)).toMatchObject({ hasPassed: false, seed: 7 });
});

it("a step during which the product changes counts for neither product", async () => {
  const check = open();
  await expect(check.run("step", () => ["echo two > src/a.ts"])).rejects.toThrow("the product changed");
  expect([check.resultOf("step"), open().resultOf("step")]).toEqual([null, null]);
});

it("the command runs the named steps, then only the open ones, and succeeds once all have passed", () => {
  // The commands of all steps find these stand-ins, of which only the drill fails.
  mkdirSync(join(checkout, "bin"));
  const standIns = (script: string): void => {
    for (const name of ["npm", "node"])
      writeFileSync(join(checkout, "bin", name), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  };
  const env = { ...process.env, XDG_CACHE_HOME: checkout, PATH: `${checkout}/bin:${process.env.PATH}` };
  const run = (...argv: string[]) => {
    const { status, stdout } = spawnSync(process.execPath, [join(ROOT, "test/long/main.ts"), ...argv], {
      cwd: checkout,
      env,
      encoding: "utf8",
    });
    return [status, ...new Set(stdout.match(/(?<=^== )[^:]+/gm))];
  };
  standIns('test "$3" != drill');
  expect(run("lab", "fuzz")).toEqual([0, "lab", "fuzz"]);
  expect(run()).toEqual([1, ...Object.keys(STEPS).filter((name) => name !== "lab" && name !== "fuzz")]);
  expect([run("--status"), run("--status", "lab")]).toEqual([[1], [0]]);
  standIns("true");
  expect([run(), run("--status")]).toEqual([[0, "drill"], [0]]);
  expect([run("nothing"), run("--seed", "1.5")]).toEqual([[2], [2]]);
});
