/**
 * Applies the replication stream of one primary, or an append-only file, in batches. A batch ends only between *units*, which are single commands
 * and whole transactions of the source, unless one unit exceeds Crema's limits for a transaction.
 */
import { DATABASES } from "../../foundation/base/databases.ts";
import { Batch, type Write } from "./batch.ts";
import { isKnownWrite } from "./key-uses.ts";
import type { StreamedCommand } from "./replication-link.ts";
import type { Command } from "./resp/connection.ts";
import { slotsMovedError } from "./source.ts";
import {
  APPLIED_IN_PARTS,
  type CommitterDeps,
  StreamCommitter,
  type StreamWrite,
} from "./stream-committer.ts";
import { translated, UnsupportedWrite } from "./translation.ts";
import type { SourceWrite } from "./write-screen.ts";

export interface ApplierDeps extends CommitterDeps {
  /** Deletes the keys of this primary; null if it is the only one. */
  readonly clearOwnKeys: (() => Promise<void>) | null;
  /** Reports each translated write, before it is committed. */
  onWrite(write: Write): void;
}

const SLOT_MIGRATION = new Set(["RESTORE-ASKING", "TRIMSLOTS", "CLUSTER"]);
/** Commands that end a batch: their work grows with the stored data, and a transaction has one limit for all its commands. */
const EXPENSIVE = /STORE$|^(SORT|COPY|BITOP|GEORADIUS.*|PFMERGE|FUNCTION|SWAPDB|FLUSH.*)$/;

export class StreamApplier {
  readonly #deps: ApplierDeps;
  readonly #committer: StreamCommitter;
  /** Whole units, and the position after them. */
  #batch = new Batch<StreamWrite>();
  #position: { readonly offset: number; readonly database: number };
  /** The writes of the current unit that are not committed. */
  #unit = new Batch<StreamWrite>();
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
    this.#committer = new StreamCommitter(deps);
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
    const { clearOwnKeys } = this.#deps;
    const name = command[0] as string;
    if (clearOwnKeys !== null && SLOT_MIGRATION.has(name)) throw slotsMovedError();
    if (clearOwnKeys !== null && name.startsWith("FLUSH")) return await this.#flushOwnKeys(clearOwnKeys);
    // These cannot share a transaction with a cross-shard command.
    if (name === "SWAPDB" || name === "FUNCTION") await this.#commitBatch();
    const database = name === "FLUSHALL" || name === "FUNCTION" || name === "SWAPDB" ? 0 : this.#database;
    try {
      for (const args of translated(command, Date.now())) await this.#add({ database, args });
    } catch (error) {
      if (!(error instanceof UnsupportedWrite)) throw error;
      await this.#add({ database, args: command, unsupported: error.message });
    }
    this.#endsBatch ||= EXPENSIVE.test(name);
  }

  async #add(source: SourceWrite): Promise<void> {
    const write = { ...source, before: { ...this.#position, writesDone: this.#unitWrites } };
    const { writesDone } = write.before;
    this.#unitWrites += countedWrites(write);
    this.#deps.onWrite(write);
    if (writesDone < this.#writesDone || this.#unit.add(write)) return;
    await this.#commitPartOfUnit(writesDone);
    this.#deps.notify(APPLIED_IN_PARTS);
    this.#unit.add(write);
  }

  /** FLUSHALL on one primary of a Redis Cluster. It counts as one write, and is repeated if it is interrupted. */
  async #flushOwnKeys(clearOwnKeys: () => Promise<void>): Promise<void> {
    if (this.#unitWrites++ < this.#writesDone) return;
    await this.#commitPartOfUnit(this.#unitWrites - 1);
    await clearOwnKeys();
    this.#deps.onWrite({ database: 0, args: ["FLUSHALL"] });
  }

  async #commitPartOfUnit(writesDone: number): Promise<void> {
    await this.#commitBatch();
    await this.#committer.commit(this.#unit.writes, { ...this.#position, writesDone });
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
    await this.#committer.commit(this.#batch.writes, { ...this.#position, writesDone: 0 });
    this.#batch = new Batch();
    this.#endsBatch = false;
  }
}

/** How much a write adds to `Checkpoint.writesDone`. This is part of the stored format, which release 0.3.0 shares. */
function countedWrites({ database, args: [name = ""], unsupported }: SourceWrite): number {
  if (unsupported !== undefined || database >= DATABASES || !isKnownWrite(name)) return 0;
  return name === "SWAPDB" ? 2 : 1;
}
