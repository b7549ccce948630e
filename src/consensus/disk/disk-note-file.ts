/** The `NoteFile` port on a file that is replaced atomically. */
import { readFile, rename, writeFile } from "node:fs/promises";
import { dirname } from "node:path";
import { errorCode } from "../../foundation/base/system-error.ts";
import type { NoteFile } from "../../foundation/ports/note-file.ts";
import { syncFolder } from "./checkpoint-files.ts";

export class DiskNoteFile implements NoteFile {
  text: string | null = null;
  /** Resolves when no write is in progress. Never rejects. */
  idle: Promise<unknown> = Promise.resolve();
  readonly #path: string;

  constructor(path: string) {
    this.#path = path;
  }

  async load(): Promise<void> {
    try {
      this.text = await readFile(this.#path, "utf8");
    } catch (error) {
      if (errorCode(error) !== "ENOENT") throw error;
    }
  }

  save(text: string): Promise<void> {
    this.text = text;
    const saved = this.idle.then(async () => {
      await writeFile(`${this.#path}.tmp`, text, { flush: true, mode: 0o600 });
      await rename(`${this.#path}.tmp`, this.#path);
      await syncFolder(dirname(this.#path));
    });
    // The caller receives the failure through `saved`. `idle` only keeps the writes in order.
    this.idle = saved.catch(() => {});
    return saved;
  }
}
