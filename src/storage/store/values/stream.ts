import { Stream } from "../collections/stream.ts";
import type { CollectionKind } from "../value-kind.ts";

/** Entries with fields, by id, and the groups that read them. It may be empty. */
export const streamKind: CollectionKind<Stream> = {
  name: "stream",
  tags: [16, 17],
  is: (value) => value instanceof Stream,
  create: () => new Stream(),
  sizeOf: (stream) => stream.size,
  bytesOf: (stream) => stream.bytes,
  sealedBytesOf: (stream) => stream.entries.sealedBytes + stream.groups.table.sealedBytes,
  freeze: (stream) => stream.copy(),
  split: (stream, bytesMax) => stream.split(bytesMax),
  join: (stream, next) => stream.join(next),
  /** Whose pages are shared. */
  *merge(stream, other) {
    yield;
    stream.join(other);
  },
  digest: (hash, stream) => stream.digest(hash),
  write: (writer, stream) => stream.write(writer),
  read: (reader) => Stream.read(reader),
};
