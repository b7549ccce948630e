/** What two nodes say to each other about a watched shard: the bodies of WATCH frames. Each begins with its operation and the watcher's number. */
import type { Change } from "../shard/change.ts";
import type { ByteReader } from "../wire/byte-reader.ts";
import type { ByteWriter } from "../wire/byte-writer.ts";
import { WireError } from "../wire/wire-error.ts";

/** To the source: shard, prefix, the first revision wanted (0: what comes next), and optionally whether {@link OP_NOTE} is wanted. */
export const OP_SUBSCRIBE = 1;
/** To the source. */
export const OP_CANCEL = 2;
/** To the watcher: a {@link Change}. */
export const OP_CHANGE = 3;
/** To the watcher: the revision after which it is told everything, and then the splits of the shard if it has any. Sent again after a split. */
export const OP_STARTED = 4;
/** To the watcher: whether what it asked for is gone for good; then, only to a user who may not watch the prefix, the reason. */
export const OP_ENDED = 5;
/** To the watcher, if it wants them: a key, and what Redis tells of it although it is no change. */
export const OP_NOTE = 6;

/** Only extended at the end, because a position is an encoding. */
const CHANGE_TYPES = ["put", "delete", "expire", "evict", "clear", "update"] as const;

export function writeChange(writer: ByteWriter, change: Change): void {
  writer.varint(change.revision);
  writer.u8(CHANGE_TYPES.indexOf(change.type));
  writer.latin1(change.key);
  writer.bool(change.value !== null);
  if (change.value !== null) writer.latin1(change.value);
  // The format of cluster version 1 ends here.
  writer.bool(change.event !== undefined);
  if (change.event !== undefined) writer.latin1(change.event);
}

/** Throws `WireError`. */
export function readChange(reader: ByteReader): Change {
  const revision = reader.varint();
  const type = CHANGE_TYPES[reader.u8()];
  if (type === undefined) throw new WireError("unknown kind of change", reader.offset);
  const key = reader.latin1();
  const value = reader.bool() ? reader.latin1() : null;
  const event = reader.remaining > 0 && reader.bool() ? reader.latin1() : undefined;
  return { revision, type, key, value, event };
}
