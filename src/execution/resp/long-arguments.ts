/**
 * Arguments of more than 16 MiB. They are gathered in pages, because V8 has no string of 512 MiB and building a long one would block the event
 * loop. The list of a request's arguments has a short stand-in for each, which is also what MONITOR and the slow log show.
 */
import type { PagedString } from "../../storage/store/collections/paged-string.ts";

/** The long arguments of a request, by their position. */
export type LongArguments = ReadonlyMap<number, PagedString>;

const SHOWN_BYTES = 64;

export function standInFor(value: PagedString): string {
  return `${value.slice(0, SHOWN_BYTES)}... (${value.length - SHOWN_BYTES} more bytes)`;
}
