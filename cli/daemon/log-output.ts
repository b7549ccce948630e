/**
 * Where the lines of the log go. A node must go on without its log: a line that cannot be written, or not now, is counted, never thrown, and
 * never waited for. How many are missing is said as soon as there is a way again.
 *
 * A file is written at once, so that the last words of a dying process are not lost. A pipe, a socket or a terminal takes what it can; what
 * its reader has not taken waits, up to a limit.
 */
import { writeSync } from "node:fs";
import { Socket } from "node:net";

/** What waits for a slow reader, at most. */
const WAITING_BYTES_MAX = 1024 * 1024;

export interface Missing {
  readonly lines: number;
  /** Why the last of them could not be written, for people. */
  readonly reason: string;
}

/** Takes one line, with its end, or throws. */
export type WriteLine = (line: string) => void;

export class LogOutput {
  readonly #write: WriteLine;
  #missing = 0;
  #reason = "";
  #telling = false;
  /** Hears once that lines are missing, after one could be written again. May write. */
  onMissing: (missing: Missing) => void = () => {};

  constructor(write: WriteLine) {
    this.#write = write;
  }

  write(line: string): void {
    try {
      this.#write(line);
    } catch (error) {
      this.#missing++;
      this.#reason = error instanceof Error ? error.message : String(error);
      return;
    }
    if (this.#missing === 0 || this.#telling) return;
    const missing = { lines: this.#missing, reason: this.#reason };
    this.#missing = 0;
    this.#telling = true;
    this.onMissing(missing);
    this.#telling = false;
  }
}

/** Writes to the standard output of this process, whatever that is. */
export function toStandardOutput(): WriteLine {
  const { stdout } = process;
  // What nobody hears is thrown, and would end the process: the reader of a pipe has gone, say.
  process.stderr.on("error", () => {});
  if (!(stdout instanceof Socket)) return toFile(1);
  let failure: Error | null = null;
  stdout.on("error", (error) => {
    failure = error;
  });
  // Terminals are written at once by default, and a terminal that is held (Ctrl-S) would hold the node.
  if (stdout.isTTY) (stdout as unknown as TerminalStream)._handle?.setBlocking?.(false);
  return (line) => {
    if (failure !== null) throw failure;
    if (stdout.writableLength > WAITING_BYTES_MAX) throw new Error("the log reader is too slow");
    stdout.write(line);
  };
}

/** What Node.js has behind a terminal. */
interface TerminalStream {
  readonly _handle?: { setBlocking?(blocking: boolean): void };
}

/** `write`: that of `node:fs`, but for tests. */
export function toFile(
  file: number,
  write: (file: number, bytes: Uint8Array) => number = writeSync,
): WriteLine {
  /** The last line was written by half: the next one must not stand behind it. */
  let isTorn = false;
  return (line) => {
    let left: Uint8Array = Buffer.from(isTorn ? `\n${line}` : line);
    const { length } = left;
    try {
      while (left.length > 0) left = left.subarray(write(file, left));
      isTorn = false;
    } catch (error) {
      isTorn ||= left.length < length;
      throw error;
    }
  };
}
