/**
 * Files that a node reads at its start, and again whenever they change: certificates are renewed and passwords replaced while it runs.
 */
// @public
import { readFile, stat } from "node:fs/promises";
import { loadAtStart, reportAccepted } from "./accepted-files.ts";
import type { NodeLog } from "./node-log.ts";

/** Watching files would miss how Kubernetes replaces them, and a network share. */
const READ_AGAIN_MS = 5_000;
const GROUP_READS = 0o040;
/** Everybody reads or writes, or a group writes. */
const OPEN = 0o026;

export class FollowedFiles {
  readonly #paths: readonly string[];
  readonly #take: (contents: readonly Buffer[]) => void;
  readonly #log: NodeLog;
  #contents: readonly Buffer[] = [];
  /** Why they were not taken the last time; told once. */
  #problem: string | null = null;
  #timer: NodeJS.Timeout | null = null;

  private constructor(paths: readonly string[], take: (contents: readonly Buffer[]) => void, log: NodeLog) {
    this.#paths = paths;
    this.#take = take;
    this.#log = log;
  }

  /** `take` gets what is in `paths`, now and after each change; what it throws at is not taken. Rejects if that is so now. */
  static async open(
    paths: readonly string[],
    take: (contents: readonly Buffer[]) => void,
    log: NodeLog,
  ): Promise<FollowedFiles> {
    const files = new FollowedFiles(paths, take, log);
    await loadAtStart(paths, (contents) => {
      take(contents);
      files.#contents = contents;
    });
    files.#readLater();
    return files;
  }

  /** Takes what the files say now, if that has changed. */
  async readAgain(): Promise<void> {
    try {
      const contents = await this.#read();
      if (contents.every((content, at) => this.#contents[at]?.equals(content) === true)) return;
      this.#take(contents);
      this.#contents = contents;
      reportAccepted(this.#paths, contents);
      this.#problem = null;
      this.#log("info", `${this.#paths.join(", ")}: reloaded after a change`);
    } catch (error) {
      const problem = error instanceof Error ? error.message : String(error);
      if (problem !== this.#problem) this.#log("warn", `${problem}; the previous contents remain in effect`);
      this.#problem = problem;
    }
  }

  close(): void {
    if (this.#timer !== null) clearTimeout(this.#timer);
    this.#timer = null;
  }

  #read(): Promise<readonly Buffer[]> {
    return Promise.all(this.#paths.map((path) => readFile(path)));
  }

  #readLater(): void {
    this.#timer = setTimeout(() => {
      void this.readAgain().then(() => {
        if (this.#timer !== null) this.#readLater();
      });
    }, READ_AGAIN_MS).unref();
  }
}

/** Warns when others than its owner may read or change the file at `path`, which has something to hide. */
export async function warnIfOthersRead(path: string, log: NodeLog): Promise<void> {
  if (process.platform === "win32") return;
  // A restarted worker runs on inherited contents, even if the file is gone.
  const found = await stat(path).catch(() => null);
  if (found === null) return;
  const { mode, uid } = found;
  // What belongs to somebody else, as mounted secrets do, can only be read here because a group may.
  const tooMuch = uid === process.getuid?.() ? OPEN | GROUP_READS : OPEN;
  if ((mode & tooMuch) === 0) return;
  log("warn", `${path} is readable or writable by other users: run chmod 600`);
}
