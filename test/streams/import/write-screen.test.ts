import { expect, it } from "vitest";
import { Selection } from "../../../src/streams/import/selection.ts";
import { WriteScreen } from "../../../src/streams/import/write-screen.ts";

// Selected are the keys of databases 0 and 1 that begin with k, and `kx` is left out. A `!` marks an unsupported write.
it.each([
  ["INCR k; INCR o; INCR kx", "INCR k"],
  ["MSET k 1 o 2 kx 3; INCR kx", "SET k 1; SET kx 3; INCR kx"],
  ["SET kx 1 KEEPTTL; DEL o kx; INCR kx", "DEL kx; INCR kx"],
  ["RENAME k o", "DEL k"],
  ["RENAME o k; INCR k", "DEL k; !"],
  ["RENAME kx k; INCR kx; INCR k", "DEL kx; DEL k; !; INCR kx"],
  ["RENAME k kx; INCR kx", "RENAME k kx; INCR kx"],
  ["LMOVE k o LEFT RIGHT; RPOPLPUSH k kx", "LPOP k; RPOP k"],
  ["SMOVE o k m", "SADD k m"],
  ["MOVE k 2; COPY k k2 DB 2; COPY k k2 DB 1", "DEL k; COPY k k2 DB 1"],
  ["ZUNIONSTORE o 1 k; ZUNIONSTORE k 2 k2 o", "DEL k; !"],
  ["SORT k BY o* STORE k2", "DEL k2; !"],
  ["XGROUP CREATE o g 0; XGROUP CREATE k g 0", "XGROUP CREATE k g 0"],
  ["SETRANGE k 16777216 x", "SETRANGE k 16777216 x"],
  ["BITFIELD k SET u8 #536870912 1; SETRANGE k2 536870912 x", "DEL k; !; DEL k2; !"],
  ["SWAPDB 0 1; INCR kx; SWAPDB 0 1; INCR kx; SWAPDB 2 3", "SWAPDB 0 1; INCR kx; SWAPDB 0 1"],
  ["FLUSHDB; INCR kx", "FLUSHDB; INCR kx"],
  ["JSON.SET o $ 1; JSON.SET k $ 1", "!"],
])("%s becomes %s", (sent, expected) => {
  const screen = new WriteScreen(new Selection({ databases: [0, 1], prefix: "k" }, true), [[0, "kx"]]);
  const applied = sent.split("; ").flatMap((line) => {
    const { writes, unsupported } = screen.screen({ database: 0, args: line.split(" ") });
    return [...writes.map(({ args }) => args.join(" ")), ...(unsupported === undefined ? [] : ["!"])];
  });
  expect(applied.join("; ")).toBe(expected);
});

it("names that Crema cannot store are unsupported", () => {
  const selection = new Selection({ databases: null, prefix: "" }, false);
  expect(selection.unsupportedName([16, "k"])).toBe("a database above 15");
  for (const name of ["", "crema:import:3"])
    expect(selection.unsupportedName([1, name])).toContain("a key name");
  expect(selection.unsupportedName([0, "crema:import:notes"])).toBeNull();
});
