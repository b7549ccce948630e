/** Writes the keys and libraries of an input to Crema. It parses the next batch while one is committed. */

import { held } from "../../foundation/base/import-keys.ts";
import type { KeyRecord, RdbKey } from "../../storage/rdb/rdb-records.ts";
import { TOO_LARGE } from "../../storage/rdb/value-parts.ts";
import { Batch, type Write, withSelects } from "./batch.ts";
import type { Census } from "./census.ts";
import { type CheckpointWriter, isAboutWrite, PartlyApplied, type Transaction } from "./checkpoint.ts";
import { ImportFailed, keyLabel, quoted, Refused } from "./failures.ts";
import type { InputRecord } from "./input/input.ts";
import { keyCommands } from "./key-commands.ts";
import type { StreamedCommand } from "./replication-link.ts";
import type { Connection } from "./resp/connection.ts";
import type { Key, Selection } from "./selection.ts";

export interface LoadOptions {
  /** The policy for keys and libraries that Crema already has. */
  readonly existing: "skip" | "overwrite";
  readonly selection: Selection;
  readonly skipsUnsupported: boolean;
  /** Whether expiry times are stored shifted, so that no key expires before the cut-over. See `held-expiry.ts`. */
  readonly holdsExpiry: boolean;
}

interface KeyWrite extends Write {
  /** The key that is written, or null for a function library. */
  readonly key: RdbKey | null;
}

/** A batch is sent at this many writes, because a connection watches at most 10,000 keys. */
const WRITES_MAX = 5_000;

export class SnapshotLoader {
  /** Keys that existed and were kept. */
  skipped = 0;
  /** The database that is selected where the replication stream continues. */
  streamDatabase = 0;
  /** Unsupported keys that supported commands can change. */
  readonly leftOut: Key[] = [];
  readonly #writer: CheckpointWriter;
  readonly #options: LoadOptions;
  readonly #census: Census;
  #batch = new Batch<KeyWrite>();
  #committing: Promise<void> = Promise.resolve();
  /** The key that the last committed batch left incomplete, whether it was written or skipped. */
  #continued: RdbKey | null = null;

  constructor(writer: CheckpointWriter, options: LoadOptions, census: Census) {
    this.#writer = writer;
    this.#options = options;
    this.#census = census;
  }

  /**
   * `onCommands` is called when all keys are committed. Throws `ImportFailed`, and what `records` throws. No commit is in flight
   * afterwards.
   */
  async load(
    records: AsyncIterable<InputRecord>,
    onCommands?: (commands: readonly StreamedCommand[]) => Promise<void>,
  ): Promise<void> {
    try {
      for await (const record of records) {
        if (record.type === "key") await this.#addKey(record);
        else if (record.type === "commands") {
          await this.#flush();
          await onCommands?.(record.commands);
        } else if (record.type !== "append-only") {
          this.#census.add(record);
          if (record.type === "library") await this.#addLibrary(record.source);
          else if (record.type === "property" && record.name === "repl-stream-db")
            this.streamDatabase = Math.max(0, Number(record.value));
        }
      }
      await this.#flush();
    } finally {
      await this.#committing;
    }
  }

