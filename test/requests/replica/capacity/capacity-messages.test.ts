import { describe, expect, it } from "vitest";
import { shardId } from "../../../../src/foundation/base/ids.ts";
import { decodeValue, encodeValue } from "../../../../src/foundation/encoding/value-codec.ts";
import { decodePart } from "../../../../src/network/transport/call.ts";
import { KEYS_USED, MAKE_ROOM } from "../../../../src/requests/replica/capacity/capacity-messages.ts";

const travelled = (value: unknown): unknown => decodeValue(encodeValue(value));

describe("messages about room", () => {
  it("arrive as they were sent, an unlimited part as unlimited", () => {
    const request = {
      shrink: [[shardId(4), { bytes: Number.POSITIVE_INFINITY, entries: 17 }]],
      hold: [shardId(0), shardId(9)],
      release: [shardId(7)],
      pace: [[shardId(2), { bytes: 4_096, entries: 10.5 }]],
    } as const;
    expect(decodePart(MAKE_ROOM, "request", travelled(MAKE_ROOM.request.encode(request)))).toEqual(request);
  });

  it("carry keys of any bytes", () => {
    const used = [[shardId(2), ["plain", "\u0000\u0080\u00ff"]]] as const;
    expect(decodePart(KEYS_USED, "request", travelled(used))).toEqual(used);
  });

  it.each([
    null,
    7,
    { shrink: [], hold: 3, release: [] },
    { shrink: [[1, -1, 2]], hold: [], release: [] },
    { shrink: [[1, Number.NaN, 2]], hold: [], release: [] },
    { shrink: [[-1, 1, 2]], hold: [], release: [] },
    { shrink: [[1]], hold: [], release: [] },
    { shrink: [], hold: [4_096], release: [] },
    { shrink: [], hold: [], release: "all" },
    { shrink: Array.from({ length: 5_000 }, () => [1, 1, 1]), hold: [], release: [] },
  ])("are refused when malformed: %j", (params) => {
    expect(() => decodePart(MAKE_ROOM, "request", params)).toThrow(
      expect.objectContaining({ code: "CREMA_PROTOCOL" }),
    );
  });

  it.each([
    null,
    [[1, "key"]],
    [[1, [2]]],
    [["1", []]],
    [[1, ["k".repeat(65_536)]]],
    [[1, new Array(1_025).fill("k")]],
  ])("so are hints: %j", (params) => {
    expect(() => decodePart(KEYS_USED, "request", params)).toThrow(
      expect.objectContaining({ code: "CREMA_PROTOCOL" }),
    );
  });
});
