/**
 * Adapts the source's writes to a copy that lacks some keys: those outside the filter, and those that were left out as unsupported.
 * A key on Crema is either equal to the source's or absent. So a write that cannot be repeated deletes the keys that it changes,
 * and they stay left out until the source replaces or deletes them.
 */
import { DATABASES } from "../../foundation/base/databases.ts";
import { STRING_BYTES_MAX, VALUE_BYTES_MAX } from "../../foundation/base/limits.ts";
import { TOO_LARGE } from "../../storage/rdb/value-parts.ts";
import type { Write } from "./batch.ts";
import { ImportFailed } from "./failures.ts";
import { isKnownWrite, keyUsesOf } from "./key-uses.ts";
import type { Command } from "./resp/connection.ts";
import type { Key, Selection } from "./selection.ts";

/** A translated write of the source. */
export interface SourceWrite extends Write {
  /** The feature of the write that Crema does not support, if that is already known. */
  readonly unsupported?: string;
}

/** The result of screening a write. */
export interface Screened {
  /** The writes that Crema applies in place of the original. */
  readonly writes: readonly Write[];
  /** The unsupported feature, if a selected key is lost or a write to one is skipped for a new reason. */
  readonly unsupported?: string;
}

const NOTHING: Screened = { writes: [] };
const NOT_IMPORTED = "a write that takes data from a key that is not imported";
const MOVES_KEY = new Set(["RENAME", "RENAMENX", "MOVE"]);

/** Tracks the keys that are left out through a sequence of writes. */
export class WriteScreen {
  readonly #selection: Selection;
  #leftOut = new Map<string, Key>();

  constructor(selection: Selection, leftOut: readonly Key[]) {
    this.#selection = selection;
    this.#setLeftOut(leftOut);
  }

