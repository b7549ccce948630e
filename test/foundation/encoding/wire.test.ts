import { expect, test } from "vitest";
import * as wire from "../../../src/foundation/encoding/wire.ts";
import { WireError } from "../../../src/foundation/encoding/wire-error.ts";

const FIELDS = {
  shard: wire.shardId,
  names: wire.nullable(wire.strings),
  size: wire.optional(wire.natural),
};
const [ROW, RECORD] = [wire.row(FIELDS), wire.record(FIELDS)];
const UNION = wire.union("type", { id: wire.natural }, { put: { key: wire.string }, clear: {} });

test.each([
  ["a row has the order of its declaration", ROW, { size: 2, names: ["a"], shard: 1 }, [1, ["a"], 2]],
  ["a row omits a missing last field", ROW, { shard: 1, names: [] }, [1, []]],
  ["a missing field can be sent as null", wire.row({ size: wire.optional(wire.natural, null) }), {}, [null]],
  [
    "a record encodes its fields",
    wire.record({ row: ROW }),
    { row: { shard: 1, names: [] } },
    { row: [1, []] },
  ],
  ["a union keeps its tag", UNION, { type: "put", id: 1, key: "k" }, { type: "put", id: 1, key: "k" }],
])("%s", (_, codec, value, sent) => {
  expect(codec.encode(value)).toStrictEqual(sent);
  expect(codec.decode(sent)).toStrictEqual(value);
});

test("the values of earlier and later releases are decoded", () => {
  expect(ROW.decode([1])).toStrictEqual({ shard: 1, names: null });
  expect(ROW.decode([1, [], 2, "later"])).toStrictEqual({ shard: 1, names: [], size: 2 });
  expect(RECORD.decode({ shard: 1, later: true })).toStrictEqual({ shard: 1, names: null });
  expect(wire.oneOf(["a", null], null).decode("later")).toBeNull();
});

test.each([
  [null, ROW],
  [[], ROW],
  [[4_096], ROW],
  [[1, [2]], ROW],
  [[1, [], null], ROW],
  [null, RECORD],
  [{ shard: 0.5 }, RECORD],
  [{ type: "put", id: 1 }, UNION],
  [{ type: "constructor", id: 1 }, UNION],
  [[1, 2], wire.list(wire.number, 1)],
  ["ab", wire.stringUpTo(1)],
  ["no id", wire.nodeId],
  [Number.NaN, wire.amount],
  ["b", wire.oneOf(["a"])],
])("%j is refused", (sent, codec) => {
  expect(() => codec.decode(sent)).toThrow(WireError);
});
