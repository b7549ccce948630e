/** Decodes in one call what the product decodes in pieces. */
import { readRaftMessage } from "../../src/consensus/raft-codec/raft-codec.ts";
import { ByteReader } from "../../src/foundation/encoding/byte-reader.ts";
import { ByteSlab } from "../../src/foundation/encoding/byte-slab.ts";
import { restoringFrom } from "../../src/storage/rdb/dump-payload.ts";
import { finish } from "../../src/storage/store/work.ts";

/** Decodes the message that fills `bytes` from `offset` to `end`. Throws `WireError`. */
export function decodeRaftMessage(bytes, offset, from, to, end = bytes.length) {
  const reader = new ByteReader(bytes, offset, end);
  const message = readRaftMessage(reader, from, to, new ByteSlab());
  reader.expectEnd();
  return message;
}

export const restoredFrom = (dump: string) => finish(restoringFrom(dump));