  async #addKey(found: KeyRecord): Promise<void> {
    const { selection, holdsExpiry } = this.#options;
    const record = selection.select(found);
    if (record === null) return;
    this.#census.add(record);
    if (!this.#isWanted(record)) return;
    const { key, part, isFirst, isLast } = record;
    if (part === TOO_LARGE) this.leftOut.push([key.database, key.name]);
    let isBegun = !isFirst;
    for (const args of keyCommands(record, holdsExpiry ? held : (atMs) => atMs)) {
      const write = { database: key.database, args, key };
      if (!this.#batch.add(write)) {
        await this.#send(isBegun ? key : null);
        this.#batch.add(write);
      }
      isBegun = true;
    }
    if (this.#batch.isFull || this.#batch.writes.length >= WRITES_MAX) await this.#send(isLast ? null : key);
  }

  #isWanted(record: KeyRecord): boolean {
    const { key, part } = record;
    if (this.#census.isExpired(record)) return false;
    if (part.type === "unsupported" && !this.#options.skipsUnsupported)
      throw new ImportFailed(
        `${keyLabel(key.database, key.name)} cannot be imported: Crema does not support ${part.reason}. Add --skip-unsupported to leave such keys out`,
      );
    return true;
  }

  async #addLibrary(source: string): Promise<void> {
    await this.#flush();
    try {
      await this.#commit([{ database: 0, args: ["FUNCTION", "LOAD", "REPLACE", source], key: null }], null);
    } catch (error) {
      const [reply = ""] =
        error instanceof PartlyApplied
          ? error.errors.values()
          : error instanceof Refused
            ? [error.reply]
            : [];
      if (!isAboutWrite(reply)) throw error;
      const label = `the library ${quoted(source.split("\n")[0] ?? "")}`;
      if (!this.#options.skipsUnsupported)
        throw new ImportFailed(
          `${label} cannot be imported: ${reply}. Add --skip-unsupported to leave it out`,
        );
      this.#census.addUnsupported(reply, label);
    }
  }

  async #flush(): Promise<void> {
    await this.#send(null);
    await this.#committing;
  }

  /** Starts the commit of the batch. `incomplete`: its last key, if more of that follows. */
  async #send(incomplete: RdbKey | null): Promise<void> {
    const { writes } = this.#batch;
    if (writes.length === 0) return;
    this.#batch = new Batch();
    await this.#committing;
    this.#committing = this.#commit(writes, incomplete);
    // The failure is thrown where the promise is awaited next.
    this.#committing.catch(() => undefined);
  }

  async #commit(writes: readonly KeyWrite[], incomplete: RdbKey | null): Promise<void> {
    const continued = this.#continued;
    const skipsContinued = this.#writer.checkpoint.partialKey === null;
    let existing = new Set<RdbKey | null>();
    await this.#writer.commitPrepared(async (connection): Promise<Transaction> => {
      if (this.#options.existing === "skip") existing = await findExisting(connection, writes, continued);
      const isWritten = (key: RdbKey | null): boolean =>
        key !== null && key === continued ? !skipsContinued : !existing.has(key);
      const partialKey =
        incomplete !== null && isWritten(incomplete)
          ? ([incomplete.database, incomplete.name] as const)
          : null;
      const written = writes.filter(({ key }) => isWritten(key));
      const begun = written.filter(
        ({ key }, at) => key !== null && key !== (written[at - 1]?.key ?? continued),
      );
      return {
        writes: written,
        change: { partialKey, copiedKeys: this.#writer.checkpoint.copiedKeys + begun.length },
      };
    });
    existing.delete(null);
    this.skipped += existing.size;
    this.#continued = incomplete;
  }
}

/** The keys of `writes` that exist, and null if the library does. All are watched, so that a key created meanwhile is not overwritten. */
async function findExisting(
  connection: Connection,
  writes: readonly KeyWrite[],
  continued: RdbKey | null,
): Promise<Set<RdbKey | null>> {
  const [first] = writes;
  if (first?.key === null) {
    const name = /\bname=["']?(\w+)/.exec(first.args.at(-1) ?? "")?.[1] ?? "";
    const [found] = await connection.callAll([["FUNCTION", "LIST", "LIBRARYNAME", name]]);
    return new Set((found as unknown[]).length > 0 ? [null] : []);
  }
  const keys = [...new Set(writes.map(({ key }) => key as RdbKey))].filter((key) => key !== continued);
  const commands = withSelects(
    keys.flatMap(({ database, name }) => [
      { database, args: ["WATCH", name] },
      { database, args: ["EXISTS", name] },
    ]),
  );
  const counts = (await connection.callAll(commands)).filter((_, at) => commands[at]?.[0] === "EXISTS");
  return new Set(keys.filter((_, at) => counts[at] !== 0));
}
