/**
 * Exactly-once writes to Crema. Each batch is a transaction that also replaces a checkpoint key, on the condition that the
 * key is unchanged. After a lost reply the checkpoint shows whether the batch was applied, and a delayed duplicate fails
 * its condition. So does the next batch of an importer that another one has replaced.
 */
import { randomUUID } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { checkpointKey, IMPORT_HEARTBEAT_MS } from "../../foundation/base/import-keys.ts";
import { type Write, withSelects } from "./batch.ts";
import type { Evictions } from "./evictions.ts";
import { ImportFailed, quoted, Unavailable } from "./failures.ts";
import type { Client } from "./resp/client.ts";
import type { Command, Connection } from "./resp/connection.ts";
import { checkedReply } from "./resp/endpoint.ts";
import { type Reply, ReplyError } from "./resp/reply-parser.ts";
import { ALL_KEYS, type Key, type KeyFilter } from "./selection.ts";

export interface Checkpoint {
  /**
   * `snapshot`: an import of keys with their real expiry. In all other phases expiry is held: `copying` a full sync or an
   * append-only file, `following` the stream, `diverged` after a partly applied batch or an abandonment, and `finishing` once the cut-over has begun.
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
  readonly partialKey: Key | null;
  /** Whether any hash field was given an expiry. */
  readonly hasFieldExpiry: boolean;

  // Release 0.3.0 does not write the following fields.
  readonly filter: KeyFilter;
  /** Whether a `snapshot` import began on an empty cluster, as all others do. */
  readonly beganEmpty: boolean;
  /** The keys that the current snapshot has created. */
  readonly copiedKeys: number;
  /** Keys and writes that were left out as unsupported. */
  readonly skipped: number;
  /** Keys that the source has and Crema lacks, and whose further changes are therefore skipped. */
  readonly leftOut: readonly Key[];
  /** The highest offset that the source is known to have reached. */
  readonly sourceOffset: number;
  /** Whether the source was last seen as a replica without a link to its primary. */
  readonly isSourceCutOff: boolean;
  /** Why the copy lacks writes, if the other fields do not show it. */
  readonly gap: string | null;
  /** The number of differences that the last `--finish --verify` found. */
  readonly differences: number;
  /** The eviction counters of the nodes when the copy began; null if unknown. */
  readonly evictions: Evictions | null;
  /** The phase in which the cluster found the import abandoned, and resumed expiry. It counts only while `phase` is `diverged`. */
  readonly abandonedIn: Checkpoint["phase"] | null;
}

/** Why an abandoned import cannot continue. */
export const ABANDONED =
  "the import was silent for so long that the cluster has resumed the expiry of its keys, so later writes of the source may miss them";

/** Whether the cluster has resumed expiry, because no importer was running. */
export function isAbandoned(checkpoint: Checkpoint | null): boolean {
  return checkpoint?.phase === "diverged" && checkpoint.abandonedIn !== null;
}

interface StoredCheckpoint extends Checkpoint {
  /** A random id that is unique for each commit. */
  readonly commit: string;
  /** @see CheckpointWriter.keepAlive */
  readonly hasHeartbeat?: boolean;
}

export interface Transaction {
  readonly writes: readonly Write[];
  readonly change: Partial<Checkpoint>;
}

/** Another importer has taken over. */
export class Superseded extends ImportFailed {}

/** Some writes of a transaction have failed. The others, and the checkpoint, are applied. */
export class PartlyApplied extends ImportFailed {
  /** Crema's errors, by the arguments of the write. */
  readonly errors: ReadonlyMap<Command, string>;

  constructor(errors: ReadonlyMap<Command, string>) {
    const [[command, error] = [[], ""]] = errors;
    super(`Crema failed to apply ${commandLabel(command)}: ${error}`);
    this.errors = errors;
  }
}

/** A checkpoint is padded to a multiple of this size, because a full cluster refuses a value that grows. */
const PADDED_BYTES = 1024;
const LEFT_OUT_KEYS_MAX = 10_000;
const CONFLICTS_MAX = 100;
/** The checkpoint before the first write. */
export const INITIAL_CHECKPOINT: Checkpoint = {
  phase: "snapshot",
  layout: "all",
  replicationId: "",
  offset: 0,
  database: 0,
  writesDone: 0,
  partialKey: null,
  hasFieldExpiry: false,
  filter: ALL_KEYS,
  beganEmpty: false,
  copiedKeys: 0,
  skipped: 0,
  leftOut: [],
  sourceOffset: 0,
  isSourceCutOff: false,
  gap: null,
  differences: 0,
  evictions: null,
  abandonedIn: null,
};

export async function readCheckpoint(target: Client, index: number): Promise<Checkpoint | null> {
  return parseCheckpoint(await target.call("GET", checkpointKey(index)));
}

/** The checkpoints of an unfinished import by primary, with null for a missing one. Empty if there is no such import. */
export async function readCheckpoints(target: Client): Promise<readonly (Checkpoint | null)[]> {
  const first = await readCheckpoint(target, 0);
  const primaries = first?.layout.split(" ") ?? [];
  return await Promise.all(
    primaries.map((_, index) => (index === 0 ? first : readCheckpoint(target, index))),
  );
}

export class CheckpointWriter {
  readonly key: string;
  readonly #target: Client;
  #stored: StoredCheckpoint | null = null;
  #idle: Promise<unknown> = Promise.resolve();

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

