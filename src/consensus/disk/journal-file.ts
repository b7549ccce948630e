/**
 * The file in which a node marks the log entry that it is replaying. It lies beside the log and is archived with it.
 * A failure to use it is logged once and costs only the attribution of a crash. @see host/quarantine/apply-journal.ts
 */
import { closeSync, constants, existsSync, fdatasyncSync, openSync, readFileSync, writeSync } from "node:fs";
import { join } from "node:path";
import { getHeapStatistics } from "node:v8";
import type { JournalFile } from "../log-store/log-store.ts";

export class DiskJournalFile implements JournalFile {
  readonly environment: string;
  readonly #path: string;
  readonly #warn: (message: string) => void;
  #descriptor: number | null = null;
  #hasWarned = false;
  #closed = false;

  constructor(logPath: string, release: string, warn: (message: string) => void) {
    this.environment = `${release} ${process.version} ${getHeapStatistics().heap_size_limit}`;
    this.#path = join(logPath, "applying");
    this.#warn = warn;
  }

  read(): Uint8Array {
    return (
      this.#attempt(() => (existsSync(this.#path) ? readFileSync(this.#path) : undefined)) ??
      new Uint8Array(0)
    );
  }

  write(bytes: Uint8Array, offset: number): void {
    this.#attempt(() => {
      this.#descriptor ??= openSync(this.#path, constants.O_WRONLY | constants.O_CREAT, 0o600);
      writeSync(this.#descriptor, bytes, 0, bytes.length, offset);
    });
  }

  sync(): void {
    const descriptor = this.#descriptor;
    if (descriptor !== null) this.#attempt(() => fdatasyncSync(descriptor));
  }

  close(): void {
    const descriptor = this.#descriptor;
    if (descriptor !== null) this.#attempt(() => closeSync(descriptor));
    this.#closed = true;
  }

  #attempt<Result>(action: () => Result): Result | undefined {
    if (this.#closed) return undefined;
    try {
      return action();
    } catch (error) {
      if (!this.#hasWarned)
        this.#warn(
          `cannot use ${this.#path}; a log entry that crashes the process may go undetected: ${String(error)}`,
        );
      this.#hasWarned = true;
      return undefined;
    }
  }
}
