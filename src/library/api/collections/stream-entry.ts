/** Entries of streams, as programs get them. */
import type { AbortSignalLike } from "../../../foundation/base/abort-signal.ts";
import { CremaError } from "../../../foundation/base/errors.ts";
import { type Collection, listOf, pairsOf, textOf } from "./collection.ts";
import type { Reply } from "./collection-commands.ts";

/** An entry of a stream. Redis clients see each of its fields, with strings as plain text. */
export interface StreamEntry<Fields extends object> {
  /** Increases from entry to entry. */
  readonly id: string;
  readonly fields: Fields;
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

/** Throws CREMA_WRONG_TYPE, with the id of the entry, for a field that cannot be decoded. */
export function entryOf<Fields extends object>(at: Collection<unknown>, reply: Reply): StreamEntry<Fields> {
  const id = idOf(reply);
  try {
    const fields = pairsOf(listOf(reply)[1] ?? []).map(([field, value]) => [textOf(field), at.decode(value)]);
    return { id, fields: Object.fromEntries(fields) as Fields };
  } catch (cause) {
    if (!(cause instanceof CremaError)) throw cause;
    throw new CremaError(cause.code, `entry ${id}: ${cause.message}`, { cause });
  }
}

/** Returns the id of an entry, or of a row of XPENDING. */
export function idOf(entry: Reply | undefined): string {
  return textOf(listOf(entry)[0]);
}
