import { Hash } from "../collections/hash.ts";
import type { CollectionKind } from "../value-kind.ts";

/** Fields with their values and expiries. */
export const hashKind: CollectionKind<Hash> = {
  name: "hash",
  tags: [8, 9],
  is: (value): value is Hash => value instanceof Hash,
  create: (seed) => new Hash(seed),
  sizeOf: (fields) => fields.size,
  bytesOf: (fields) => fields.bytes,
  sealedBytesOf: (fields) => fields.sealedBytes,
  freeze: (fields) => fields.copy(),
  split: (fields, bytesMax) => fields.split(bytesMax),
  join: (fields, next) => fields.join(next),
  merge: (fields, other) => fields.merge(other),
  digest: (hash, fields) => fields.digest(hash),
  write: (writer, fields) => fields.write(writer),
  read: (reader) => Hash.read(reader),
};
