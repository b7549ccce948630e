/** A path among the settings means the same from every working directory, or is refused. */
// @tier unit
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { homedir, tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { afterAll, expect, test } from "vitest";
import { FLAG_NAMES, FLAGS } from "../../cli/daemon/flags.ts";
import { withResolvedPaths } from "../../cli/daemon/setting-paths.ts";
import { resolveDaemonSettings } from "../../cli/daemon/settings.ts";
import { resolveNodeOptions } from "../../src/foundation/config/options.ts";

const folder = mkdtempSync(join(tmpdir(), "crema-paths-"));
afterAll(() => rmSync(folder, { recursive: true }));

const PATH_FLAGS = FLAG_NAMES.filter((flag) => ["file", "dir", "location"].includes(FLAGS[flag].placeholder));
const resolved = (flag, value, base) => withResolvedPaths({ [flag]: value }, { base, nameOf: String })[flag];
const nodeOf = (argv, environment = {}) =>
  resolveDaemonSettings({ argv, environment, onTerminal: false }).node;

function fromFile(settings) {
  writeFileSync(join(folder, "crema.json"), JSON.stringify(settings));
  return nodeOf(["--config", join(folder, "crema.json")]);
}

test.each(PATH_FLAGS)("--%s starts at the home directory or at the folder of its file", (flag) => {
  for (const base of [{ folder }, "environment", "command-line"]) {
    expect(resolved(flag, "~/no-such-path", base)).toBe(join(homedir(), "no-such-path"));
    expect(resolved(flag, "/var/x", base)).toBe("/var/x");
    expect(() => resolved(flag, "~other/x", base)).toThrow("write an absolute path");
  }
  expect(resolved(flag, "no-such-path", { folder })).toBe(join(folder, "no-such-path"));
});

test("the paths in seeds are resolved, and other seeds and buckets are not", () => {
  const seeds = ["file:seeds", "exec:./list a/b", "exec:list a/b", "k8s:app=a/b;account=~/k8s", "file:7946"];
  expect(fromFile({ seed: seeds, "backup-to": "s3://bucket/shop" })).toMatchObject({
    seeds: [
      `file:${folder}/seeds`,
      `exec:"${folder}/list" a/b`,
      "exec:list a/b",
      `k8s:app=a/b;account=${homedir()}/k8s`,
      "file:7946",
    ],
    backupTo: "s3://bucket/shop",
  });
});

test.each(["CREMA_DATA_DIR", "CREMA_BACKUP_TO", "CREMA_RESTORE_FROM"])(
  "a relative %s is refused",
  (variable) => {
    expect(() => nodeOf([], { [variable]: "data" })).toThrow(
      `${variable}: 'data' depends on the working directory`,
    );
  },
);

test("a directory that an earlier release has created in the working directory is not left behind", () => {
  expect(() => fromFile({ "data-dir": "docs" })).toThrow(`the working directory has ${resolve("docs")}`);
});

test("a program that passes ~ as its data directory is refused", () => {
  expect(() => resolveNodeOptions({ dataDir: "~/data" })).toThrow("use os.homedir()");
});

test("--print-config writes absolute paths, so that its file can be saved anywhere", () => {
  expect(nodeOf(["--data-dir", "data", "--print-config"]).dataDir).toBe(resolve("data"));
});