  /** The keys that are left out after the writes so far. */
  get leftOut(): readonly Key[] {
    return [...this.#leftOut.values()];
  }

  /** Adapts one write. Writes must be passed in the order of the stream. */
  screen(write: SourceWrite): Screened {
    const { database, args, unsupported } = write;
    const name = args[0] as string;
    if (name === "SWAPDB") return this.#swap(write);
    if (name === "FLUSHALL" || name === "FLUSHDB") {
      this.#setLeftOut(name === "FLUSHALL" ? [] : this.leftOut.filter((key) => key[0] !== database));
      return name === "FLUSHALL" || this.#hasDatabase(database) ? { writes: [write] } : NOTHING;
    }
    if (name === "FUNCTION")
      return unsupported === undefined ? { writes: [write] } : { writes: [], unsupported };
    if (isKnownWrite(name)) return this.#screenKeys(write);
    return mayChangeSelection(write, this.#selection)
      ? { writes: [], unsupported: unsupported ?? "this command" }
      : NOTHING;
  }

  #screenKeys(write: SourceWrite): Screened {
    const { read, written } = keyUsesOf(write);
    const name = write.args[0] as string;
    const problem = write.unsupported ?? (isTooLarge(write.args) ? TOO_LARGE.reason : undefined);
    if (problem === undefined && read.every(this.#isCopied) && written.every(this.#isStorable)) {
      if (this.#leftOut.size > 0) for (const key of written) this.#leftOut.delete(String(key));
      return { writes: [write] };
    }
    if (written.length === 0) return problem === undefined ? NOTHING : { writes: [], unsupported: problem };
    const parts = write.unsupported === undefined ? singleKeyParts(write, written) : null;
    if (parts !== null) return joined(parts.map((part) => this.#screenKeys(part)));
    if ((name === "DEL" || name === "UNLINK") && write.unsupported === undefined) return NOTHING;
    const removal = problem === undefined ? removalFromSource(write.args) : null;
    if (removal === null) return this.#leaveOut(written, problem ?? NOT_IMPORTED);
    return joined([
      this.#screenKeys({ ...write, args: removal }),
      this.#leaveOut(written.slice(1), NOT_IMPORTED),
    ]);
  }

  /** Leaves out the selected ones of `keys`. */
  #leaveOut(keys: readonly Key[], reason: string): Screened {
    return joined(
      keys.map((key) => {
        if (!this.#selection.includes(key) || this.#leftOut.has(String(key))) return NOTHING;
        const unsupported = this.#selection.unsupportedName(key);
        if (unsupported !== null) return { writes: [], unsupported };
        this.#leftOut.set(String(key), key);
        return { writes: [{ database: key[0], args: ["DEL", key[1]] }], unsupported: reason };
      }),
    );
  }

  #swap(write: Write): Screened {
    const [one, other] = [Number(write.args[1]), Number(write.args[2])];
    if (!this.#selection.includesDatabase(one) && !this.#selection.includesDatabase(other)) return NOTHING;
    // The keys that arrive are unknown, so they cannot be left out one by one.
    if (!this.#hasDatabase(one) || !this.#hasDatabase(other))
      throw new ImportFailed(
        `the source has swapped the databases ${one} and ${other}, which are not both imported`,
      );
    const swapped = (database: number): number =>
      database === one ? other : database === other ? one : database;
    this.#setLeftOut(this.leftOut.map(([database, name]) => [swapped(database), name]));
    return { writes: [write] };
  }

  #setLeftOut(keys: readonly Key[]): void {
    this.#leftOut = new Map(keys.map((key) => [String(key), key]));
  }

  #hasDatabase(database: number): boolean {
    return database < DATABASES && this.#selection.includesDatabase(database);
  }

  readonly #isStorable = (key: Key): boolean =>
    this.#selection.includes(key) && this.#selection.unsupportedName(key) === null;

  readonly #isCopied = (key: Key): boolean =>
    this.#isStorable(key) && (this.#leftOut.size === 0 || !this.#leftOut.has(String(key)));
}

/** False if `write` certainly changes no selected key. */
export function mayChangeSelection(write: Write, selection: Selection): boolean {
  const { database, args } = write;
  const name = args[0] as string;
  // Any argument of an unknown command may be a key, and a script may write any key.
  if (!isKnownWrite(name))
    return name.startsWith("EVAL") || args.some((arg) => selection.includes([database, arg]));
  const { written } = keyUsesOf(write);
  return written.length === 0 || written.some((key) => selection.includes(key));
}

function joined(parts: readonly Screened[]): Screened {
  return {
    ...parts.find(({ unsupported }) => unsupported !== undefined),
    writes: parts.flatMap(({ writes }) => writes),
  };
}

/** Equivalent writes with one key each; null if there are none. */
function singleKeyParts({ database, args }: Write, written: readonly Key[]): readonly Write[] | null {
  const [name, from = "", to = "", member = ""] = args;
  if (written.length === 1) return null;
  if (name === "DEL" || name === "UNLINK") return written.map(([, key]) => ({ database, args: [name, key] }));
  if (name === "MSET")
    return written.map((_, at) => ({ database, args: ["SET", ...args.slice(2 * at + 1, 2 * at + 3)] }));
  // Redis replicates only an SMOVE that has moved its member.
  if (name === "SMOVE")
    return [
      { database, args: ["SREM", from, member] },
      { database, args: ["SADD", to, member] },
    ];
  return null;
}

/** For a command that moves data, returns the command that removes it from the first key; otherwise null. */
function removalFromSource([name = "", key = "", , side = ""]: Command): Command | null {
  if (MOVES_KEY.has(name)) return ["DEL", key];
  if (name === "RPOPLPUSH") return ["RPOP", key];
  return name === "LMOVE" ? [side.toUpperCase() === "LEFT" ? "LPOP" : "RPOP", key] : null;
}

/** Whether a write exceeds a size limit. Such writes are never sent, because Crema might apply the rest of their transaction. */
function isTooLarge(args: Command): boolean {
  const [name, , offset, value = ""] = args;
  if (name === "SETBIT") return Number(offset) >= 8 * STRING_BYTES_MAX;
  if (name === "SETRANGE") return Number(offset) + value.length > STRING_BYTES_MAX;
  if (name !== "BITFIELD") return args.some(({ length }) => length > VALUE_BYTES_MAX);
  return args.some((type, at) => {
    if (at < 3 || !/^[iu]\d+$/i.test(type)) return false;
    const [bits, start = ""] = [Number(type.slice(1)), args[at + 1]];
    return (
      (start.startsWith("#") ? Number(start.slice(1)) * bits : Number(start)) + bits > 8 * STRING_BYTES_MAX
    );
  });
}
