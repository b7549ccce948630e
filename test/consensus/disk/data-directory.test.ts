/**
 * A data directory that cannot be used says why, in words that tell what to do, and nothing in it is changed.
 */
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { DataDirectory } from "../../../src/consensus/disk/data-directory.ts";
import { openStore } from "../../../src/consensus/disk/open-store.ts";

const DISK = { fsync: { type: "always" }, checkpointsKept: 2, minFreeDiskBytes: 0 } as const;

let root: string;

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), "crema-data-"));
});

afterEach(() => rmSync(root, { recursive: true, force: true }));

describe("a data directory", () => {
  it("is made where there is none, says what it is, and can be opened again", async () => {
    const path = join(root, "a", "b");
    await (await DataDirectory.open(path)).close();
    expect(JSON.parse(readFileSync(join(path, "crema.json"), "utf8"))).toEqual({
      product: "crema-node",
      format: 1,
    });
    const again = await DataDirectory.open(path);
    expect(again.path).toBe(path);
    await again.close();
    await again.close();
  });

  it.skipIf(process.platform === "win32")("keeps its data from other users of the machine", async () => {
    const mode = (...path: readonly string[]): string => (statSync(join(...path)).mode & 0o777).toString(8);
    const made = join(root, "a", "b");
    await (await DataDirectory.open(join(root, "state", "crema", "node-1"))).close();
    expect([mode(root, "state"), mode(root, "state", "crema")]).toEqual(["700", "700"]);
    // As a supervisor makes it.
    const given = join(root, "given");
    mkdirSync(given, { mode: 0o755 });
    for (const path of [made, given]) {
      const directory = await DataDirectory.open(path);
      const { store } = await openStore(directory, DISK, () => {});
      await store.close();
      await directory.archive("test");
      await directory.close();
      const [archive = ""] = readdirSync(join(path, "archive"));
      const folders = [["archive"], ["archive", archive, "log"], ["archive", archive, "checkpoints"]];
      expect(folders.map((folder) => mode(path, ...folder))).toEqual(["700", "700", "700"]);
    }
    expect([mode(made), mode(given)]).toEqual(["700", "755"]);
  });

  it("says which cluster version it needs before anything of it is written, and forgets that when it is emptied", async () => {
    const format = (): unknown => JSON.parse(readFileSync(join(root, "crema.json"), "utf8")).format;
    const first = await DataDirectory.open(root);
    await first.raise(2);
    expect([first.version, format()]).toEqual([2, 2]);
    await first.raise(1);
    await first.close();
    const second = await DataDirectory.open(root);
    expect([second.version, format()]).toEqual([2, 2]);
    await second.archive("node-1");
    expect([second.version, format()]).toEqual([1, 1]);
    await second.close();
  });

  it("is held by one at a time", async () => {
    const first = await DataDirectory.open(root);
    await expect(DataDirectory.open(root)).rejects.toMatchObject({
      code: "CREMA_STORE_LOCKED",
      message: expect.stringContaining(`${root} is in use by another process`),
    });
    await first.close();
    await (await DataDirectory.open(root)).close();
  });

  it("is begun again where the very first start crashed, on a file system with a folder of its own", async () => {
    mkdirSync(join(root, "lost+found"));
    mkdirSync(join(root, "lock"));
    writeFileSync(join(root, "crema.json.tmp"), '{"prod');
    writeFileSync(join(root, ".gitkeep"), "");
    await (await DataDirectory.open(root)).close();
    expect(readdirSync(root).sort()).toEqual([".gitkeep", "crema.json", "lock", "lost+found"]);
  });

  it("is not somebody else's folder", async () => {
    writeFileSync(join(root, "thesis.txt"), "three years of work");
    await expect(DataDirectory.open(root)).rejects.toMatchObject({
      code: "CREMA_STORE_FORMAT",
      message: expect.stringContaining("thesis.txt"),
    });
    expect(readdirSync(root)).toEqual(["thesis.txt"]);
  });

  it.each([
    [
      "of a newer release",
      JSON.stringify({ product: "crema-node", format: 99 }),
      /cluster at version 99, which needs release newer than .* use the release/,
    ],
    ["of another product", JSON.stringify({ product: "etcd", format: 1 }), /does not describe/],
    ["with a damaged description", "{", /does not describe/],
    ["with an empty description", "null", /does not describe/],
  ])("%s is refused", async (_what, description, message) => {
    writeFileSync(join(root, "crema.json"), description);
    mkdirSync(join(root, "log"));
    await expect(DataDirectory.open(root)).rejects.toMatchObject({
      code: "CREMA_STORE_FORMAT",
      message: expect.stringMatching(message),
    });
    expect(readdirSync(root).sort()).toEqual(["crema.json", "log"]);
  });

  it("cannot be a file", async () => {
    writeFileSync(join(root, "file"), "");
    await expect(DataDirectory.open(join(root, "file"))).rejects.toMatchObject({
      code: "CREMA_STORE_UNWRITABLE",
    });
  });

  it("puts what it held aside, keeps the newest few of that, and is empty then", async () => {
    const directory = await DataDirectory.open(root);
    for (let time = 1; time <= 5; time++) {
      mkdirSync(directory.logPath);
      writeFileSync(join(directory.logPath, "records"), String(time));
      const archive = await directory.archive(`node-${time}`);
      expect(readFileSync(join(archive, "log", "records"), "utf8")).toBe(String(time));
      expect(readdirSync(root).sort()).toEqual(["archive", "crema.json", "lock"]);
    }
    const kept = readdirSync(join(root, "archive")).map((name) => name.replace(/.*-node-/, "node-"));
    expect(kept.sort()).toEqual(["node-3", "node-4", "node-5"]);
    await directory.close();
  });

  it("leaves alone what an operator has put into the archive", async () => {
    const directory = await DataDirectory.open(root);
    mkdirSync(join(root, "archive", "0-before-the-move"), { recursive: true });
    for (let time = 1; time <= 4; time++) await directory.archive(`node-${time}`);
    expect(readdirSync(join(root, "archive"))).toContain("0-before-the-move");
    await directory.close();
  });
});