  /** The checkpoint as of the last commit. */
  get checkpoint(): Checkpoint {
    return this.#stored ?? INITIAL_CHECKPOINT;
  }

  /** Commits run in the order of the calls. Throws `Refused` if nothing was applied, and {@link PartlyApplied}. */
  commit(writes: readonly Write[], change: Partial<Checkpoint> = {}): Promise<void> {
    return this.commitPrepared(async () => ({ writes, change }));
  }

  /** Like {@link commit}. `prepare` runs before each attempt and may watch further keys; it must leave database 0 selected. */
  commitPrepared(prepare: (connection: Connection) => Promise<Transaction>): Promise<void> {
    const committed = this.#idle.then(() => this.#transact(false, prepare));
    this.#idle = Promise.allSettled([committed]);
    return committed;
  }

  /** Rewrites the checkpoint whenever nothing else has, so that the cluster keeps holding expiry. Rejects on a failure or when `signal` aborts. */
  async keepAlive(signal: AbortSignal): Promise<never> {
    for (;;) {
      const before = this.#idle;
      await sleep(IMPORT_HEARTBEAT_MS, undefined, { signal });
      if (this.#idle === before) await this.commit([]);
    }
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
        const stored = parseCheckpoint(text);
        if (!takesOver && stored?.commit !== commit && stored?.commit !== this.#stored?.commit)
          throw this.#lostCheckpointError(stored);
        this.#stored = stored;
        if (stored?.commit === commit) {
          await connection.callAll([["UNWATCH"]]);
          return null;
        }
        const { writes, change } = await prepare(connection);
        const hasFieldExpiry = this.checkpoint.hasFieldExpiry || writes.some(setsFieldExpiry);
        const next = { ...this.checkpoint, ...change, hasFieldExpiry, commit, hasHeartbeat: true };
        // The checkpoint must not move to another database.
        const removal = writes.some(({ args }) => args[0] === "SWAPDB") ? [["DEL", this.key]] : [];
        const commands = [...removal, ...withSelects(writes), ["SET", this.key, encodeCheckpoint(next)]];
        const replies = await execute(connection, commands);
        if (replies === null) continue;
        this.#stored = next;
        return failureAmong(commands, replies);
      }
      throw new Unavailable("other clients keep changing the keys that the import writes");
    });
    if (failure !== null) throw failure;
  }

  #lostCheckpointError(stored: Checkpoint | null): ImportFailed {
    if (isAbandoned(stored)) return new ImportFailed(`${ABANDONED}. Run it again with --resync`);
    if (stored !== null) return new Superseded("another crema import has taken over");
    return new ImportFailed(
      `the checkpoint ${this.key} is gone: the import was finished, or a client of Crema deleted the key`,
    );
  }
}

/** Runs `commands` in a transaction. Returns their replies, or null if a watched key has changed. */
async function execute(
  connection: Connection,
  commands: readonly Command[],
): Promise<readonly Reply[] | null> {
  const replies = await connection.sendAll([["MULTI"], ...commands, ["EXEC"]]);
  const failedAt = replies.findIndex((reply) => reply instanceof ReplyError);
  if (failedAt >= 0) {
    const command = failedAt === 0 ? ["MULTI"] : (commands[failedAt - 1] ?? ["EXEC"]);
    checkedReply(replies[failedAt], commandLabel(command), connection.endpoint);
  }
  return replies.at(-1) as readonly Reply[] | null;
}

function failureAmong(commands: readonly Command[], replies: readonly Reply[]): PartlyApplied | null {
  const errors = new Map<Command, string>();
  for (const [at, reply] of replies.entries()) {
    if (!(reply instanceof ReplyError)) continue;
    const command = commands[at] as Command;
    // Each primary of a Redis Cluster sends its own deletion of a library.
    if (command[0] !== "FUNCTION" || !reply.message.includes("Library not found"))
      errors.set(command, reply.message);
  }
  return errors.size === 0 ? null : new PartlyApplied(errors);
}

/** Whether Crema's error is about the write itself, so that neither more memory nor more rights would help. */
export function isAboutWrite(reply: string): boolean {
  return /^(ERR|WRONGTYPE|CROSSSLOT|NOGROUP|BUSYGROUP|INVALIDOBJ) /.test(reply);
}

/** The name and first argument of a command, for a message. */
export function commandLabel([name = "", first]: Command): string {
  const label = quoted(name).slice(1, -1);
  return first === undefined ? label : `${label} ${quoted(first)}`;
}

function setsFieldExpiry({ args: [name] }: Write): boolean {
  return name === "HPEXPIREAT" || name === "HSETEX";
}

function encodeCheckpoint(checkpoint: StoredCheckpoint): string {
  if (checkpoint.leftOut.length > LEFT_OUT_KEYS_MAX)
    throw new ImportFailed(`the writes to more than ${LEFT_OUT_KEYS_MAX} keys would have to be skipped`);
  const text = JSON.stringify(checkpoint);
  return text.padEnd(Math.ceil(text.length / PADDED_BYTES) * PADDED_BYTES);
}

function parseCheckpoint(text: Reply | undefined): StoredCheckpoint | null {
  if (typeof text !== "string") return null;
  try {
    const value = JSON.parse(text);
    if (typeof value?.commit === "string") return { ...INITIAL_CHECKPOINT, ...value };
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error;
  }
  throw new ImportFailed(
    `a reserved key such as ${checkpointKey(0)} holds ${quoted(text)}, which is not a checkpoint; rename it`,
  );
}
