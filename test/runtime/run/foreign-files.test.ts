/** Files and folders that others have put into a directory neither stop a start nor get deleted. */
// @tier main-timing
import { existsSync, mkdirSync, readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { CremaNode } from "../../../src/index.ts";
import { LocalStore } from "../../../src/library/local/index.ts";
import { testFolder } from "../../integration/durability/backup-process.ts";

/** Adds foreign entries to `root` and to every folder in it. Returns the paths of the files. */
function litter(root: string): string[] {
  const folders = readdirSync(root, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isDirectory())
    .map(({ parentPath, name }) => join(parentPath, name));
  return [root, ...folders].flatMap((folder) =>
    ["", "@eaDir", "saved.log", "saved.tmp", "group-1-1.ckpt.bak"].map((name) => {
      mkdirSync(join(folder, name), { recursive: true });
      writeFileSync(join(folder, name, "notes.txt"), "keep");
      return join(folder, name, "notes.txt");
    }),
  );
}

test("a node starts, and has its keys", async () => {
  const options = { port: 0, shards: 1, dataDir: await testFolder() };
  const before = await CremaNode.open(options);
  await before.put("key", "value");
  await before.close();
  const files = litter(options.dataDir);
  await using after = await CremaNode.open(options);
  expect(await after.consistentGet("key")).toBe("value");
  expect(files.filter((file) => !existsSync(file))).toEqual([]);
});

test("an embedded store opens, and has its keys", async () => {
  const directory = await testFolder();
  const before = await LocalStore.open({ directory });
  before.set("key", "value");
  await before.close();
  const files = litter(directory);
  const after = await LocalStore.open({ directory });
  expect(after.has("key")).toBe(true);
  await after.close();
  expect(files.filter((file) => !existsSync(file))).toEqual([]);
});
