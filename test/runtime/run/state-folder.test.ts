// @tier unit
import { cpSync, mkdirSync, renameSync } from "node:fs";
import { homedir } from "node:os";
import { basename, join } from "node:path";
import { expect, it } from "vitest";
import { defaultDataDir, machineIdAt, stateFolder } from "../../../src/runtime/run/state-folder.ts";

it.each([
  [
    { STATE_DIRECTORY: "/var/lib/crema:/var/lib/other", XDG_STATE_HOME: "/state" },
    "/var/lib/crema/node-7946",
  ],
  [{ STATE_DIRECTORY: "", XDG_STATE_HOME: "/state" }, "/state/crema/node-7946"],
  [{ XDG_STATE_HOME: "relative" }, join(homedir(), ".local/state/crema/node-7946")],
  [{}, join(homedir(), ".local/state/crema/node-7946")],
])("with %o the default data directory is %s", (environment, path) => {
  expect(defaultDataDir({}, environment)).toBe(path);
});

it.each([
  [[], ["node-7946", "node-7946", "node-7946"]],
  [["node-7946"], ["node-7946", "node-7946", "node-7946"]],
  [["cache-7946"], ["cache-7946", "cache-7946", "cache-7946"]],
  [["cache-7947"], ["node-7946", "node-7946", "node-7946"]],
  [
    ["cache-7946", "node-7946"],
    ["node-7946", "node-7946", "cache-7946"],
  ],
])("beside %j, no preset, a store and a cache use %j", (existing, names) => {
  for (const name of existing) mkdirSync(join(stateFolder(process.env), name), { recursive: true });
  const given = [{}, { preset: "store" }, { preset: "cache" }];
  expect(given.map((options) => basename(defaultDataDir(options, process.env)))).toEqual(names);
});

it("a copy of a directory has another machine id, and a renamed one keeps it", () => {
  const [original, copy, renamed] = ["a", "b", "c"].map((name) => join(stateFolder(process.env), name));
  mkdirSync(original, { recursive: true });
  const id = machineIdAt(original);
  cpSync(original, copy, { recursive: true });
  renameSync(original, renamed);
  expect([copy, renamed].map((path) => machineIdAt(path) === id)).toEqual([false, true]);
});
