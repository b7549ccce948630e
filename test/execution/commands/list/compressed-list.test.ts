/** Lists whose inner pages are compressed: they take less, answer the same, and cannot be made to fill the memory. */
import * as fc from "fast-check";
import { expect, it } from "vitest";
import { COMMAND_BYTES_MAX } from "../../../../src/foundation/base/limits.ts";
import { packLzf, unpackLzf } from "../../../../src/storage/store/collections/lzf.ts";
import { drained, restored } from "../../../storage/shard/shard-driver.ts";
import { CallDriver } from "../call-driver.ts";

const EVENTS = Array.from({ length: 5_000 }, (_, at) =>
  JSON.stringify({ type: "page-view", user: at % 97, path: `/items/${at}` }),
);

function shardWith(texts: readonly string[], compressDepth: number): CallDriver {
  const shard = new CallDriver();
  shard.run({ type: "call", args: ["rpush", "l", ...texts], compressDepth });
  return shard;
}

it("what LZF has packed is unpacked as it was", async () => {
  const pieces = fc.array(fc.tuple(fc.uint8Array({ maxLength: 40 }), fc.integer({ min: 1, max: 300 })));
  await fc.assert(
    fc.property(pieces, (drawn) => {
      const once = drawn.map(([bytes, times]) => String.fromCharCode(...bytes).repeat(times)).join("");
      expect(unpackLzf(packLzf(once + once), 2 * once.length)).toBe(once + once);
    }),
  );
});

it("a list of similar texts takes less than a third, and answers as any other", () => {
  const [plain, compressed] = [shardWith(EVENTS, 0), shardWith(EVENTS, 1)];

  expect(compressed.machine.valueBytes).toBeLessThan(plain.machine.valueBytes / 3);
  for (const line of [
    "LSET l 2500 x",
    "LINSERT l AFTER x y",
    "LPOS l y",
    "LPOP l 200",
    "LREM l 0 x",
    "LTRIM l 70 -70",
    "DUMP l",
    "LRANGE l 0 -1",
  ])
    expect(compressed.call(line)).toEqual(plain.call(line));
});

it("a replica that is filled from a snapshot is equal, and takes as little", () => {
  const { machine } = shardWith(EVENTS, 2);

  const replica = restored(drained(machine.beginSnapshot()));

  expect([replica.digest(), replica.valueBytes]).toEqual([machine.digest(), machine.valueBytes]);
});

it("what would be too large for an answer once it is unpacked is refused before, and stays", () => {
  const count = Math.ceil((1.1 * COMMAND_BYTES_MAX) / 30_000);
  const shard = shardWith(Array(count).fill("x".repeat(30_000)), 1);

  for (const line of ["LRANGE l 0 -1", `LPOP l ${count}`, "SORT l BY nosort LIMIT 0 1"])
    expect(shard.told(line)).toBe("value-too-large");
  expect(shard.told("DUMP l")).toMatch(/too large to be dumped/);
  expect(shard.call("LRANGE l 5 6")).toEqual(Array(2).fill("x".repeat(30_000)));
  expect(shard.call("LLEN l")).toBe(count);
});
