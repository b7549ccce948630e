/**
 * The directory of a persistent store:
 *
 *   crema.json      the product name and the format version
 *   lock-<random>   the socket of the store that has it open
 *   log-<n>         changes, in the order of the generations n
 *   high-water      how far the newest log is known to reach
 *   snapshot-<n>    the keys as they were while log n was written; valid together with the logs from n on
 *   reserve         space for logging deletions on a full disk
 *   cleared         only during `clear`: all logs and snapshots are void
 */

import {
  closeSync,
  existsSync,
  fsyncSync,
  mkdirSync,
  openSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statfsSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { dirname, join, resolve } from "node:path";
import { UNREF_CLOCK } from "../../../consensus/disk/unref-clock.ts";
import { CremaError } from "../../../foundation/base/errors.ts";
import { isIncidentalFile } from "../../../foundation/base/incidental-files.ts";
import { GenerationFiles } from "../../../storage/log-files/generation-files.ts";
import { LogEnd } from "../../../storage/log-files/log-end.ts";
import type { Part } from "../store-types.ts";
import { LOCK_NAME, lockDirectory } from "./directory-lock.ts";
import { FrameFile, syncDirectoryOf, TEMPORARY_SUFFIX } from "./frame-file.ts";
import { type LogExtent, StoreMarkFile } from "./mark-file.ts";

const PRODUCT = "crema-node/local";
const FORMAT = 1;
const DESCRIPTION = "crema.json";
const CLEARED = "cleared";
const OWNER_ONLY = 0o700;
const PART_NAME = /^part-\d+-of-(.+)$/;

/** The first generation needs no snapshot, because the store was empty before it. */
export const FIRST_GENERATION = 1;

export type FileKind = "log" | "snapshot";

const FILES = new GenerationFiles<FileKind>(
  ["snapshot", "log"],
  (kind, generation) => `${kind}-${String(generation).padStart(8, "0")}`,
);

export class StoreDirectory {
  readonly path: string;
  readonly markFile: StoreMarkFile;
  readonly logEnd: LogEnd<LogExtent>;
  readonly #unlock: () => void;

  private constructor(path: string, unlock: () => void) {
    this.path = path;
    this.markFile = new StoreMarkFile(join(path, "high-water"));
    this.logEnd = new LogEnd(this.markFile, UNREF_CLOCK, (message) =>
      process.emitWarning(message, { code: "CREMA_STORE_UNWRITABLE" }),
    );
    this.#unlock = unlock;
  }

  release(): void {
    try {
      this.logEnd.close();
      this.markFile.close();
    } finally {
      this.#unlock();
    }
  }

  /** Creates the directory if necessary, and locks it. A foreign or newer one is refused before anything in it changes. */
  static async open(given: string, part: Part | null): Promise<StoreDirectory> {
    const root = resolve(given);
    makeDirectory(root);
    if (part !== null) checkParts(root, part);
    const path = part === null ? root : join(root, `part-${part.index}-of-${partSuffixOf(part)}`);
    makeDirectory(path);
    hasDescriptionFile(path);
    const directory = new StoreDirectory(path, await lockDirectory(path));
    try {
      for (const entry of readdirSync(path, { withFileTypes: true }))
        if (entry.isFile() && entry.name.endsWith(TEMPORARY_SUFFIX)) rmSync(join(path, entry.name));
      if (!hasDescriptionFile(path)) writeDescriptionFile(path);
      if (existsSync(join(path, CLEARED))) directory.#finishClearing().close();
    } catch (error) {
      directory.release();
      throw error;
    }
    return directory;
  }

  pathOf(kind: FileKind, generation: number): string {
    return join(this.path, FILES.nameOf(kind, generation));
  }

  get reservePath(): string {
    return join(this.path, "reserve");
  }

  /** Returns the generations that have a file of this kind, in ascending order. */
  generations(kind: FileKind): number[] {
    return FILES.generations(readdirSync(this.path), kind);
  }

  /** Deletes the files before a generation. */
  removeBefore(generation: number): void {
    for (const name of FILES.select(readdirSync(this.path), (each) => each < generation))
      rmSync(join(this.path, name));
  }

  /** The size of all logs and complete snapshots. */
  measure(): number {
    const names = FILES.select(readdirSync(this.path), () => true);
    return names.reduce((sum, name) => sum + statSync(join(this.path, name)).size, 0);
  }

  freeBytes(): number {
    const { bavail, frsize } = statfsSync(this.path);
    return bavail * frsize;
  }

  /** Voids all files in one step, and returns an empty log. It reuses the file of `log`, so it needs no free space. */
  clear(log: FrameFile): FrameFile {
    renameSync(log.path, join(this.path, CLEARED));
    syncDirectoryOf(log.path);
    return this.#finishClearing();
  }

  #finishClearing(): FrameFile {
    const path = this.pathOf("log", FIRST_GENERATION);
    this.removeBefore(Number.POSITIVE_INFINITY);
    syncDirectoryOf(path);
    return FrameFile.recycle(join(this.path, CLEARED), path, FIRST_GENERATION);
  }
}

