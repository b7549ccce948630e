/** Entries of streams, as programs get them. */

import type { AbortSignalLike } from "../../../foundation/base/abort-signal.ts";
import { objectArgument } from "../../../foundation/base/arguments.ts";
import { CremaError } from "../../../foundation/base/errors.ts";
import { binaryOf } from "../cache-values.ts";
import { checkSchema, isSameOutput, type StandardSchema, validated } from "../value-schema.ts";
import { type Collection, type CollectionOptions, listOf, pairsOf, textOf } from "./collection.ts";
import type { Reply } from "./collection-commands.ts";

/** An entry of a stream. Redis clients see each of its fields, with strings as plain text. */
export interface StreamEntry<Fields extends object> {
  /** Increases from entry to entry. */
  readonly id: string;
  readonly fields: Fields;
}

/** Options of {@link CremaCache.stream}. The codec applies to each field. */
export interface StreamOptions<Fields> extends CollectionOptions<unknown> {
  /** Validates the fields of an entry as one object, when it is added and when it is read. @see NamespaceOptions.schema */
  readonly schema?: StandardSchema<Fields> | undefined;
  /** Stores the output of `schema` instead of its input. Default true. @see NamespaceOptions.storeParsed */
  readonly storeParsed?: boolean | undefined;
}

/** The undecoded entries that `words` answer, which may wait until there is something; nothing when `signal` aborts. */
export async function entriesFrom(
  at: Collection<unknown>,
  words: readonly string[],
  signal: AbortSignalLike | undefined,
): Promise<readonly Reply[]> {
  try {
    const found = await at.askWhole(words, signal === undefined ? {} : { signal });
    return found === null ? [] : listOf(listOf(found)[1]);
  } catch (error) {
    if (signal?.aborted === true) return [];
    throw error;
  }
}

/** Encodes each field by the codec of the stream, and validates the entry as a whole. */
export class EntryCodec<Fields extends object> {
  readonly #at: Collection<unknown>;
  readonly #schema: StandardSchema<Fields> | undefined;
  readonly #storesParsed: boolean;
  readonly #isJson: boolean;

  constructor(
    at: Collection<unknown>,
    { codec, schema, storeParsed = schema !== undefined }: StreamOptions<Fields>,
  ) {
    if (schema !== undefined) checkSchema(schema);
    else if (storeParsed) throw new TypeError("storeParsed requires a schema");
    this.#at = at;
    this.#schema = schema;
    this.#storesParsed = storeParsed;
    this.#isJson = codec === "json";
  }

  /** Returns names and values in turn, as binary strings. Throws `TypeError` for an entry that a reader would refuse. */
  encode(given: object): readonly string[] {
    const schema = this.#schema;
    const fields = schema !== undefined && this.#storesParsed ? validated(schema, given) : given;
    const stored: string[] = [];
    for (const [field, value] of Object.entries(objectArgument("fields", fields)))
      if (schema === undefined || value !== undefined)
        stored.push(binaryOf(field), binaryOf(this.#at.encode(value)));
    if (schema === undefined) return stored;
    const read = validated(schema, this.#decodeFields(stored));
    if (this.#storesParsed && !isSameOutput(fields, read))
      throw new TypeError(
        "the output of the schema must read back as itself; pass storeParsed: false to store the input instead",
      );
    return stored;
  }

  /** Encodes text that Crema adds to an entry. A custom codec may not take text, so it is left out. */
  encodeText(text: string): string {
    return binaryOf(this.#isJson ? JSON.stringify(text) : text);
  }

  /** Throws CREMA_WRONG_TYPE, with the id of the entry, if it cannot be decoded or fails the schema. */
  decode(reply: Reply): StreamEntry<Fields> {
    const id = idOf(reply);
    try {
      const fields = this.#decodeFields(listOf(reply)[1] ?? []);
      return {
        id,
        fields: this.#schema === undefined ? (fields as Fields) : validated(this.#schema, fields),
      };
    } catch (cause) {
      if (!(cause instanceof Error)) throw cause;
      throw new CremaError("CREMA_WRONG_TYPE", `entry ${id}: ${cause.message}`, { cause });
    }
  }

  #decodeFields(stored: Reply): object {
    return Object.fromEntries(
      pairsOf(stored).map(([field, value]) => [textOf(field), this.#at.decode(value)]),
    );
  }
}

/** Returns the id of an entry, or of a row of XPENDING. */
export function idOf(entry: Reply | undefined): string {
  return textOf(listOf(entry)[0]);
}
