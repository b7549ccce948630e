/** The storage on disk does what a storage must, and ones that are broken in one way each do not get by. */
// @tier main-compute
import { randomBytes } from "node:crypto";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import type { EventualStorage, StoredChange } from "../../src/keyspaces/eventual/storage.ts";
import { LevelEventualStorage } from "../../src/keyspaces/eventual-disk/level-eventual-storage.ts";
import { folderBytes } from "../support/folder-bytes.ts";
import { EVENTUAL_STORAGE_CLAIMS, type EventualStorageSubject } from "./eventual-storage.ts";

describe("the storage in LevelDB", () => {
  let folder = "";
  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), "crema-storage-"));
  });
  afterEach(() => rmSync(folder, { recursive: true, force: true }));

  it.each(EVENTUAL_STORAGE_CLAIMS)("$title", async ({ check }) => {
    await check({ open: () => new LevelEventualStorage(join(folder, "eventual")) });
  });

  it("frees the space of deleted values, although nothing is written afterwards", async () => {
    const storage = new LevelEventualStorage(folder);
    const valueBytes = 256 * 1024;
    const keys = Array.from({ length: 256 }, (_, at) => Uint8Array.of(1, at));
    for (const [at, key] of keys.entries()) {
      await storage.write([{ key, value: randomBytes(valueBytes) }]);
      await storage.trim((at + 1) * valueBytes);
    }
    await storage.write(keys.slice(1).map((key) => ({ key, value: null })));
    await storage.trim(valueBytes);
    await expect
      .poll(() => folderBytes(folder), { timeout: 20_000 })
      .toBeLessThan((keys.length * valueBytes) / 4);
    await storage.close();
    const found = [];
    const reopened = new LevelEventualStorage(folder);
    for await (const [key] of reopened.load()) found.push([...key]);
    await reopened.close();
    expect(found).toEqual([[1, 0]]);
  }, 60_000);
});

/** A storage in a Map that outlives it, as a program might write it. */
class MapStorage implements EventualStorage {
  readonly medium: Map<string, Uint8Array>;

  constructor(medium: Map<string, Uint8Array>) {
    this.medium = medium;
  }

  async *load(): AsyncGenerator<readonly [Uint8Array, Uint8Array]> {
    for (const [key, value] of this.medium) yield [Buffer.from(key, "hex"), value];
  }

  async write(changes: readonly StoredChange[]): Promise<void> {
    for (const change of changes) this.change(change);
  }

  change({ key, value }: StoredChange): void {
    const name = this.nameOf(key);
    if (value === null) this.medium.delete(name);
    else this.medium.set(name, value);
  }

  nameOf(key: Uint8Array): string {
    return Buffer.from(key).toString("hex");
  }

  async close(): Promise<void> {}
}

class KeepsWhatWasRemoved extends MapStorage {
  override change(change: StoredChange): void {
    if (change.value !== null) super.change(change);
  }
}

class KeepsTheFirstValue extends MapStorage {
  override change(change: StoredChange): void {
    if (change.value === null || !this.medium.has(this.nameOf(change.key))) super.change(change);
  }
}

class TakesKeysForText extends MapStorage {
  override nameOf(key: Uint8Array): string {
    return Buffer.from(Buffer.from(key).toString("utf8")).toString("hex");
  }
}

class StoresLater extends MapStorage {
  #waiting: readonly StoredChange[] = [];

  override async write(changes: readonly StoredChange[]): Promise<void> {
    for (const change of this.#waiting) this.change(change);
    this.#waiting = changes;
  }
}

function subjectOf(Storage: typeof MapStorage): EventualStorageSubject {
  const medium = new Map<string, Uint8Array>();
  return { open: () => new Storage(medium) };
}

describe("a storage that", () => {
  it.each(EVENTUAL_STORAGE_CLAIMS)("is right, and $title", async ({ check }) => {
    await check(subjectOf(MapStorage));
  });

  it.each([KeepsWhatWasRemoved, KeepsTheFirstValue, TakesKeysForText, StoresLater])(
    "$name is found out",
    async (Broken) => {
      const results = await Promise.allSettled(
        EVENTUAL_STORAGE_CLAIMS.map(({ check }) => check(subjectOf(Broken))),
      );
      const refuted = results.filter(
        (result) => result.status === "rejected" && result.reason.code === "ERR_ASSERTION",
      );
      expect(refuted.length).toBeGreaterThan(0);
    },
  );
});