function makeDirectory(path: string): void {
  mkdirSync(dirname(path), { recursive: true });
  if (mkdirSync(path, { recursive: true, mode: OWNER_ONLY }) !== undefined) syncDirectoryOf(path);
}

function refusal(path: string, problem: string): CremaError {
  return new CremaError("CREMA_STORE_FORMAT", `${path} ${problem}`);
}

/** The end of the name of a part's subdirectory. */
function partSuffixOf({ count, routing }: Part): string {
  return routing === "session" ? `${count}-by-session` : `${count}`;
}

/** Throws unless `root` matches the part count and routing. Otherwise keys would be looked up in the wrong part. */
function checkParts(root: string, part: Part): void {
  const other = readdirSync(root).find(
    (name) => !isIncidentalFile(name) && PART_NAME.exec(name)?.[1] !== partSuffixOf(part),
  );
  if (other !== undefined)
    throw refusal(
      root,
      `contains ${other}, so it is not the directory of a store with ${part.count} parts that are routed by ${part.routing}`,
    );
}

/** Whether the directory has a valid `crema.json`; false if it is empty. Throws CREMA_STORE_FORMAT in all other cases. */
function hasDescriptionFile(path: string): boolean {
  const names = readdirSync(path);
  if (!names.includes(DESCRIPTION)) {
    const isHarmless = (name: string): boolean =>
      isIncidentalFile(name) || name === DESCRIPTION + TEMPORARY_SUFFIX || LOCK_NAME.test(name);
    const other = names.find((name) => !isHarmless(name));
    if (other === undefined) return false;
    throw refusal(path, `is not empty and not the directory of an embedded store (it contains ${other})`);
  }
  const { product, format } = parseDescription(readFileSync(join(path, DESCRIPTION), "utf8"));
  if (product !== PRODUCT) throw refusal(path, "is not the directory of an embedded store");
  if (format !== FORMAT)
    throw refusal(
      path,
      `has format ${format}, but this release reads ${FORMAT}: use the release that wrote it`,
    );
  return true;
}

function parseDescription(text: string): { readonly product?: unknown; readonly format?: unknown } {
  try {
    return Object(JSON.parse(text));
  } catch (error) {
    if (error instanceof SyntaxError) return {};
    throw error;
  }
}

function writeDescriptionFile(path: string): void {
  const target = join(path, DESCRIPTION);
  const descriptor = openSync(target + TEMPORARY_SUFFIX, "w");
  try {
    writeFileSync(descriptor, `${JSON.stringify({ product: PRODUCT, format: FORMAT })}\n`);
    fsyncSync(descriptor);
  } finally {
    closeSync(descriptor);
  }
  renameSync(target + TEMPORARY_SUFFIX, target);
  syncDirectoryOf(target);
}
