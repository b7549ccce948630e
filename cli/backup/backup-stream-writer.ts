/**
 * A backup into a pipe, a device or standard output. What went there cannot be taken back, and a shard whose reading broke off has to be
 * read again: so each shard waits in a temporary file until all of it has arrived in order.
 */
import { type FileHandle, open } from "node:fs/promises";
import { tmpdir } from "node:os";
import { openUnlinkedFile } from "../../src/network/net/temporary-files.ts";
import { CommandFailed } from "../command-failed.ts";
import type { BackupSink } from "./backup-sink.ts";

const COPIED_BYTES = 1024 * 1024;

/** Resolves when `bytes` were taken. */
type Send = (bytes: Uint8Array) => Promise<void>;

export class BackupStreamWriter implements BackupSink {
  readonly #name: string;
  readonly #what: string;
  readonly #send: Send;
  readonly #closeOutput: () => Promise<void>;
  readonly #waiting: FileHandle;
  #waitingBytes = 0;
  #sentBytes = 0;
  #closed = false;

  private constructor(
    name: string,
    what: string,
    send: Send,
    closeOutput: () => Promise<void>,
    waiting: FileHandle,
  ) {
    this.#name = name;
    this.#what = what;
    this.#send = send;
    this.#closeOutput = closeOutput;
    this.#waiting = waiting;
  }

  static async toStandardOutput(what: string): Promise<BackupStreamWriter> {
    // A reader that has gone ends other commands quietly. Here each write tells it, because the backup is not complete.
    process.stdout.removeAllListeners("error").on("error", () => undefined);
    const send: Send = (bytes) =>
      new Promise((taken, failed) => {
        process.stdout.write(bytes, (error) => (error == null ? taken() : failed(error)));
      });
    return new BackupStreamWriter("standard output", what, send, async () => {}, await openUnlinkedFile());
  }

  /** A pipe waits here for its reader. */
  static async open(path: string, what: string): Promise<BackupStreamWriter> {
    const output = await open(path, "w").catch((error: unknown) => {
      throw unwritable(path, what, error);
    });
    const send: Send = async (bytes) => {
      for (let left = bytes; left.length > 0; )
        left = left.subarray((await output.write(left, 0, left.length, null)).bytesWritten);
    };
    return new BackupStreamWriter(path, what, send, () => output.close(), await openUnlinkedFile());
  }

  get length(): number {
    return this.#sentBytes + this.#waitingBytes;
  }

  async write(bytes: Uint8Array): Promise<void> {
    try {
      for (let left = bytes; left.length > 0; ) {
        const { bytesWritten } = await this.#waiting.write(left, 0, left.length, this.#waitingBytes);
        this.#waitingBytes += bytesWritten;
        left = left.subarray(bytesWritten);
      }
    } catch (error) {
      throw new CommandFailed(
        `cannot buffer the output in ${tmpdir()} (set TMPDIR to use another directory): ${reasonOf(error)}`,
        { cause: error },
      );
    }
  }

  rewind(): Promise<void> {
    this.#waitingBytes = 0;
    return Promise.resolve();
  }

  async settle(): Promise<void> {
    const buffer = Buffer.allocUnsafeSlow(COPIED_BYTES);
    for (let at = 0; at < this.#waitingBytes; ) {
      const wanted = Math.min(COPIED_BYTES, this.#waitingBytes - at);
      const { bytesRead } = await this.#waiting.read(buffer, 0, wanted, at);
      if (bytesRead === 0) throw new Error("buffered output can be read back");
      await this.#send(buffer.subarray(0, bytesRead)).catch((error: unknown) => {
        throw unwritable(this.#name, this.#what, error);
      });
      at += bytesRead;
    }
    this.#sentBytes += this.#waitingBytes;
    this.#waitingBytes = 0;
    await this.#waiting.truncate(0);
  }

  commit(): Promise<void> {
    return this.settle();
  }

  async close(): Promise<void> {
    if (this.#closed) return;
    this.#closed = true;
    await this.#waiting.close();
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
