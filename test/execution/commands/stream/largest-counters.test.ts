/** A client sets the counters of a stream to their maximum, then increments them. Snapshots and DUMP must still hold them. */
import { expect, it } from "vitest";
import { ByteWriter } from "../../../../src/foundation/encoding/byte-writer.ts";
import { dumpOf } from "../../../../src/storage/rdb/dump-payload.ts";
import {
  decodeSnapshotChunk,
  encodeSnapshotChunk,
} from "../../../../src/storage/shard-codec/snapshot-codec.ts";
import { drained, restored } from "../../../storage/shard/shard-driver.ts";
import { restoredFrom } from "../../../support/decoders.ts";
import { CallDriver, linesOf } from "../call-driver.ts";

const SEQUENCES = {
  "entries added to a stream": `
    XADD k 1 a 1
    XSETID k 1 ENTRIESADDED #
    XADD k 2 a 2
    XADD k 3 a 3`,
  "entries read by a group": `
    XADD k 1 a 1
    XADD k 2 a 2
    XADD k 3 a 3
    XGROUP CREATE k g 1 ENTRIESREAD #
    XREADGROUP GROUP g one STREAMS k >`,
  "deliveries, by a claim": `
    XADD k 1 a 1
    XGROUP CREATE k g 0
    XCLAIM k g one 0 1 FORCE RETRYCOUNT #
    XCLAIM k g two 0 1
    XAUTOCLAIM k g one 0 -`,
  "deliveries, by a second read": `
    XADD k 1 a 1
    XGROUP CREATE k g 0
    XCLAIM k g one 0 1 FORCE RETRYCOUNT #
    XREADGROUP GROUP g one STREAMS k 0`,
  "the time of a delivery": `
    XADD k 1 a 1
    XADD k 2 a 2
    XGROUP CREATE k g 0
    XCLAIM k g one 0 1 FORCE TIME #
    XCLAIM k g one 0 2 FORCE IDLE -#`,
};

const CASES = Object.entries(SEQUENCES).flatMap(([title, sequence]) =>
  ["9007199254740991", "9223372036854775807"].map((number) => [title, number, sequence]),
);

it.each(CASES)("%s: %s", (_title, number, sequence) => {
  const shard = new CallDriver();
  for (const line of linesOf(sequence)) shard.call(line.replace("#", number));

  const chunks = drained(shard.machine.beginSnapshot()).map((chunk) => {
    const writer = new ByteWriter();
    encodeSnapshotChunk(writer, chunk);
    return decodeSnapshotChunk(writer.copy());
  });
  expect(restored(chunks).digest()).toBe(shard.machine.digest());

  const dump = shard.call("DUMP k") as string;
  const copy = restoredFrom(dump);
  expect(copy.type).toBe("value");
  expect(dumpOf(copy.value)).toBe(dump);
});
