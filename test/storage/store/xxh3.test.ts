import { expect, test } from "vitest";
import { xxh3 } from "../../../src/storage/store/xxh3.ts";

test.each([
  [0, "2d06800538d394c2"],
  [1, "5fbb498e55810a1a"],
  [3, "9cc1fec95ebf51c9"],
  [4, "e289e0721e42670e"],
  [8, "0f4df05e42c440ac"],
  [9, "fc6f25f0a75407fa"],
  [16, "27a59f14dc0f32c8"],
  [17, "8a18fa345d9bb539"],
  [128, "cbcfcca8002a608a"],
  [129, "6fbf3387d289837d"],
  [240, "d1a38d03113a4bd6"],
  [241, "1e504225fbc77709"],
  [1024, "6f5461002d9b81d5"],
  [1025, "86bba0288c3a0f29"],
  [5000, "902d177d96f86c64"],
])("the hash of %i bytes is the DIGEST of Redis 8", (length, digest) => {
  const text = Array.from({ length }, (_, at) => String.fromCharCode(33 + ((at * 7) % 90))).join("");
  expect(xxh3(text)).toBe(digest);
});
