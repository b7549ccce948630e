/** The eventual keyspaces of a node on its disk, in LevelDB. What is confirmed outlives the process; a loss of power may cost the last seconds. */

import { access } from "node:fs/promises";
import { Level } from "level";
import { errorCode } from "../base/system-error.ts";
import type { EventualStorage, StoredChange } from "../eventual/storage.ts";
import { makePrivateFolder } from "./private-folder.ts";
import { storeError } from "./store-error.ts";

type Opened = Level<Uint8Array, Uint8Array>;

/** Makes its folder when something is to be stored: most nodes have nothing. */
export class LevelEventualStorage implements EventualStorage {
  readonly #path: string;
  #level: Promise<Opened> | null = null;

  constructor(path: string) {
    this.#path = path;
  }

  async *load(): AsyncGenerator<readonly [key: Uint8Array, value: Uint8Array], void, undefined> {
    if (await isMissing(this.#path)) return;
    const level = await this.#opened();
    try {
      yield* level.iterator();
    } catch (error) {
      throw storeError(this.#path, error);
    }
  }

  async write(changes: readonly StoredChange[]): Promise<void> {
    try {
      const level = await this.#opened();
      await level.batch(
        changes.map(({ key, value }) =>
          value === null ? ({ type: "del", key } as const) : ({ type: "put", key, value } as const),
        ),
      );
    } catch (error) {
      // After a failed write LevelDB's log may end in a torn record, behind which later ones are lost. The next write reopens it.
      await this.close();
      throw storeError(this.#path, error);
    }
  }

  async close(): Promise<void> {
    const level = this.#level;
    this.#level = null;
    // A failure to open was reported by the call that caused it.
    await (await level?.catch(() => null))?.close();
  }

  #opened(): Promise<Opened> {
    this.#level ??= openLevel(this.#path);
    return this.#level;
  }
}

async function openLevel(path: string): Promise<Opened> {
  try {
    await makePrivateFolder(path);
    const level: Opened = new Level(path, { keyEncoding: "view", valueEncoding: "view" });
    await level.open();
    return level;
  } catch (error) {
    throw storeError(path, error);
  }
}

async function isMissing(path: string): Promise<boolean> {
  try {
    await access(path);
    return false;
  } catch (error) {
    if (errorCode(error) === "ENOENT") return true;
    throw storeError(path, error);
  }
}
