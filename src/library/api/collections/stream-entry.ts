/** Entries of streams, as programs get them. */
import type { AbortSignalLike } from "../../../foundation/base/abort-signal.ts";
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

export function entryOf<Fields extends object>(at: Collection<unknown>, reply: Reply): StreamEntry<Fields> {
  const [id, values] = listOf(reply);
  const fields = pairsOf(values ?? []).map(([field, value]) => [textOf(field), at.decode(value)]);
  return { id: textOf(id), fields: Object.fromEntries(fields) as Fields };
}
