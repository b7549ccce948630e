import { PAGE_BYTES, PagedString } from "../collections/paged-string.ts";
import type { CollectionKind } from "../value-kind.ts";

/** A string in pages. It is stored and transferred like a collection whose members are its bytes. Its tags need `STORED_SINCE.longStrings`. */
export const pagedStringKind: CollectionKind<PagedString> = {
  name: "string",
  tags: [18, 19],
  is: (value): value is PagedString => value instanceof PagedString,
  create: () => new PagedString(),
  sizeOf: (string) => string.length,
  bytesOf: (string) => string.length,
  // The objects of a page take about a thirty-second of its size on the heap.
  sealedBytesOf: (string) => string.length - (string.length >>> 5),
  freeze: (string) => string.copy(),
  split: (string, bytesMax) => string.split(bytesMax),
  join: (string, next) => string.append(next),
  *merge(string, other) {
    string.append(other);
    yield;
  },
  digest: (hash, string) => hash.slices(string.length, string.slices(PAGE_BYTES)),
  write: (writer, string) => string.write(writer),
  read: (reader) => PagedString.read(reader),
};
