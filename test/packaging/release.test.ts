/** The parts of the release workflow that can be checked without GitHub. */
import { execFileSync, spawnSync } from "node:child_process";
import { expect, test } from "vitest";
import { ROOT, readSource } from "../architecture/imports.ts";
import { lacksPrograms } from "../support/requirements.ts";

const OPTIONS = { cwd: ROOT, encoding: "utf8" };

test("the bill of materials lists what is installed, bundled and compiled in, and no tool", () => {
  const bom = JSON.parse(execFileSync(process.execPath, ["dist/packaging/sbom.js"], OPTIONS));
  const names = bom.components.map(({ name }) => name);
  const installed = Object.keys(JSON.parse(readSource("package.json")).dependencies);
  const inside = [
    "msgpackr",
    "lz4-wasm-nodejs",
    "level",
    "abstract-level",
    "classic-level",
    "LevelDB",
    "Snappy",
  ];
  expect(names).toEqual(expect.arrayContaining([...installed, "sonic-boom", ...inside]));
  expect(names.filter((name) => /vitest|typescript|aws-sdk|msgpackr-extract/.test(name))).toEqual([]);
  const used = new Set(bom.dependencies.flatMap(({ dependsOn }) => dependsOn));
  expect(used).toEqual(new Set(bom.components.map((each) => each["bom-ref"])));
  const snappy = bom.components.find(({ name }) => name === "Snappy");
  const header = readSource("node_modules/classic-level/deps/snappy/linux/snappy-stubs-public.h");
  expect(header.match(/(?<=#define SNAPPY_(MAJOR|MINOR|PATCHLEVEL) )\d+/g).join(".")).toBe(snappy.version);
});

test("a tag that is not the package's version builds nothing", () => {
  const { status, stderr } = spawnSync(".ci/release", ["v0.0.1", "crema-node", "unused"], OPTIONS);
  expect([status, stderr]).toEqual([2, expect.stringContaining("does not match version")]);
});

test.skipIf(lacksPrograms("actionlint"))("actionlint accepts the workflow", () => {
  expect(spawnSync("actionlint", [".github/workflows/release.yaml"], OPTIONS)).toMatchObject({
    status: 0,
    stdout: "",
  });
});
