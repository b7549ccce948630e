/**
 * Exactly-once writes to Crema. Each batch is a transaction that also replaces a checkpoint key, on the condition that the
 * key is unchanged. After a lost reply the checkpoint shows whether the batch was applied, and a delayed duplicate fails
 * its condition. So does the next batch of an importer that another one has replaced.
 */
import { randomUUID } from "node:crypto";
import { type Write, withSelects } from "./batch.ts";
import { ImportFailed, quoted, Unavailable } from "./failures.ts";
import type { Client } from "./resp/client.ts";
import type { Command, Connection } from "./resp/connection.ts";
import { accepted } from "./resp/endpoint.ts";
import { type Reply, ReplyError } from "./resp/reply-parser.ts";

export interface Checkpoint {
  /**
   * `snapshot`: an import without --follow. The others belong to one with it: `copying` the full sync, `following` the
   * stream, `diverged` after a failed write, and `finishing` once the cut-over has begun.
   */
  readonly phase: "snapshot" | "copying" | "following" | "diverged" | "finishing";
  /** `Source.layout`, with one word for each checkpoint of the import. */
  readonly layout: string;
  readonly replicationId: string;
  /** The stream is applied up to here, where `database` is selected. */
  readonly offset: number;
  readonly database: number;
  /** Writes after `offset` that are applied too: the first part of a command or transaction that is too large for one batch. */
  readonly writesDone: number;
  /** A key of the snapshot of which only some members are written. */
  readonly partialKey: readonly [database: number, name: string] | null;
  /** Whether any hash field was given an expiry. */
  readonly hasFieldExpiry: boolean;
}

interface StoredCheckpoint extends Checkpoint {
  /** Unique for each commit. */
  readonly commit: string;
}

export interface Transaction {
  readonly writes: readonly Write[];
  readonly change: Partial<Checkpoint>;
}

/** Another importer has taken over. */
export class Superseded extends ImportFailed {}

const KEY_PREFIX = "crema:import:";
const CONFLICTS_MAX = 100;
const INITIAL: Checkpoint = {
  phase: "snapshot",
  layout: "all",
  replicationId: "",
  offset: 0,
  database: 0,
  writesDone: 0,
  partialKey: null,
  hasFieldExpiry: false,
};

/** In database 0. `index`: of the primary. */
export function checkpointKey(index: number): string {
  return `${KEY_PREFIX}${index}`;
}

export function isCheckpointKey(database: number, key: string): boolean {
  return database === 0 && key.startsWith(KEY_PREFIX);
}

export async function readCheckpoint(target: Client, index: number): Promise<Checkpoint | null> {
  return parsed(await target.call("GET", checkpointKey(index)));
}

export class CheckpointWriter {
  readonly key: string;
  readonly #target: Client;
  #stored: StoredCheckpoint | null = null;

  private constructor(target: Client, index: number) {
    this.key = checkpointKey(index);
    this.#target = target.fork();
  }

