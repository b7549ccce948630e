/** The SQLite and LMDB storages, as the package exports them. */
// @tier full-timing
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, rmSync, statSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { afterEach, beforeEach, describe, expect, it, onTestFinished } from "vitest";
import { CremaNode } from "../../../src/index.ts";
import { LmdbStorage } from "../../../src/keyspaces/eventual-disk/lmdb-eventual-storage.ts";
import { SqliteStorage } from "../../../src/keyspaces/eventual-disk/sqlite-eventual-storage.ts";
import { EVENTUAL_STORAGE_CLAIMS } from "../../conformance/eventual-storage.ts";
import { lacks, succeeds } from "../../support/requirements.ts";

const LIB = new URL("../../../lib/", import.meta.url).pathname;
const canMount = succeeds("unshare", "-rm", "mount", "-t", "tmpfs", "none", tmpdir());

let folder = "";
let path = "";
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), "crema-storages-"));
  path = join(folder, "new/eventual.db");
});
afterEach(() => rmSync(folder, { recursive: true, force: true }));

async function contents(storage) {
  const found = new Map();
  for await (const [key, value] of storage.load()) found.set(`${Buffer.from(key)}`, `${Buffer.from(value)}`);
  return found;
}

describe.each([
  { entry: "sqlite", Storage: SqliteStorage, dataFile: "" },
  { entry: "lmdb", Storage: LmdbStorage, dataFile: "data.mdb" },
])("crema-node/$entry", ({ entry, Storage, dataFile }) => {
  /** Node.js' arguments for a module that has `storage`. */
  const program = (body) => [
    "--input-type=module",
    "-e",
    `import { ${Storage.name} } from "${LIB}${entry}.js"; const storage = new ${Storage.name}(${JSON.stringify(path)}); ${body}`,
  ];

  function start(body) {
    const child = spawn(process.execPath, program(body), { stdio: ["ignore", "pipe", "inherit"] });
    onTestFinished(() => void child.kill("SIGKILL"));
    return { child, lines: createInterface(child.stdout), ended: once(child, "close") };
  }

  it.each(EVENTUAL_STORAGE_CLAIMS)("$title", ({ check }) => check({ open: () => new Storage(path) }));

  it("keeps every confirmed batch, and no part of another, through kill -9", async () => {
    for (const batches of [1, 7, 40]) {
      const { child, lines, ended } = start(`
        let n = 0;
        for await (const [, value] of storage.load()) n = parseInt(Buffer.from(value));
        for (n++; ; n++) {
          const value = Buffer.from(String(n).padEnd(3000));
          await storage.write(Array.from({ length: 50 }, (_, at) => ({ key: Buffer.from("key" + at), value })));
          console.log(n);
        }`);
      const confirmed = [];
      for await (const line of lines) if (confirmed.push(Number(line)) === batches) child.kill("SIGKILL");
      expect(await ended).toEqual([null, "SIGKILL"]);
      const storage = new Storage(path);
      const values = [...(await contents(storage)).values()].map(Number);
      await storage.close();
      expect(values).toEqual(Array(50).fill(values[0]));
      expect(values[0]).toBeGreaterThanOrEqual(confirmed.at(-1));
    }
  });

  it("gives a node its keyspaces back after kill -9 and after a close", async () => {
    const long = "k".repeat(60_000);
    const { child, lines, ended } = start(`
      const { CremaNode } = await import("${LIB}index.js");
      const node = await CremaNode.open({ port: 0, shards: 1 }, { eventualStorage: storage });
      await node.keyspaces.create("carts", { storage: "disk" });
      for (const key of ["kept", "deleted", "k".repeat(60_000)]) await node.eventual("carts").put(key, "first");
      await node.eventual("carts").delete("deleted");
      console.log("stored");`);
    await once(lines, "line");
    await expect(contents(new Storage(path))).rejects.toMatchObject({ code: "CREMA_STORE_LOCKED" });
    child.kill("SIGKILL");
    await ended;
    for (const expected of ["first", "second"]) {
      const node = await CremaNode.open({ port: 0, shards: 1 }, { eventualStorage: new Storage(path) });
      onTestFinished(() => node.close());
      const carts = node.eventual("carts");
      expect(await Promise.all(["kept", "deleted", long].map((key) => carts.get(key)))).toEqual([
        expected,
        null,
        expected,
      ]);
      for (const key of ["kept", long]) await carts.put(key, "second");
      await node.close();
    }
  });

  it("refuses a second user, keeps its lock afterwards, and refuses calls after close", async () => {
    const first = new Storage(path);
    await contents(first);
    await expect(contents(new Storage(path))).rejects.toMatchObject({ code: "CREMA_STORE_LOCKED" });
    const other = start("await storage.write([]).catch(({ code }) => console.log(code));");
    expect(await once(other.lines, "line")).toEqual(["CREMA_STORE_LOCKED"]);
    await first.close();
    await expect(first.write([])).rejects.toMatchObject({ code: "CREMA_CLOSED" });
    expect(statSync(path).mode & 0o077).toBe(0);
  });

  it("reports a file that is no database", async () => {
    mkdirSync(join(path, dataFile, ".."), { recursive: true });
    writeFileSync(join(path, dataFile), "x".repeat(20_000));
    await expect(contents(new Storage(path))).rejects.toMatchObject({ code: "CREMA_STORE_DAMAGED" });
  });

  it("can be required", async () => {
    const storage = new (createRequire(import.meta.url)(`${LIB}cjs/${entry}.js`)[Storage.name])(path);
    expect(await contents(storage)).toEqual(new Map());
    await storage.close();
  });

  it.skipIf(lacks("mount namespaces", canMount))(
    "reports a full disk, and writes again when there is space",
    () => {
      const body = `
      const fs = await import("node:fs");
      const put = (key) => storage.write([{ key: Buffer.from(key), value: Buffer.alloc(600_000) }]);
      await put("a");
      try { fs.writeFileSync("${folder}/ballast", Buffer.alloc(5_000_000)); } catch {}
      await put("b").catch(({ code }) => console.log(code));
      fs.rmSync("${folder}/ballast");
      await put("b");
      for await (const [key] of storage.load()) console.log(String(Buffer.from(key)));`;
      const script = `mount -t tmpfs -o size=4m none ${folder} && exec "$@"`;
      const { stdout, status } = spawnSync(
        "unshare",
        ["-rm", "sh", "-c", script, "sh", process.execPath, ...program(body)],
        { encoding: "utf8", timeout: 60_000 },
      );
      expect({ stdout, status }).toEqual({ stdout: "CREMA_DISK_FULL\na\nb\n", status: 0 });
    },
  );
});
