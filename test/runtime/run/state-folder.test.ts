// @tier unit
import { homedir } from "node:os";
import { join } from "node:path";
import { expect, it } from "vitest";
import { defaultDataDir } from "../../../src/runtime/run/state-folder.ts";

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

it("each port has its own directory, and a cache does not share that of a store", () => {
  const given = [{}, { preset: "store" }, { preset: "cache" }, { port: 7947 }];
  expect(given.map((options) => defaultDataDir(options, { STATE_DIRECTORY: "/s" }))).toEqual(
    ["node-7946", "node-7946", "cache-7946", "node-7947"].map((name) => `/s/${name}`),
  );
});
