/**
 * The folder in which one durable node lives:
 *
 *   crema.json    what this is, and in which format
 *   lock/         held by the one process that uses it
 *   log/          the records, in LevelDB
 *   high-water    how far the log is known to reach
 *   members.json  what a node must know of its cluster even without the log
 *   checkpoints/  machines at some index, which records name
 *   archive/      what former ids left behind, or was damaged; the newest few
 *   copy/         only of a read replica, which has no log, checkpoints or archive
 *
 * Node.js has no locks of its own, and LevelDB has one that ends with its process. So an empty database stands for the lock, and
 * is taken before anything else is looked at: what another process is writing must not be taken for damaged.
 *
 * The format is the cluster version of what the folder may hold. A node raises it before it writes anything of a newer version, so a
 * release that could not read the folder refuses it whole.
 */

import { access, constants, mkdir, open, readdir, readFile, rename, rm } from "node:fs/promises";
import { dirname, join, resolve } from "node:path";
import { Level } from "level";
import {
  CLUSTER_VERSION_FIRST,
  CLUSTER_VERSION_MAX,
  firstRelease,
} from "../../foundation/base/cluster-version.ts";
import { CremaError } from "../../foundation/base/errors.ts";
import {
  FORMER_CLUSTER_PREFIX,
  isIncidentalFile,
  MEMBER_NOTES,
} from "../../foundation/base/incidental-files.ts";
import { errorCode } from "../../foundation/base/system-error.ts";
import type { StoreFormat } from "../log-store/log-store.ts";
import { syncFolder } from "./checkpoint-files.ts";
import { DiskNoteFile } from "./disk-note-file.ts";
import { LOG_END_FILE } from "./mark-file.ts";
import { makePrivateFolder } from "./private-folder.ts";
import { storeError } from "./store-error.ts";

export type DirectoryRole = "member" | "replica";

/** Releases that know no read replicas refuse the second. */
const PRODUCTS: Readonly<Record<DirectoryRole, string>> = {
  member: "crema-node",
  replica: "crema-read-replica",
};
/** What a member keeps. In a replica's directory it is left over from a promotion that was not committed. */
const MEMBER_DATA: readonly string[] = [
  "log",
  LOG_END_FILE,
  MEMBER_NOTES,
  "checkpoints",
  "eventual",
  "archive",
];
const DESCRIPTION = "crema.json";
/** What may lie in a folder that is not described yet: what a crash of the first start left. */
const MAY_BE_THERE: readonly string[] = ["lock", `${DESCRIPTION}.tmp`];
const ARCHIVES_KEPT = 3;
/** The time of archiving and a hyphen. Other entries of the folder are an operator's. */
const ARCHIVE_NAME = /^\d{4}-\d\d-\d\dT\d{6}-/;

export class DataDirectory implements StoreFormat {
  readonly path: string;
  readonly notes: DiskNoteFile;
  readonly #lock: Level;
  #version: number;
  #role: DirectoryRole;

  private constructor(path: string, lock: Level, version: number, role: DirectoryRole) {
    this.#role = role;
    this.path = path;
    this.notes = new DiskNoteFile(join(path, MEMBER_NOTES));
    this.#lock = lock;
    this.#version = version;
  }

  /**
   * Takes the folder at `path`, which is made when it is not there. Rejects with CREMA_STORE_LOCKED, CREMA_STORE_FORMAT (not ours,
   * or newer), CREMA_STORE_UNWRITABLE, CREMA_DISK_FULL; then nothing in it was changed.
   */
  static async open(path: string, role: DirectoryRole = "member"): Promise<DataDirectory> {
    const absolute = resolve(path);
    try {
      const created = await makePrivateFolder(absolute);
      // A power loss must not remove the entry of a directory in which the node has voted.
      for (
        let folder = absolute;
        created !== undefined && folder.length >= created.length;
        folder = dirname(folder)
      )
        await syncFolder(dirname(folder));
      await access(absolute, constants.W_OK);
      const version = await formatOf(absolute, role);
      const lock = new Level(join(absolute, "lock"));
      await lock.open();
      const directory = new DataDirectory(absolute, lock, version ?? CLUSTER_VERSION_FIRST, role);
      try {
        if (version === null) await describe(absolute, CLUSTER_VERSION_FIRST, role);
        // A promotion may have been committed before the lock was taken.
        else await formatOf(absolute, role);
        if (role === "replica") await directory.discardMemberData();
        else await rm(directory.copyPath, { recursive: true, force: true });
        await directory.notes.load();
      } catch (error) {
        await directory.close();
        throw error;
      }
      return directory;
    } catch (error) {
      throw storeError(absolute, error);
    }
  }

  /** Whether a process holds the data directory at `path`. Rejects with `CremaError` if its lock cannot be opened. */
  static async isInUse(path: string): Promise<boolean> {
    const lock = new Level(join(path, "lock"));
    try {
      await lock.open();
      await lock.close();
      return false;
    } catch (cause) {
      const error = storeError(path, cause);
      if (error.code !== "CREMA_STORE_LOCKED") throw error;
      return true;
    }
  }

  get role(): DirectoryRole {
    return this.#role;
  }

  get copyPath(): string {
    return join(this.path, "copy");
  }

