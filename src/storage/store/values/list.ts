import { TextList } from "../collections/text-list.ts";
import type { CollectionKind } from "../value-kind.ts";

/** Texts in an order. */
export const listKind: CollectionKind<TextList> = {
  name: "list",
  tags: [10, 11],
  is: (value): value is TextList => value instanceof TextList,
  create: (_, compressDepth) => new TextList(compressDepth),
  sizeOf: (list) => list.size,
  bytesOf: (list) => list.bytes,
  savedBytesOf: (list) => list.savedBytes,
  sealedBytesOf: (list) => list.sealedBytes,
  freeze: (list) => list.copy(),
  split: (list, bytesMax) => list.split(bytesMax),
  join: (list, next) => list.join(next),
  merge: (list, other) => list.merge(other),
  digest: (hash, list) => list.digest(hash),
  write: (writer, list) => list.write(writer),
  read: (reader) => TextList.read(reader),
};
