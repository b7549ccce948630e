/**
 * The checkpoints of one node: a folder of files that are whole or not there. A file is written under another name, synced, and
 * renamed, and the folder is synced, before a record of the log may name it; files that no record names are swept away.
 */
import { createReadStream, renameSync } from "node:fs";
import { open, readdir, rename, rm, stat, writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { GroupId } from "../../foundation/base/ids.ts";
import type { CheckpointWriter, KeptCheckpoint } from "../log-store/log-store.ts";
import type { CheckpointFile } from "../log-store/store-record.ts";
import {
  CheckpointEncoder,
  checkpointDamage,
  checkpointDamageInSteps,
  readCheckpoint,
} from "./checkpoint-file.ts";
import { makePrivateFolder } from "./private-folder.ts";

const UNFINISHED = ".tmp";
const SUFFIX = ".ckpt";
/** A checkpoint, its copy, or an unfinished one of either. */
const OWN_NAME = /^group-\d+-(\d+)\.ckpt(?:\.copy)?(?:\.tmp)?$/;
/** For this long after a file was written, reading it would test only the system's cache. */
const CACHED_MS = 60_000;
const COPIED_AT_ONCE_BYTES = 1024 * 1024;
/** A writer wants no further slice while so much waits for the disk. */
const WAITING_BYTES_MAX = 1024 * 1024;

/** Returns the name of the copy of a checkpoint file. No record names a copy. */
export const copyOf = (file: string): string => `${file}.copy`;

/** A finished file, which a record may name. */
export class KeptFile implements KeptCheckpoint {
  readonly checkpoint: CheckpointFile;
  readonly #files: CheckpointFiles;

  constructor(files: CheckpointFiles, checkpoint: CheckpointFile) {
    this.#files = files;
    this.checkpoint = checkpoint;
  }

  discard(): void {
    void this.#files.remove(this.checkpoint.file);
  }
}

export class CheckpointFiles {
  readonly #folder: string;
  readonly #onFailure: (error: Error) => void;
  #next = 1;
  /** The modification time of each file that this process has written, as it was then. */
  readonly #writtenAtMs = new Map<string, number>();
  /** Removals and writers under way. */
  readonly #open = new Set<Promise<unknown>>();

  /** `onFailure` hears of files that could not be removed: they are swept away at the next start. */
  constructor(folder: string, onFailure: (error: Error) => void) {
    this.#folder = folder;
    this.#onFailure = onFailure;
  }

  /** Removes every checkpoint but those `named`, and takes new names behind all there are. Returns the files that remain. */
  async sweep(named: ReadonlySet<string>): Promise<ReadonlySet<string>> {
    await makePrivateFolder(this.#folder);
    const files = await readdir(this.#folder);
    for (const file of files) {
      const number = OWN_NAME.exec(file)?.[1];
      if (number === undefined) continue;
      this.#next = Math.max(this.#next, Number(number) + 1);
      if (!named.has(file)) await rm(join(this.#folder, file), { force: true });
    }
    return new Set(files.filter((file) => named.has(file)));
  }

  /** The file is created when `room` has resolved. `onEnded` is called once, when it is complete or given up. */
  begin(group: GroupId, room: Promise<void> = Promise.resolve(), onEnded = (): void => {}): CheckpointWriter {
    const file = `group-${group}-${this.#next++}${SUFFIX}`;
    const keptOf = (bytes: number, modifiedAtMs: number): KeptFile => {
      this.#writtenAtMs.set(file, modifiedAtMs);
      return new KeptFile(this, { file, bytes });
    };
    return new FileWriter(this.#folder, file, keptOf, this.#open, room, onEnded);
  }

  /** Returns the same as {@link damage} without blocking the event loop. A file that was just written and is unchanged is not read. */
  async verify({ file, bytes }: CheckpointFile): Promise<string | null> {
    const path = join(this.#folder, file);
    const writtenAtMs = this.#writtenAtMs.get(file);
    if (writtenAtMs !== undefined && Date.now() - writtenAtMs < CACHED_MS) {
      const [found] = await Promise.allSettled([stat(path)]);
      if (found.status === "fulfilled" && found.value.size === bytes && found.value.mtimeMs === writtenAtMs)
        return null;
    }
    return checkpointDamageInSteps(path);
  }

  /** Writes a durable copy. `copyFile` is not used, because some file systems would let both files share their blocks. */
  async copy({ file }: CheckpointFile): Promise<void> {
    const path = join(this.#folder, copyOf(file));
    try {
      const source = createReadStream(join(this.#folder, file), { highWaterMark: COPIED_AT_ONCE_BYTES });
      await writeFile(path + UNFINISHED, source, { flush: true });
      await rename(path + UNFINISHED, path);
      await syncFolder(this.#folder);
    } finally {
      await rm(path + UNFINISHED, { force: true });
    }
  }

  /** Replaces a damaged file by its copy, if it has an intact one. If a crash undoes the rename, the next start repeats it. */
  repair({ file }: CheckpointFile): boolean {
    const copy = join(this.#folder, copyOf(file));
    if (checkpointDamage(copy) !== null) return false;
    renameSync(copy, join(this.#folder, file));
    return true;
  }

  /** Why a file is of no use, with its path; null when it can be read. */
  damage({ file }: CheckpointFile): string | null {
    return checkpointDamage(join(this.#folder, file));
  }

  read({ file }: CheckpointFile): Iterable<Uint8Array> {
    return readCheckpoint(join(this.#folder, file));
  }

  /** Never rejects. */
  remove(file: string): Promise<void> {
    this.#writtenAtMs.delete(file);
    const removal = rm(join(this.#folder, file), { force: true }).catch(this.#onFailure);
    this.#track(removal);
    return removal;
  }

  /** Waits for what is under way. */
  async idle(): Promise<void> {
    while (this.#open.size > 0) await Promise.allSettled([...this.#open]);
  }

  #track(work: Promise<unknown>): void {
    this.#open.add(work);
    void work.finally(() => this.#open.delete(work));
  }
}

/** Writes one file, slice by slice, in a chain of its own. */
class FileWriter implements CheckpointWriter {
  readonly #folder: string;
  readonly #file: string;
  readonly #keptOf: (bytes: number, modifiedAtMs: number) => KeptFile;
  readonly #open: Set<Promise<unknown>>;
  readonly #onEnded: () => void;
  #encoder: Promise<{ readonly encoder: CheckpointEncoder; close(): Promise<void> }>;
  #tail: Promise<void> = Promise.resolve();
  #waitingBytes = 0;
  #modifiedAtMs = 0;
  #ended = false;
  #abandoned = false;

  constructor(
    folder: string,
    file: string,
    keptOf: (bytes: number, modifiedAtMs: number) => KeptFile,
    open: Set<Promise<unknown>>,
    room: Promise<void>,
    onEnded: () => void,
  ) {
    this.#folder = folder;
    this.#file = file;
    this.#keptOf = keptOf;
    this.#open = open;
    this.#onEnded = onEnded;
    this.#encoder = room.then(() => this.#create());
    this.#chain(async () => void (await this.#encoder));
  }

  write(slice: Uint8Array): void | Promise<void> {
    this.#waitingBytes += slice.length;
    const written = this.#chain(async () => {
      if (this.#abandoned) return;
      await (await this.#encoder).encoder.write(slice);
      this.#waitingBytes -= slice.length;
    });
    return this.#waitingBytes > WAITING_BYTES_MAX ? written : undefined;
  }

  finish(done: (error: Error | null, kept: KeptCheckpoint | null) => void): void {
    this.#ended = true;
    const finished = this.#chain(() => this.#finish()).finally(this.#onEnded);
    finished.then(
      () =>
        void this.#encoder.then(({ encoder }) => done(null, this.#keptOf(encoder.bytes, this.#modifiedAtMs))),
      (error: unknown) => {
        this.#dispose();
        done(error instanceof Error ? error : new Error(String(error)), null);
      },
    );
  }

  abandon(): void {
    if (this.#ended) return;
    this.#ended = true;
    this.#abandoned = true;
    this.#onEnded();
    this.#dispose();
  }

  async #create(): Promise<{ readonly encoder: CheckpointEncoder; close(): Promise<void> }> {
    const file = await open(join(this.#folder, this.#file + UNFINISHED), "w");
    return { encoder: new CheckpointEncoder(file), close: () => file.close() };
  }

  async #finish(): Promise<void> {
    const { encoder, close } = await this.#encoder;
    await encoder.finish();
    await close();
    const path = join(this.#folder, this.#file);
    await rename(path + UNFINISHED, path);
    this.#modifiedAtMs = (await stat(path)).mtimeMs;
    await syncFolder(this.#folder);
  }

  /** Closes and removes the file, however far it came, for no record names it; what will not go is swept at the next start. */
  #dispose(): void {
    const path = join(this.#folder, this.#file);
    const work = this.#tail
      .catch(() => {})
      .then(async () => (await this.#encoder).close())
      .catch(() => {})
      .then(() => Promise.all([path + UNFINISHED, path].map((each) => rm(each, { force: true }))))
      .then(() => {})
      .catch(() => {});
    this.#track(work);
  }

  /** One after the other; after a failure nothing more. */
  #chain(step: () => Promise<void>): Promise<void> {
    const work = this.#tail.then(step);
    this.#tail = work;
    this.#track(work);
    return work;
  }

  #track(work: Promise<unknown>): void {
    this.#open.add(work);
    // Whoever waits for it hears of a failure; here it only ends.
    work.then(
      () => this.#open.delete(work),
      () => this.#open.delete(work),
    );
  }
}

/** A renamed file is found after a crash only when its folder is synced, too. Windows cannot sync a folder; NTFS journals its names. */
export async function syncFolder(folder: string): Promise<void> {
  if (process.platform === "win32") return;
  const handle = await open(folder, "r");
  try {
    await handle.sync();
  } finally {
    await handle.close();
  }
}
