/**
 * Entries in the order in which they came, at one key. They stay until they are trimmed: every reader sees all of them, and the members of a
 * consumer group share them.
 */

import type { AbortSignalLike } from "../../../foundation/base/abort-signal.ts";
import { objectArgument } from "../../../foundation/base/arguments.ts";
import type { CremaError } from "../../../foundation/base/errors.ts";
import { limitArguments } from "../../../requests/contracts/argument-counts.ts";
import { type CallOptions, checkOptions, readOptions } from "../../../requests/contracts/call-options.ts";
import { binaryOf } from "../cache-values.ts";
import type { DataSource } from "../data-source.ts";
import { decodedOrNull, Outages } from "../outages.ts";
import type { CollectionOperation } from "../transaction-operations.ts";
import { Collection, listOf, textOf } from "./collection.ts";
import type { Reply } from "./collection-commands.ts";
import { EntryCodec, entriesFrom, idOf, type StreamEntry, type StreamOptions } from "./stream-entry.ts";
import { type GroupOptions, StreamGroup } from "./stream-group.ts";

/** Options of {@link Stream.add}. */
export interface AddOptions extends CallOptions {
  /** Trims the oldest entries so that this many remain, or slightly more, even if no group has processed them. */
  readonly maxLength?: number | undefined;
}

/** Options of {@link Stream.read}. */
export interface ReadOptions {
  /** The id after which to start, or `0` for the first entry. Default: the next entry added. */
  readonly after?: string | undefined;
  /**
   * Receives the errors after which the iteration continues: the first of each outage, and CREMA_WRONG_TYPE for an entry that cannot be
   * decoded, which is skipped. Default: a process warning.
   */
  readonly onError?: ((error: CremaError, entry?: { readonly id: string }) => void) | undefined;
  /** Ends the iteration without an error. */
  readonly signal?: AbortSignalLike | undefined;
}

/** Entries for one answer. */
const READ_AT_ONCE = "100";
/** Without an end. */
const WAIT = ["BLOCK", "0"];

/** The writes of a {@link Stream} as operations of a transaction. Each has the result of the method of the same name. */
export class StreamOperations<Fields extends object> {
  readonly #at: Collection<unknown>;
  readonly #codec: Pick<EntryCodec<object>, "encode">;

  /** @internal */
  constructor(at: Collection<unknown>, codec: Pick<EntryCodec<object>, "encode">) {
    this.#codec = codec;
    this.#at = at;
  }

  /** As {@link Stream.add}. */
  add(fields: Fields, options: Pick<AddOptions, "maxLength"> = {}): CollectionOperation<string> {
    const { maxLength } = checkOptions(options, { maxLength: true });
    const trimming = maxLength === undefined ? [] : ["MAXLEN", "~", String(maxLength)];
    const args = this.#codec.encode(objectArgument("fields", fields));
    const { key } = this.#at;
    const commands = [["xadd", binaryOf(key), ...trimming, "*", ...args]];
    return { type: "collection", key, commands, decode: ([id]: readonly Reply[]) => textOf(id) };
  }
}

limitArguments<StreamOperations<object>>(StreamOperations.prototype, { sync: { add: 2 }, async: {} });

/** An append-only log of objects, returned by {@link CremaCache.stream}. `Input` is the type of added entries, which differs only if a schema transforms them. */
export class Stream<Fields extends object, Input extends object = Fields> {
  readonly #codec: EntryCodec<Fields>;
  readonly #at: Collection<unknown>;
  readonly #operations: StreamOperations<Input>;

  constructor(source: () => DataSource, key: string, given: StreamOptions<Fields> = {}) {
    const options = checkOptions(given, { codec: true, schema: true, storeParsed: true });
    this.#at = new Collection(source, key, { codec: options.codec });
    this.#codec = new EntryCodec(this.#at, options);
    this.#operations = new StreamOperations(this.#at, this.#codec);
  }

  /** Creates operations for {@link CremaCache.transaction}. */
  get operations(): StreamOperations<Input> {
    return this.#operations;
  }

  /** The key of the stream. */
  get key(): string {
    return this.#at.key;
  }

  /** Appends an entry and returns its id. */
  async add(fields: Input, options: AddOptions = {}): Promise<string> {
    const { maxLength, ...rest } = readOptions(options, { maxLength: true });
    return this.#at.run(this.#operations.add(fields, { maxLength }), rest);
  }

  /** Returns up to `count` entries after the id `after`. */
  async slice(after = "0", count = 100, options?: CallOptions): Promise<StreamEntry<Fields>[]> {
    const args = [after === "0" ? "-" : `(${after}`, "+", "COUNT", String(count)];
    return listOf(await this.#at.ask("xrange", args, options)).map((each) => this.#codec.decode(each));
  }

  /** Returns the number of entries. */
  length(options?: CallOptions): Promise<number> {
    return this.#at.askNumber("xlen", [], options);
  }

  /** Yields entries and waits for new ones, until `signal` aborts. */
  async *read(options: ReadOptions = {}): AsyncGenerator<StreamEntry<Fields>, void> {
    const { after, signal, onError } = checkOptions(options, { after: true, onError: true, signal: true });
    const failures = new Outages(this.#at.source, signal, onError);
    let last =
      after ??
      (await failures.outlast(
        () => this.#lastId(),
        () => "0",
      ));
    while (signal?.aborted !== true) {
      const words = ["xread", "COUNT", READ_AT_ONCE, ...WAIT, "STREAMS", this.key, last];
      for (const reply of await failures.outlast(
        () => entriesFrom(this.#at, words, signal),
        () => [],
      )) {
        last = idOf(reply);
        const entry = decodedOrNull(() => this.#codec.decode(reply), failures.report, { id: last });
        if (entry !== null) yield entry;
      }
    }
  }

  /** Reads as `consumer` of the group `name`, which is created if necessary. Each entry goes to one consumer of the group. */
  group(name: string, consumer: string, options?: GroupOptions): StreamGroup<Fields> {
    return new StreamGroup(this.#at, this.#codec, name, consumer, options);
  }

  /** What is added from now on comes behind it. */
  async #lastId(): Promise<string> {
    const [last] = listOf(await this.#at.ask("xrevrange", ["+", "-", "COUNT", "1"]));
    return last === undefined ? "0" : textOf(listOf(last)[0]);
  }
}

limitArguments<Stream<object>>(Stream.prototype, {
  sync: { read: 1, group: 3 },
  async: { length: 1, add: 2, slice: 3 },
});
