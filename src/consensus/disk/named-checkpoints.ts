/**
 * The checkpoint files that the records of a log store name, and the copies of those files. This table only follows the store's
 * index; it neither reads nor removes a file.
 */
import type { GroupId } from "../../foundation/base/ids.ts";
import type { CheckpointAt, StoreIndex } from "../log-store/store-index.ts";
import type { CheckpointFile, StoredMachine } from "../log-store/store-record.ts";

export interface NamedFile extends CheckpointFile {
  readonly group: GroupId;
  /** The record that names the file, and the log index of the checkpoint. */
  at: number;
  readonly index: number;
  /**
   * The state of the file's backup copy. It is `owed` if the checkpoint's fallback has been deleted, and no copy has been made
   * yet.
   */
  copy: "none" | "owed" | "made";
  isDamaged: boolean;
}

export function isFile(machine: StoredMachine): machine is CheckpointFile {
  return machine !== null && "file" in machine;
}

export class NamedCheckpoints {
  readonly #groups = new Map<GroupId, Map<string, NamedFile>>();

  /** Notes that the record `at` names `checkpoint`. A rewritten record names a file again. */
  name(group: GroupId, at: number, index: number, checkpoint: CheckpointFile): NamedFile {
    const files = this.#groups.get(group) ?? new Map<string, NamedFile>();
    const { file, bytes } = checkpoint;
    const named = files.get(file) ?? { file, bytes, group, at, index, copy: "none", isDamaged: false };
    named.at = at;
    this.#groups.set(group, files.set(file, named));
    return named;
  }

  /** Returns the file of a checkpoint, or undefined if the checkpoint is stored inside its log record. */
  fileOf(group: GroupId, checkpoint: CheckpointAt | undefined): NamedFile | undefined {
    for (const named of this.#groups.get(group)?.values() ?? [])
      if (named.at === checkpoint?.at && named.index === checkpoint.base.index) return named;
    return undefined;
  }

  *all(): Generator<NamedFile> {
    for (const files of this.#groups.values()) yield* files.values();
  }

  /** Forgets and returns the files that `index` no longer keeps, and the files whose copy a newer checkpoint has made needless. */
  takeOutdated(index: StoreIndex): { readonly files: readonly string[]; readonly copies: readonly string[] } {
    const outdated = { files: [] as string[], copies: [] as string[] };
    for (const [group, files] of this.#groups) {
      const kept = (index.groups.get(group)?.checkpoints ?? []).map((each) => this.fileOf(group, each));
      for (const named of files.values()) {
        if (named === kept.at(-1)) continue;
        if (named.copy === "made") outdated.copies.push(named.file);
        named.copy = "none";
        if (kept.includes(named)) continue;
        files.delete(named.file);
        outdated.files.push(named.file);
      }
      if (files.size === 0) this.#groups.delete(group);
    }
    return outdated;
  }
}
