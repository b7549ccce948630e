/** A backup into a pipe, a device or standard output. Written bytes cannot be taken back; a reader recognises a backup that lacks its end. */
import { open } from "node:fs/promises";
import { CommandFailed } from "../command-failed.ts";
import type { BackupSink } from "./backup-sink.ts";

/** Resolves when `bytes` were taken. */
type Send = (bytes: Uint8Array) => Promise<void>;

export class BackupStreamWriter implements BackupSink {
  length = 0;
  readonly #name: string;
  readonly #what: string;
  readonly #send: Send;
  readonly #closeOutput: () => Promise<void>;
  #closed = false;

  private constructor(name: string, what: string, send: Send, closeOutput: () => Promise<void>) {
    this.#name = name;
    this.#what = what;
    this.#send = send;
    this.#closeOutput = closeOutput;
  }

  static toStandardOutput(what: string): BackupStreamWriter {
    // A reader that has gone ends other commands quietly. Here each write tells it, because the backup is not complete.
    process.stdout.removeAllListeners("error").on("error", () => undefined);
    const send: Send = (bytes) =>
      new Promise((taken, failed) => {
        process.stdout.write(bytes, (error) => (error == null ? taken() : failed(error)));
      });
    return new BackupStreamWriter("standard output", what, send, async () => {});
  }

  /** A pipe waits here for its reader. */
  static async open(path: string, what: string): Promise<BackupStreamWriter> {
    const output = await open(path, "w").catch((error: unknown) => {
      throw unwritable(path, what, error);
    });
    const send: Send = async (bytes) => {
      for (let left = bytes; left.length > 0;)
        left = left.subarray((await output.write(left, 0, left.length, null)).bytesWritten);
    };
    return new BackupStreamWriter(path, what, send, () => output.close());
  }

  async write(bytes: Uint8Array): Promise<void> {
    await this.#send(bytes).catch((error: unknown) => {
      throw unwritable(this.#name, this.#what, error);
    });
    this.length += bytes.length;
  }

  commit(): Promise<void> {
    return Promise.resolve();
  }

  async close(): Promise<void> {
    if (this.#closed) return;
    this.#closed = true;
    await this.#closeOutput();
  }
}

function unwritable(path: string, what: string, error: unknown): CommandFailed {
  if (error instanceof Error && "code" in error && error.code === "EPIPE")
    return new CommandFailed(`${path} was closed by its reader before the ${what} was complete`, {
      cause: error,
    });
  return new CommandFailed(`${path} cannot be written: ${reasonOf(error)}`, { cause: error });
}

function reasonOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}
