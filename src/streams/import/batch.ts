/** The writes of one transaction on Crema, and how large it may become. */
import type { Command } from "./resp/connection.ts";

export interface Write {
  readonly database: number;
  /** The command and its arguments. The command's name is in upper case. */
  readonly args: Command;
}

/** A batch of this size is sent. Larger ones are hardly faster, and hold their key locks longer. */
const ARGUMENTS_TARGET = 12_000;
const BYTES_TARGET = 1024 * 1024;
/** A batch's hard limits. They leave space for the checkpoint below every release's transaction limits, 100,000 arguments and 24 MiB. */
const ARGUMENTS_MAX = 99_000;
const BYTES_MAX = 22 * 1024 * 1024;
/** The overhead that is counted for each argument besides its length. */
const ARGUMENT_BYTES = 16;

export class Batch<Item extends Write = Write> {
  readonly writes: Item[] = [];
  #arguments = 0;
  #bytes = 0;

  get isFull(): boolean {
    return this.#arguments >= ARGUMENTS_TARGET || this.#bytes >= BYTES_TARGET;
  }

  /** Adds `write`, or returns false if it does not fit. An empty batch accepts any write. */
  add(write: Item): boolean {
    const selects = write.database === this.writes.at(-1)?.database ? 0 : 2;
    const count = this.#arguments + write.args.length + selects;
    let bytes = this.#bytes;
    for (const arg of write.args) bytes += arg.length + ARGUMENT_BYTES;
    if (this.writes.length > 0 && (count > ARGUMENTS_MAX || bytes > BYTES_MAX)) return false;
    this.writes.push(write);
    this.#arguments = count;
    this.#bytes = bytes;
    return true;
  }

  /** Adds all writes of `other`, or returns false and adds none. */
  addAll(other: Batch<Item>): boolean {
    const fits =
      this.#arguments + other.#arguments <= ARGUMENTS_MAX && this.#bytes + other.#bytes <= BYTES_MAX;
    if (!fits && this.writes.length > 0) return false;
    for (const write of other.writes) this.add(write);
    return true;
  }
}

/** The commands for `writes`, which begin and end in database 0. */
export function withSelects(writes: readonly Write[]): Command[] {
  const commands: Command[] = [];
  let selected = 0;
  for (const { database, args } of writes) {
    if (database !== selected) commands.push(["SELECT", `${database}`]);
    selected = database;
    commands.push(args);
  }
  if (selected !== 0) commands.push(["SELECT", "0"]);
  return commands;
}
