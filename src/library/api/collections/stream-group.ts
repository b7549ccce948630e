/**
 * One consumer of a group that shares the entries of a stream. An entry belongs to whoever got it until that one acknowledges it. So whoever starts
 * again under the same name goes on with what it had not finished, and others can take over what a dead one has left.
 */
import type { AbortSignalLike } from "../../../foundation/base/abort-signal.ts";
import { CremaError } from "../../../foundation/base/errors.ts";
import { afterWrites } from "../../../foundation/base/partial-writes.ts";
import { checkOptions } from "../../../requests/contracts/call-options.ts";
import { decodedOrNull, Outages } from "../outages.ts";
import { type Collection, listOf } from "./collection.ts";
import type { Reply } from "./collection-commands.ts";
import { HeldEntries } from "./held-entries.ts";
import { entriesFrom, entryOf, idOf, type StreamEntry } from "./stream-entry.ts";

/** Options of {@link Stream.group}. */
export interface GroupOptions {
  /** The id after which a new group starts: `0` for the first entry, `$` for the next one added. Default `0`. */
  readonly from?: string | undefined;
  /**
   * Claims entries that have been left unacknowledged for this many milliseconds. The time counts from when their consumer has died, was cut
   * off, or has asked for its next entry. Default: never.
   */
  readonly takeOverMs?: number | undefined;
  /** Takes up to this many entries with one request, 1 to 1,000. No other consumer gets them while they wait. Default 1. */
  readonly prefetch?: number | undefined;
  /** Makes `acknowledge` also remove the entry from the stream, unless another group has yet to acknowledge it. Default false. */
  readonly removeAcknowledged?: boolean | undefined;
  /**
   * Receives the errors after which the iteration continues: the first of each outage, and CREMA_WRONG_TYPE for an entry that cannot be
   * decoded. Such an entry stays pending until it is acknowledged. Default: a process warning.
   */
  readonly onError?: ((error: CremaError, entry?: Omit<GroupEntry<object>, "fields">) => void) | undefined;
  /** Ends the iteration without an error. */
  readonly signal?: AbortSignalLike | undefined;
}

/** An entry that was delivered to this consumer. */
export interface GroupEntry<Fields extends object> extends StreamEntry<Fields> {
  /** How often the group has delivered the entry, including this time. A delivery that was lost on its way counts too. */
  readonly deliveries: number;
  /**
   * Marks the entry as processed, so that it is not delivered again. Returns false if it was already acknowledged. It waits through an outage,
   * unless `signal` aborts.
   */
  acknowledge(): Promise<boolean>;
}

/** An undecoded entry that this consumer has taken. */
interface Taken {
  readonly reply: Reply;
  readonly deliveries: number;
}

/** The progress of one iteration. */
interface Progress {
  hasGroup: boolean;
  /** The newest entry that a read has returned. Pending entries after it have not been yielded. */
  last: string;
  readsPending: boolean;
  /** Unless claims will find them, the first wait looks out for entries that an earlier run's blocked read has taken. */
  isFirstWait: boolean;
  /** When to look for entries to take over, on the monotonic clock. */
  claimsAtMs: number;
}

const OPTIONS: Readonly<Record<keyof GroupOptions, true>> = Object.freeze({
  from: true,
  takeOverMs: true,
  prefetch: true,
  removeAcknowledged: true,
  onError: true,
  signal: true,
});
const PREFETCH_MAX = 1_000;
/** Twice the time for which a shard keeps the blocked reads of a silent process. */
const ABANDONED_READ_MS = 10_000;
/** An idle consumer looks for entries to take over at least this often. */
const CLAIM_EVERY_MS_MAX = 3_600_000;
const FIRST = "0";
const NEW = ">";

/** One consumer of a consumer group, returned by {@link Stream.group}. */
export class StreamGroup<Fields extends object> {
  readonly #at: Collection<unknown>;
  readonly #name: string;
  readonly #consumer: string;
  readonly #options: GroupOptions;
  readonly #count: string;
  readonly #failures: Outages<Omit<GroupEntry<object>, "fields">>;

