import { SortedSet } from "../collections/sorted-set.ts";
import type { CollectionKind } from "../value-kind.ts";

/** Members with scores, in their order. */
export const sortedSetKind: CollectionKind<SortedSet> = {
  name: "zset",
  tags: [14, 15],
  is: (value): value is SortedSet => value instanceof SortedSet,
  create: (seed) => new SortedSet(seed),
  sizeOf: (members) => members.size,
  bytesOf: (members) => members.bytes,
  sealedBytesOf: (members) => members.sealedBytes,
  freeze: (members) => members.copy(),
  split: (members, bytesMax, isPlain) => members.split(bytesMax, isPlain),
  join: (members, next) => members.join(next),
  isWhole: (members) => members.isWhole,
  merge: (members, other) => members.merge(other),
  digest: (hash, members) => members.digest(hash),
  write: (writer, members) => members.write(writer),
  read: (reader) => SortedSet.read(reader),
};
