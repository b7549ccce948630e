/**
 * One consumer of a group that shares the entries of a stream. An entry belongs to whoever got it until that one acknowledges it. So whoever starts
 * again under the same name goes on with what it had not finished, and others can take over what a dead one has left.
 */
import type { AbortSignalLike } from "../../../foundation/base/abort-signal.ts";
import { CremaError } from "../../../foundation/base/errors.ts";
import { checkOptions } from "../../../requests/contracts/call-options.ts";
import { type Collection, listOf, textOf } from "./collection.ts";
import type { Reply } from "./collection-commands.ts";
import { entriesFrom, entryOf, type StreamEntry } from "./stream-entry.ts";

/** Options of {@link Stream.group}. */
export interface GroupOptions {
  /** The id after which a new group starts: `0` for the first entry, `$` for the next one added. Default `0`. */
  readonly from?: string | undefined;
  /** Claims entries that another consumer has left unacknowledged for this many milliseconds. Default: never. */
  readonly takeOverMs?: number | undefined;
  /** Ends the iteration without an error. */
  readonly signal?: AbortSignalLike | undefined;
}

/** An entry that was delivered to this consumer. */
export interface GroupEntry<Fields extends object> extends StreamEntry<Fields> {
  /** Marks the entry as processed, so that it is not delivered again. Returns false if it was already acknowledged. */
  acknowledge(): Promise<boolean>;
}

const OPTIONS: Readonly<Record<keyof GroupOptions, true>> = Object.freeze({
  from: true,
  takeOverMs: true,
  signal: true,
});
const READ_AT_ONCE = 10;
/** Twice the time for which a shard keeps the blocked reads of a silent process. */
const ABANDONED_READ_MS = 10_000;
const FIRST = "0";
const NEW = ">";

/** One consumer of a consumer group, returned by {@link Stream.group}. */
export class StreamGroup<Fields extends object> {
  readonly #at: Collection<unknown>;
  readonly #name: string;
  readonly #consumer: string;
  readonly #options: GroupOptions;

  constructor(at: Collection<unknown>, name: string, consumer: string, given: GroupOptions = {}) {
    const options = checkOptions(given, OPTIONS);
    const { takeOverMs } = options;
    if (takeOverMs !== undefined && !(takeOverMs > 0))
      throw new RangeError(`takeOverMs must be > 0, got ${takeOverMs}`);
    this.#at = at;
    this.#name = name;
    this.#consumer = consumer;
    this.#options = options;
  }

  /**
   * Yields this consumer's unacknowledged entries, then new entries as they arrive, until `signal` aborts. Entries that
   * were deleted or trimmed before they are read are acknowledged and skipped.
   */
  async *[Symbol.asyncIterator](): AsyncGenerator<GroupEntry<Fields>, void> {
    const { signal, takeOverMs } = this.#options;
    await this.#create();
    /** The newest entry that a read has returned. Pending entries after it have not been yielded. */
    let last = FIRST;
    let readsPending = true;
    /** Unless claims will find them, the first wait looks out for entries that an earlier run's blocked read has taken. */
    let isFirstWait = takeOverMs === undefined;
    while (signal?.aborted !== true) {
      const left = readsPending || takeOverMs === undefined ? [] : await this.#takeOver(takeOverMs);
      yield* this.#existing(left);
      if (left.length > 0) continue;
      let found: readonly Reply[] | null;
      if (readsPending) found = await this.#read(last, []);
      else {
        found = await (isFirstWait ? this.#readFirstNew(last) : this.#readNew(takeOverMs ?? 0));
        isFirstWait = false;
      }
      readsPending = found === null || (readsPending && found.length > 0);
      if (found === null || found.length === 0) continue;
      last = idOf(found.at(-1));
      yield* this.#existing(found);
    }
  }

  /** As `#readNew`. A read of an aborted or crashed run under this name may still be blocked on the shard, and is served first. */
  async #readFirstNew(last: string): Promise<readonly Reply[] | null> {
    const found = await this.#readNew(ABANDONED_READ_MS);
    if (found === null || found.length === 0) return null;
    try {
      const between = [this.#name, `(${last}`, `(${idOf(found[0])}`, "1", this.#consumer];
      return listOf(await this.#at.ask("xpending", between)).length === 0 ? found : null;
    } catch (error) {
      // Reading the pending entries again needs no further right, but raises their delivery count.
      if (error instanceof CremaError && error.code === "CREMA_NOT_ALLOWED") return null;
      throw error;
    }
  }

  /** Waits for new entries. null: the reply is lost, so entries may be pending that this consumer has not seen. */
  async #readNew(blockMs: number): Promise<readonly Reply[] | null> {
    try {
      return await this.#read(NEW, ["BLOCK", String(Math.ceil(blockMs))]);
    } catch (error) {
      if (error instanceof CremaError && error.code === "CREMA_TIMEOUT" && error.ambiguous) return null;
      throw error;
    }
  }

  #read(after: string, block: readonly string[]): Promise<readonly Reply[]> {
    const group = ["xreadgroup", "GROUP", this.#name, this.#consumer, "COUNT", String(READ_AT_ONCE)];
    return entriesFrom(this.#at, [...group, ...block, "STREAMS", this.#at.key, after], this.#options.signal);
  }

  async #takeOver(idleMs: number): Promise<readonly Reply[]> {
    const args = [
      this.#name,
      this.#consumer,
      String(Math.ceil(idleMs)),
      FIRST,
      "COUNT",
      String(READ_AT_ONCE),
    ];
    return listOf(listOf(await this.#at.ask("xautoclaim", args))[1]);
  }

  /** A pending entry that was deleted comes without fields, and would stay pending for ever. */
  async *#existing(found: readonly Reply[]): AsyncGenerator<GroupEntry<Fields>, void> {
    const isDeleted = (reply: Reply): boolean => listOf(reply)[1] === null;
    const deleted = found.filter(isDeleted).map(idOf);
    if (deleted.length > 0) await this.#at.ask("xack", [this.#name, ...deleted]);
    for (const reply of found) if (!isDeleted(reply)) yield this.#owned(entryOf<Fields>(this.#at, reply));
  }

  #owned(entry: StreamEntry<Fields>): GroupEntry<Fields> {
    return { ...entry, acknowledge: () => this.#at.askWhether("xack", [this.#name, entry.id]) };
  }

  /** Unless somebody else has. */
  async #create(): Promise<void> {
    const words = ["xgroup", "CREATE", this.#at.key, this.#name, this.#options.from ?? FIRST, "MKSTREAM"];
    try {
      await this.#at.askWhole(words);
    } catch (error) {
      if (!(error instanceof CremaError && error.message.includes("BUSYGROUP"))) throw error;
    }
  }
}

function idOf(entry: Reply | undefined): string {
  return textOf(listOf(entry)[0]);
}
