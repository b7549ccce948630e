/** The file in the state folder in which a node without a data directory remembers its cluster. @see joining/former-cluster.ts */

import { rm } from "node:fs/promises";
import { dirname } from "node:path";
import { DiskNoteFile } from "../../consensus/disk/disk-note-file.ts";
import { makePrivateFolder } from "../../consensus/disk/private-folder.ts";
import { errorCode } from "../../foundation/base/system-error.ts";
import { fixedSeeds, type NodeOptions } from "../../foundation/config/options.ts";
import type { NoteFile } from "../../foundation/ports/note-file.ts";
import { formerClusterPath } from "./state-folder.ts";

/** A note that exists on disk only while it has a text. */
export class FormerClusterFile implements NoteFile {
  text: string | null;
  readonly #path: string;
  readonly #file: DiskNoteFile;
  #idle: Promise<unknown> = Promise.resolve();

  private constructor(path: string, file: DiskNoteFile) {
    this.#path = path;
    this.#file = file;
    this.text = file.text;
  }

  /**
   * Returns null for a node that needs no note. That is one without a fixed port, or that founds no cluster. A seed provider itself says
   * which machines exist, unless the node may found a cluster alone. A node that has just got a data directory still reads its note.
   */
  static async open(options: NodeOptions): Promise<FormerClusterFile | null> {
    const { port, weight, bootstrap, bootstrapExpect, seeds } = options;
    if (port === 0 || weight === 0 || bootstrap === "never") return null;
    if (fixedSeeds(options).length < seeds.length && bootstrapExpect !== 1) return null;
    const path = formerClusterPath(options, process.env);
    if (path === null) return null;
    const file = new DiskNoteFile(path);
    // A folder that cannot be entered holds no note of this user. The first attempt to write one reports it.
    await file.load().catch((error: unknown) => {
      if (!["EACCES", "EPERM", "ENOTDIR"].includes(String(errorCode(error)))) throw error;
    });
    return new FormerClusterFile(path, file);
  }

  save(text: string): Promise<void> {
    this.text = text;
    const saved = this.#idle.then(async () => {
      if (text === "") return rm(this.#path, { force: true });
      await makePrivateFolder(dirname(this.#path));
      await this.#file.save(text);
    });
    // The caller receives the failure through `saved`.
    this.#idle = saved.catch(() => {});
    return saved;
  }

  /** Resolves when all writes have ended. */
  async close(): Promise<void> {
    await this.#idle;
  }
}
