import { expect, test } from "vitest";
import { ChainRecord } from "../../../src/streams/backup/archive/chain-records.ts";
import { chainOf } from "../../../src/streams/backup/archive/layout.ts";
import { EMPTY_TIMELINE } from "../../../src/streams/backup/history/timeline.ts";

test.each([
  ["ends before its head, as earlier releases write it", [[100, 100]], [[120, 120]]],
  ["continues after its head", [[100, 500]], [[120, 500]]],
  ["has no restorable state", [], []],
])("the times of a chain that %s", (_, spans, listed) => {
  const record = new ChainRecord(chainOf(1, "c1c1c1c1c1c1c1c1", "1"), { timeMs: 120 }, [], false);
  expect(record.spans({ ...EMPTY_TIMELINE, spans, isConsistent: true }, 1)).toEqual(listed);
});
