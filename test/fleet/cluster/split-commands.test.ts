/** Splits and workers in the cluster map: its commands, its encoding, and the copy for clients of earlier releases. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import {
  decodeMap,
  decodeMapCommand,
  encodeMap,
  encodeMapCommand,
} from "../../../src/fleet/cluster/cluster-codec.ts";
import { doubleShards, endDoubling, setShardTarget } from "../../../src/fleet/cluster/split-commands.ts";
import { WireError } from "../../../src/foundation/encoding/wire-error.ts";
import { damaged } from "../../foundation/encoding/arbitrary-bytes.ts";
import { idOf, mapOf } from "./example-map.ts";

const plain = mapOf(3, 2);
const founded = {
  ...plain,
  members: plain.members.map((member, at) => ({ ...member, worker: { machine: idOf(99), number: at + 1 } })),
};
const target = (map, shards, isPaused = false) =>
  setShardTarget(map, { target: shards, isPaused, mapVersion: map.version });
const doubled = (map) => doubleShards(map, { from: map.shardCount, hasHappened: false });
const ordered = target(founded, 8);
const doubling = doubled(ordered);
const halfway = endDoubling(doubling, { shardCount: 4 });
const MAPS = [
  founded,
  ordered,
  doubling,
  target(halfway, 8, true),
  endDoubling(doubled(halfway), { shardCount: 8 }),
];
const COMMANDS = [
  { type: "set-shard-target", target: 64, isPaused: true, mapVersion: 7 },
  { type: "double-shards", from: 3, hasHappened: true },
  { type: "end-doubling", shardCount: 6 },
];

test("a doubling begins only after the last has ended, and not while the split is paused or cancelled", () => {
  expect(halfway).toMatchObject({
    shardCount: 4,
    foundingShards: 2,
    split: { target: 8, isDoubling: false },
  });
  for (const map of [founded, doubling, target(halfway, 8, true), target(halfway, 4)])
    expect(doubled(map).type).toBe("refused");
  expect(doubleShards(halfway, { from: 2, hasHappened: false })).toBe(halfway);
  expect([target(founded, 6).type, target(halfway, 3).type]).toEqual(["refused", "refused"]);
});

test("maps and commands are read back as they were written", () => {
  for (const map of MAPS) expect(decodeMap(encodeMap(map))).toEqual(map);
  for (const command of COMMANDS) expect(decodeMapCommand(encodeMapCommand(command))).toEqual(command);
});

test("damaged ones cause a WireError and nothing else", async () => {
  const inputs = fc.constantFrom(
    ...MAPS.map((map) => [decodeMap, encodeMap(map)]),
    ...COMMANDS.map((command) => [decodeMapCommand, encodeMapCommand(command)]),
  );
  const property = fc.property(inputs, damaged, ([decode, bytes], damage) => {
    try {
      decode(damage(bytes));
    } catch (error) {
      expect(error).toBeInstanceOf(WireError);
    }
  });
  await fc.assert(property, { numRuns: 2_000 });
});
