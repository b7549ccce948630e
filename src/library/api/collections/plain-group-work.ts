/**
 * Does the work of a `for await` loop by single Redis commands, for a cluster without `SINCE.jobQueues`. It takes one job at a time, and polls.
 * A user without the right to XPENDING or XCLAIM neither keeps nor takes over jobs.
 */
import { CremaError } from "../../../foundation/base/errors.ts";
import {
  type GroupWorkOp,
  type GroupWorkReply,
  JOB_FLAGS,
  type JobChange,
  type JobTake,
  type TakenJob,
} from "../../../storage/shard/jobs/group-work.ts";
import { listOf } from "./collection.ts";
import type { CollectionCommands, Reply } from "./collection-commands.ts";
import { idOf } from "./stream-entry.ts";

const POLL_MS = 200;

export class PlainGroupWork {
  readonly #commands: () => CollectionCommands;
  /** The last of the consumer's earlier jobs that has been read again, or null once all have. */
  #resumedTo: string | null = "0";

  constructor(commands: () => CollectionCommands) {
    this.#commands = commands;
  }

  async apply(op: GroupWorkOp): Promise<GroupWorkReply> {
    const applied = await Promise.all(
      op.changes.map(async (change) => Number(await this.#change(op, change))),
    );
    if (op.take === null) return [applied, [], null];
    const job = await this.#take(op, op.take);
    const isDrained = job === null && this.#resumedTo === null;
    // The scan stays incomplete, so that the shard makes it after the upgrade.
    return [applied, job === null ? [] : [job], [isDrained ? POLL_MS : 0, null, null, null]];
  }

  async #change(
    { key, group, consumer, removes, atMs }: GroupWorkOp,
    { kind, id, deliveries }: JobChange,
  ): Promise<boolean> {
    if (kind === "acknowledge") {
      const reply = await this.#ask(
        removes ? ["xackdel", key, group, "ACKED", "IDS", "1", id] : ["xack", key, group, id],
      );
      return Number(removes ? listOf(reply)[0] : reply) > 0;
    }
    const rows = await this.#askIfAllowed(["xpending", key, group, id, id, "1", consumer]);
    if (rows === null || rows.length === 0) return rows === null;
    const terms = kind === "keep" ? [] : ["IDLE", String(atMs - 1), "RETRYCOUNT", String(deliveries - 1)];
    // A takeover since the read has reset the idle time, so the claim cannot take the entry back.
    await this.#askIfAllowed([
      "xclaim",
      key,
      group,
      consumer,
      String(listOf(rows[0])[2]),
      id,
      ...terms,
      "JUSTID",
    ]);
    return true;
  }

  async #take(op: GroupWorkOp, take: JobTake): Promise<TakenJob | null> {
    if (take.resumesBeforeMs !== null) {
      this.#resumedTo = "0";
      await this.#create(op, take.from || "0");
    }
    try {
      if (this.#resumedTo !== null) return await this.#readAgain(op, this.#resumedTo);
      const first = take.retries > 0 ? await this.#takeOver(op, take) : null;
      return (
        first ??
        jobOf(await this.#read(op, ">"), 1, 0) ??
        (take.retries > 0 ? null : await this.#takeOver(op, take))
      );
    } catch (error) {
      if (!hasText(error, "NOGROUP")) throw error;
      await this.#create(op, "0");
      return null;
    }
  }

  async #readAgain(op: GroupWorkOp, after: string): Promise<TakenJob | null> {
    const { key, group, consumer } = op;
    const entry = await this.#read(op, after);
    const id = entry === undefined ? null : idOf(entry);
    this.#resumedTo = id;
    if (id === null) return null;
    if (listOf(entry)[1] === null) {
      await this.#ask(["xack", key, group, id]);
      return null;
    }
    const [row] = (await this.#askIfAllowed(["xpending", key, group, id, id, "1", consumer])) ?? [];
    return jobOf(entry, row === undefined ? 2 : Number(listOf(row)[3]), 0);
  }

  async #takeOver({ key, group, consumer }: GroupWorkOp, { takeOverMs }: JobTake): Promise<TakenJob | null> {
    if (takeOverMs === 0) return null;
    const idleMs = String(takeOverMs);
    const [row] = (await this.#askIfAllowed(["xpending", key, group, "IDLE", idleMs, "-", "+", "1"])) ?? [];
    if (row === undefined) return null;
    const [entry] = (await this.#askIfAllowed(["xclaim", key, group, consumer, idleMs, idOf(row)])) ?? [];
    return jobOf(entry, Number(listOf(row)[3]) + 1, JOB_FLAGS.retry);
  }

  async #read({ key, group, consumer }: GroupWorkOp, after: string): Promise<Reply | undefined> {
    const found = await this.#ask([
      "xreadgroup",
      "GROUP",
      group,
      consumer,
      "COUNT",
      "1",
      "STREAMS",
      key,
      after,
    ]);
    return found === null ? undefined : listOf(listOf(found)[1])[0];
  }

  async #create({ key, group }: GroupWorkOp, from: string): Promise<void> {
    try {
      await this.#ask(["xgroup", "CREATE", key, group, from, "MKSTREAM"]);
    } catch (error) {
      if (!hasText(error, "BUSYGROUP")) throw error;
    }
  }

  /** Returns null without the right to the command, and nothing if the group is gone. */
  async #askIfAllowed(args: readonly string[]): Promise<readonly Reply[] | null> {
    try {
      return listOf(await this.#ask(args));
    } catch (error) {
      if (error instanceof CremaError && error.code === "CREMA_NOT_ALLOWED") return null;
      if (hasText(error, "NOGROUP")) return [];
      throw error;
    }
  }

  #ask(args: readonly string[]): Promise<Reply> {
    return this.#commands().askBinary(args);
  }
}

function jobOf(entry: Reply | undefined, deliveries: number, flags: number): TakenJob | null {
  return entry === undefined
    ? null
    : [idOf(entry), listOf(entry)[1] as readonly string[], deliveries, flags | JOB_FLAGS.counted];
}

function hasText(error: unknown, text: string): boolean {
  return error instanceof CremaError && error.message.includes(text);
}
