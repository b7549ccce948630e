/**
 * Applies the replication stream of one primary in batches. A batch ends only between *units*, which are single commands
 * and whole transactions of the source, unless one unit exceeds Crema's limits for a transaction.
 */
import { DATABASES } from "../base/databases.ts";
import { Batch, type Write } from "./batch.ts";
import type { CheckpointWriter } from "./checkpoint.ts";
import { ImportFailed, quoted } from "./failures.ts";
import type { StreamedCommand } from "./replication-link.ts";
import type { Client } from "./resp/client.ts";
import type { Command } from "./resp/connection.ts";
import { resharded } from "./source.ts";
import { translated, UnsupportedWrite } from "./translation.ts";

export interface ApplierDeps {
  readonly target: Client;
  readonly writer: CheckpointWriter;
  readonly skipsUnsupported: boolean;
  /** Deletes the keys of this primary; null if it is the only one. */
  readonly clearOwnKeys: (() => Promise<void>) | null;
  /** Counts a command of the source that was translated or left out. */
  onWrite(name: string, isSkipped: boolean): void;
}

const SLOT_MIGRATION = new Set(["RESTORE-ASKING", "TRIMSLOTS", "CLUSTER"]);
/** Their work grows with the stored data, and a transaction has one limit for all its commands. */
const EXPENSIVE = /STORE$|^(SORT|COPY|BITOP|GEORADIUS.*|PFMERGE|FUNCTION|SWAPDB|FLUSH.*)$/;
const NAMES_MAX = 1_000;

export class StreamApplier {
  readonly #deps: ApplierDeps;
  /** By name: whether Crema has the command. */
  readonly #isKnown = new Map<string, boolean>();
  /** Whole units, and the position after them. */
  #batch = new Batch();
  #position: { readonly offset: number; readonly database: number };
  /** The writes of the current unit that are not committed. */
  #unit = new Batch();
  /** How many writes the current unit has had, and how many of them an earlier run has applied. */
  #unitWrites = 0;
  #writesDone: number;
  #database: number;
  #isInTransaction = false;
  #endsBatch = false;

  /** The stream must continue at the writer's checkpoint. */
  constructor(deps: ApplierDeps) {
    const { offset, database, writesDone } = deps.writer.checkpoint;
    this.#deps = deps;
    this.#position = { offset, database };
    this.#database = database;
    this.#writesDone = writesDone;
  }

  /** Resolves when all units that `commands` complete are committed. */
  async apply(commands: readonly StreamedCommand[]): Promise<void> {
    for (const { args, offset } of commands) {
      const name = (args[0] as string).toUpperCase();
      if (name === "SELECT") this.#database = Number(args[1]);
      else if (name === "MULTI" || name === "EXEC") this.#isInTransaction = name === "MULTI";
      else await this.#addCommand(args.with(0, name));
      if (!this.#isInTransaction) await this.#endUnit(offset);
    }
    await this.#commitBatch();
  }

  async #addCommand(command: Command): Promise<void> {
    const { writer, clearOwnKeys, skipsUnsupported, onWrite } = this.#deps;
    const name = command[0] as string;
    if (SLOT_MIGRATION.has(name)) throw resharded();
    if (clearOwnKeys !== null && name.startsWith("FLUSH")) return await this.#flushOwnKeys(clearOwnKeys);
    // These cannot share a transaction with a cross-shard command.
    if (name === "SWAPDB" || name === "FUNCTION") await this.#commitBatch();
    // The checkpoint must not move to another database. The end of the batch writes it again.
    if (name === "SWAPDB") await this.#add({ database: 0, args: ["DEL", writer.key] });
    try {
      let isWrite = false;
      for (const args of translated(command, Date.now())) {
        const database = name === "FLUSHALL" || name === "FUNCTION" || name === "SWAPDB" ? 0 : this.#database;
        if (database >= DATABASES) throw new UnsupportedWrite(`a database above ${DATABASES - 1}`);
        if (!(this.#isKnown.get(args[0] as string) ?? (await this.#lookUp(args[0] as string))))
          throw new UnsupportedWrite("this command");
        await this.#add({ database, args });
        isWrite = true;
      }
      if (isWrite) onWrite(name, false);
      this.#endsBatch ||= EXPENSIVE.test(name);
    } catch (error) {
      if (!(error instanceof UnsupportedWrite)) throw error;
      if (skipsUnsupported) return onWrite(name, true);
      await this.#commitBatch();
      throw new ImportFailed(
        `the source ran ${quoted(command.slice(0, 2).join(" "))}, but Crema does not support ${error.message}. ` +
          "Add --skip-unsupported to continue without such writes",
      );
    }
  }

  async #add(write: Write): Promise<void> {
    if (this.#unitWrites++ < this.#writesDone || this.#unit.add(write)) return;
    await this.#commitPartOfUnit(this.#unitWrites - 1);
    this.#deps.target.session.notify(
      "a command or transaction of the source is too large to be atomic on Crema; applying it in parts",
    );
    this.#unit.add(write);
  }

  /** FLUSHALL on one primary of a Redis Cluster. It counts as one write, and is repeated if it is interrupted. */
  async #flushOwnKeys(clearOwnKeys: () => Promise<void>): Promise<void> {
    if (this.#unitWrites++ < this.#writesDone) return;
    await this.#commitPartOfUnit(this.#unitWrites - 1);
    await clearOwnKeys();
    this.#deps.onWrite("FLUSHALL", false);
  }

  async #commitPartOfUnit(writesDone: number): Promise<void> {
    await this.#commitBatch();
    await this.#deps.writer.commit(this.#unit.writes, { writesDone });
    this.#unit = new Batch();
  }

  async #endUnit(offset: number): Promise<void> {
    if (!this.#batch.addAll(this.#unit)) {
      await this.#commitBatch();
      this.#batch.addAll(this.#unit);
    }
    this.#position = { offset, database: this.#database };
    this.#unit = new Batch();
    this.#unitWrites = 0;
    this.#writesDone = 0;
    if (this.#batch.isFull || this.#endsBatch) await this.#commitBatch();
  }

  async #commitBatch(): Promise<void> {
    const { writer } = this.#deps;
    if (this.#position.offset === writer.checkpoint.offset) return;
    await writer.commit(this.#batch.writes, { ...this.#position, writesDone: 0 });
    this.#batch = new Batch();
    this.#endsBatch = false;
  }

  async #lookUp(name: string): Promise<boolean> {
    const [entry] = (await this.#deps.target.call("COMMAND", "INFO", name)) as unknown[];
    if (this.#isKnown.size < NAMES_MAX) this.#isKnown.set(name, entry !== null);
    return entry !== null;
  }
}
