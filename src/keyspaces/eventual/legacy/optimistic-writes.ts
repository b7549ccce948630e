/** Members of release 0.7.0 send a write without an inquiry, and learn of later values from its confirmations. */
import type { ByteReader } from "../../../foundation/encoding/byte-reader.ts";
import type { Stamp } from "../../crdt/stamp.ts";
import type { Collection } from "../collection.ts";
import type { Answer } from "../exchanges.ts";
import type { ReplicaTimes, WriteReport } from "../questions.ts";
import type { Receiving } from "../receiving.ts";
import type { Replica } from "../replica.ts";

/** Handles `ASK_WRITE`: merges the records, and reports the stamps that have beaten them. */
export function answerOptimisticWrite(
  receiving: Receiving,
  replica: Replica,
  [reportOn, records]: readonly [string, ByteReader],
  timesOf: (collection: Collection) => ReplicaTimes,
): Answer<WriteReport> {
  const collection = replica.collection(reportOn);
  const conflicts = new Map<string, Stamp>();
  const ids = receiving.hear(records, ({ id, key }) => {
    const held = id === collection.id ? collection.map.get(key) : undefined;
    if (held !== undefined) conflicts.set(key, held.stamp);
  });
  return receiving.confirm(ids, { ...timesOf(collection), writer: replica.clock.writer, conflicts });
}