  /** Takes over the checkpoint of primary `index`, or creates it from `initial`. */
  static async claim(target: Client, index: number, initial: Partial<Checkpoint>): Promise<CheckpointWriter> {
    const writer = new CheckpointWriter(target, index);
    await writer.#transact(true, async () => ({
      writes: [],
      change: writer.#stored === null ? initial : {},
    }));
    return writer;
  }

  /** As of the last commit. */
  get checkpoint(): Checkpoint {
    return this.#stored ?? INITIAL;
  }

  /** One commit at a time. Throws `ImportFailed`; unless the phase is then `diverged`, nothing was applied. */
  commit(writes: readonly Write[], change: Partial<Checkpoint> = {}): Promise<void> {
    return this.#transact(false, async () => ({ writes, change }));
  }

  /** Like {@link commit}. `prepare` runs before each attempt and may watch further keys; it must leave database 0 selected. */
  commitPrepared(prepare: (connection: Connection) => Promise<Transaction>): Promise<void> {
    return this.#transact(false, prepare);
  }

  async remove(): Promise<void> {
    await this.#target.call("DEL", this.key);
    this.#target.close();
  }

  async #transact(
    takesOver: boolean,
    prepare: (connection: Connection) => Promise<Transaction>,
  ): Promise<void> {
    const commit = randomUUID();
    const failure = await this.#target.attempt(async (connection) => {
      for (let conflicts = 0; conflicts < CONFLICTS_MAX; conflicts++) {
        const [, text] = await connection.callAll([
          ["WATCH", this.key],
          ["GET", this.key],
        ]);
        const stored = parsed(text);
        if (!takesOver && stored?.commit !== commit && stored?.commit !== this.#stored?.commit)
          throw this.#lost(stored);
        this.#stored = stored;
        if (stored?.commit === commit) {
          await connection.callAll([["UNWATCH"]]);
          return null;
        }
        const { writes, change } = await prepare(connection);
        const hasFieldExpiry = this.checkpoint.hasFieldExpiry || writes.some(setsFieldExpiry);
        const next = { ...this.checkpoint, ...change, hasFieldExpiry, commit };
        const commands = [...withSelects(writes), ["SET", this.key, JSON.stringify(next)]];
        const replies = await execute(connection, commands);
        if (replies === null) continue;
        this.#stored = next;
        return firstFailure(commands, replies);
      }
      throw new Unavailable("other clients keep changing the keys that the import writes");
    });
    if (failure === null) return;
    const { phase } = this.checkpoint;
    if (phase === "snapshot" || phase === "finishing") throw new ImportFailed(failure);
    await this.commit([], { phase: "diverged" });
    throw new ImportFailed(
      `${failure}\nThe copy now differs from the source. Remove the cause and run again with --resync`,
    );
  }

  #lost(stored: Checkpoint | null): ImportFailed {
    if (stored !== null) return new Superseded("another crema import has taken over");
    return new ImportFailed(
      `the checkpoint ${this.key} is gone: it was deleted or evicted, or the import was finished`,
    );
  }
}

/** The replies; null if a watched key has changed. */
async function execute(
  connection: Connection,
  commands: readonly Command[],
): Promise<readonly Reply[] | null> {
  const replies = await connection.sendAll([["MULTI"], ...commands, ["EXEC"]]);
  const failedAt = replies.findIndex((reply) => reply instanceof ReplyError);
  if (failedAt >= 0) {
    const command = failedAt === 0 ? ["MULTI"] : (commands[failedAt - 1] ?? ["EXEC"]);
    accepted(replies[failedAt], commandLabel(command), connection.endpoint);
  }
  return replies.at(-1) as readonly Reply[] | null;
}

function firstFailure(commands: readonly Command[], replies: readonly Reply[]): string | null {
  for (const [at, reply] of replies.entries()) {
    if (!(reply instanceof ReplyError)) continue;
    const command = commands[at] as Command;
    // Each primary of a Redis Cluster sends its own deletion of a library.
    if (command[0] === "FUNCTION" && reply.message.includes("Library not found")) continue;
    return `Crema failed to apply ${commandLabel(command)}: ${reply.message}`;
  }
  return null;
}

function commandLabel([name = "", first]: Command): string {
  return first === undefined ? name : `${name} ${quoted(first)}`;
}

function setsFieldExpiry({ args: [name] }: Write): boolean {
  return name === "HPEXPIREAT" || name === "HSETEX";
}

function parsed(text: Reply | undefined): StoredCheckpoint | null {
  if (typeof text !== "string") return null;
  try {
    const value = JSON.parse(text);
    if (typeof value?.commit === "string") return value;
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error;
  }
  throw new ImportFailed(
    `a key that begins with ${KEY_PREFIX} holds ${quoted(text)}, which is not a checkpoint; rename it`,
  );
}