  /** Commits the promotion of a replica, whose log and checkpoints are complete. */
  async becomeMember(): Promise<void> {
    await describe(this.path, this.#version, "member");
    this.#role = "member";
    await rm(this.copyPath, { recursive: true, force: true });
  }

  /** Removes what an uncommitted promotion has written. */
  async discardMemberData(): Promise<void> {
    // The file decides: a commit that failed may have renamed it nevertheless.
    await formatOf(this.path, "replica");
    await this.notes.idle;
    this.notes.text = null;
    for (const name of MEMBER_DATA) await rm(join(this.path, name), { recursive: true, force: true });
  }

  get logPath(): string {
    return join(this.path, "log");
  }

  get checkpointsPath(): string {
    return join(this.path, "checkpoints");
  }

  /** The cluster version that a program must speak to open this folder. */
  get version(): number {
    return this.#version;
  }

  async raise(version: number): Promise<void> {
    if (version <= this.#version) return;
    await this.#describe(version).catch((error: unknown) => {
      throw storeError(this.path, error);
    });
  }

  async #describe(version: number): Promise<void> {
    await describe(this.path, version, this.#role);
    this.#version = version;
  }

  /** Moves log and checkpoints into a data directory of their own, so that the next to use this folder is a new node. Returns its path. */
  async archive(why: string): Promise<string> {
    const name = `${new Date().toISOString().replaceAll(":", "").replace(/\..*/, "")}-${why}`;
    const archives = join(this.path, "archive");
    try {
      await this.notes.idle;
      const target = await freshFolder(archives, name);
      // The mark goes last: without it, a damaged log that a crash has left here would be believed.
      for (const name of ["log", "checkpoints", LOG_END_FILE])
        await rename(join(this.path, name), join(target, name)).catch(ignoreMissing);
      await describe(target, this.#version, "member");
      await syncFolder(this.path);
      const names = (await readdir(archives)).filter((name) => ARCHIVE_NAME.test(name));
      for (const old of names.sort().slice(0, -ARCHIVES_KEPT))
        await rm(join(archives, old), { recursive: true, force: true });
      // What is left is empty, and may come to belong to an older cluster.
      if (this.#version > CLUSTER_VERSION_FIRST) await this.#describe(CLUSTER_VERSION_FIRST);
      return target;
    } catch (error) {
      throw storeError(this.path, error);
    }
  }

  /** Lets go of the lock. Idempotent. */
  async close(): Promise<void> {
    await this.notes.idle;
    await this.#lock.close();
  }
}

/** The format of the data directory at `path`; null when the folder is empty. */
async function formatOf(path: string, role: DirectoryRole): Promise<number | null> {
  const text = await readFile(join(path, DESCRIPTION), "utf8").catch(ignoreMissing);
  if (text === undefined) {
    const found = (await readdir(path)).filter(
      (name) =>
        !MAY_BE_THERE.includes(name) && !isIncidentalFile(name) && !name.startsWith(FORMER_CLUSTER_PREFIX),
    );
    if (found.length === 0) return null;
    throw new CremaError(
      "CREMA_STORE_FORMAT",
      `${path} is not empty and not a Crema data directory (it contains ${found.slice(0, 3).join(", ")}): choose another directory`,
    );
  }
  const description = parse(text);
  if (description?.product === PRODUCTS[role === "member" ? "replica" : "member"])
    throw new CremaError(
      "CREMA_STORE_FORMAT",
      role === "member"
        ? `${path} belongs to a read replica: start with --replica-of, and run 'crema promote' to make it a cluster`
        : `${path} belongs to a member of a cluster, such as a promoted replica: start without --replica-of, or choose another directory`,
    );
  if (description?.product !== PRODUCTS[role] || typeof description.format !== "number")
    throw new CremaError(
      "CREMA_STORE_FORMAT",
      `${join(path, DESCRIPTION)} does not describe a Crema data directory`,
    );
  if (description.format > CLUSTER_VERSION_MAX)
    throw new CremaError(
      "CREMA_STORE_FORMAT",
      `the data directory ${path} belongs to a cluster at version ${description.format}, ` +
        `which needs release ${firstRelease(description.format)} or newer; this release ` +
        `supports up to version ${CLUSTER_VERSION_MAX}: use the release that wrote it`,
    );
  return description.format;
}

function parse(text: string): { readonly product?: unknown; readonly format?: unknown } | null {
  try {
    const value: unknown = JSON.parse(text);
    return typeof value === "object" ? value : null;
  } catch (error) {
    if (error instanceof SyntaxError) return null;
    throw error;
  }
}

async function describe(path: string, format: number, role: DirectoryRole): Promise<void> {
  const target = join(path, DESCRIPTION);
  const file = await open(`${target}.tmp`, "w");
  try {
    await file.writeFile(`${JSON.stringify({ product: PRODUCTS[role], format })}\n`);
    await file.sync();
  } finally {
    await file.close();
  }
  await rename(`${target}.tmp`, target);
  await syncFolder(path);
}

async function freshFolder(parent: string, name: string): Promise<string> {
  await makePrivateFolder(parent);
  for (let attempt = 0; ; attempt++) {
    const folder = join(parent, attempt === 0 ? name : `${name}-${attempt}`);
    try {
      await mkdir(folder);
      return folder;
    } catch (error) {
      if (errorCode(error) !== "EEXIST") throw error;
    }
  }
}

function ignoreMissing(error: unknown): undefined {
  if (errorCode(error) === "ENOENT") return undefined;
  throw error;
}