  constructor(at: Collection<unknown>, name: string, consumer: string, given: GroupOptions = {}) {
    const options = checkOptions(given, OPTIONS);
    const { takeOverMs, prefetch = 1 } = options;
    if (takeOverMs !== undefined && !(takeOverMs > 0))
      throw new RangeError(`takeOverMs must be > 0, got ${takeOverMs}`);
    if (!Number.isInteger(prefetch) || prefetch < 1 || prefetch > PREFETCH_MAX)
      throw new RangeError(`prefetch must be an integer from 1 to ${PREFETCH_MAX}, got ${prefetch}`);
    this.#at = at;
    this.#name = name;
    this.#consumer = consumer;
    this.#options = options;
    this.#count = String(prefetch);
    this.#failures = new Outages(at.source, options.signal, options.onError);
  }

  /**
   * Yields this consumer's unacknowledged entries, then new entries as they arrive, until `signal` aborts. No other consumer takes an entry
   * over before the next one is asked for. Entries that were deleted or trimmed before they are read are acknowledged and skipped.
   */
  async *[Symbol.asyncIterator](): AsyncGenerator<GroupEntry<Fields>, void> {
    const { signal, takeOverMs } = this.#options;
    const failures = this.#failures;
    const report = (error: CremaError): void => failures.report(error);
    const held = new HeldEntries({
      at: this.#at,
      group: this.#name,
      consumer: this.#consumer,
      takeOverMs,
      report,
    });
    const isFirstWait = takeOverMs === undefined;
    const progress: Progress = {
      hasGroup: false,
      last: FIRST,
      readsPending: true,
      isFirstWait,
      claimsAtMs: 0,
    };
    const isEnded = (): boolean => signal?.aborted === true;
    try {
      while (!isEnded()) {
        const taken = await failures.outlast(
          (failure) => this.#take(progress, failure !== null),
          () => [],
        );
        held.hold(taken.map(({ reply }) => idOf(reply)));
        for (const [at, { reply, deliveries }] of taken.entries()) {
          const id = idOf(reply);
          if (
            at > 0 &&
            (isEnded() ||
              !(await failures.outlast(
                () => held.holds(id),
                () => false,
              )))
          )
            continue;
          const delivery = {
            id,
            deliveries,
            acknowledge: () => this.#acknowledge(id).finally(() => held.release(id)),
          };
          const entry = decodedOrNull(() => entryOf<Fields>(this.#at, reply), failures.report, delivery);
          if (entry !== null) yield { ...entry, ...delivery };
          held.release(id);
        }
      }
    } finally {
      held.releaseAll();
    }
  }

  /** Takes the next entries, or none if a wait has ended. After a failure, entries may be pending whose reply was lost. */
  async #take(progress: Progress, hasFailed: boolean): Promise<readonly Taken[]> {
    const { from = FIRST, takeOverMs } = this.#options;
    // A cluster that has lost its data in an outage has a new stream, all of whose entries are unread.
    if ((!progress.hasGroup || hasFailed) && (await this.#create(progress.hasGroup ? FIRST : from)))
      progress.last = FIRST;
    progress.hasGroup = true;
    progress.readsPending ||= hasFailed;
    if (progress.readsPending) return this.#takePending(progress);
    const nowMs = this.#at.source().clock.nowMs();
    if (takeOverMs !== undefined && nowMs >= progress.claimsAtMs) {
      const claimed = await this.#takeOver(takeOverMs);
      if (claimed !== null) return claimed;
      progress.claimsAtMs = nowMs + Math.min(CLAIM_EVERY_MS_MAX, takeOverMs / 2);
    }
    const blockMs = takeOverMs === undefined ? 0 : Math.max(1, progress.claimsAtMs - nowMs);
    const found = await (progress.isFirstWait ? this.#readFirstNew(progress.last) : this.#readNew(blockMs));
    progress.isFirstWait = false;
    progress.readsPending = found === null;
    if (found === null || found.length === 0) return [];
    progress.last = idOf(found.at(-1));
    return found.map((reply) => ({ reply, deliveries: 1 }));
  }

  /** Reads entries again that are pending for this consumer. One that was deleted comes without fields, and would stay pending for ever. */
  async #takePending(progress: Progress): Promise<readonly Taken[]> {
    const found = await this.#read(progress.last, []);
    progress.readsPending = found.length > 0;
    if (found.length === 0) return [];
    const isDeleted = (reply: Reply): boolean => listOf(reply)[1] === null;
    const deleted = found.filter(isDeleted).map(idOf);
    if (deleted.length > 0) await this.#at.ask("xack", [this.#name, ...deleted]);
    const last = idOf(found.at(-1));
    const counts = deliveriesOf((await this.#ownPending(idOf(found[0]), last)) ?? []);
    progress.last = last;
    // A user without the right to XPENDING learns only that the entry was delivered before.
    return found
      .filter((reply) => !isDeleted(reply))
      .map((reply) => ({ reply, deliveries: counts.get(idOf(reply)) ?? 2 }));
  }

  /** As `#readNew`. A read of an aborted or crashed run under this name may still be blocked on the shard, and is served first. */
  async #readFirstNew(last: string): Promise<readonly Reply[] | null> {
    const found = await this.#readNew(ABANDONED_READ_MS);
    if (found === null || found.length === 0) return null;
    // Reading the pending entries again needs no further right, but raises their delivery count.
    return (await this.#ownPending(`(${last}`, `(${idOf(found[0])}`))?.length === 0 ? found : null;
  }

  /** Returns the rows of XPENDING for this consumer, or null without the right to it. */
  async #ownPending(from: string, to: string): Promise<readonly Reply[] | null> {
    try {
      return listOf(await this.#at.ask("xpending", [this.#name, from, to, this.#count, this.#consumer]));
    } catch (error) {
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
    const group = ["xreadgroup", "GROUP", this.#name, this.#consumer, "COUNT", this.#count];
    return entriesFrom(this.#at, [...group, ...block, "STREAMS", this.#at.key, after], this.#options.signal);
  }

  /** Claims entries that have been idle for `takeOverMs`. Returns null if there are none, and no entries if another consumer was faster. */
  async #takeOver(takeOverMs: number): Promise<readonly Taken[] | null> {
    const idleMs = String(Math.min(Number.MAX_SAFE_INTEGER, Math.ceil(takeOverMs)));
    const idle = deliveriesOf(
      listOf(await this.#at.ask("xpending", [this.#name, "IDLE", idleMs, "-", "+", this.#count])),
    );
    if (idle.size === 0) return null;
    const claimed = listOf(
      await this.#at.ask("xclaim", [this.#name, this.#consumer, idleMs, ...idle.keys()]),
    );
    return claimed.map((reply) => ({ reply, deliveries: (idle.get(idOf(reply)) as number) + 1 }));
  }

  #acknowledge(id: string): Promise<boolean> {
    let mayBeApplied = false;
    const attempt = async (failure: CremaError | null): Promise<boolean> => {
      mayBeApplied ||= failure?.ambiguous === true;
      const wasPending = this.#options.removeAcknowledged
        ? Number(listOf(await this.#at.ask("xackdel", [this.#name, "ACKED", "IDS", "1", id]))[0]) > 0
        : await this.#at.askWhether("xack", [this.#name, id]);
      return wasPending || mayBeApplied;
    };
    return this.#failures.outlast(attempt, (failure) => {
      throw mayBeApplied ? afterWrites(failure) : failure;
    });
  }

  /** Creates the group. Returns false if it exists. */
  async #create(from: string): Promise<boolean> {
    try {
      await this.#at.askWhole(["xgroup", "CREATE", this.#at.key, this.#name, from, "MKSTREAM"]);
      return true;
    } catch (error) {
      if (error instanceof CremaError && error.message.includes("BUSYGROUP")) return false;
      throw error;
    }
  }
}

/** Returns the delivery counts in the rows of XPENDING, by id. */
function deliveriesOf(rows: readonly Reply[]): ReadonlyMap<string, number> {
  return new Map(rows.map((row) => [idOf(row), Number(listOf(row)[3])]));
}
