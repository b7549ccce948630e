import { expect, it } from "vitest";
import { held, released } from "../../../src/foundation/base/import-keys.ts";
import { dumpOf } from "../../../src/storage/rdb/dump-payload.ts";
import { translated, UnsupportedWrite } from "../../../src/streams/import/translation.ts";

const NOW_MS = 1_000_000;

it.each([
  ["SET k v ex 10 NX GET", `SET k v PXAT ${held(NOW_MS + 10_000)}`],
  ["SET k v IFEQ px KEEPTTL", "SET k v KEEPTTL"],
  ["SETEX k 2 v", `SET k v PXAT ${held(NOW_MS + 2_000)}`],
  ["EXPIREAT k 7 GT", `PEXPIREAT k ${held(7_000)}`],
  ["PEXPIREAT k 9223372036854775807", "PEXPIREAT k 9223372036854775807"],
  ["MSETEX 2 a ex b 2 NX PXAT 5", `SET a ex PXAT ${held(5)}; SET b 2 PXAT ${held(5)}`],
  ["HSETEX h FNX FIELDS 1 ex 1 PXAT 5", `HSETEX h PXAT ${held(5)} FIELDS 1 ex 1`],
  ["HPEXPIREAT h 5 NX FIELDS 1 a", `HPEXPIREAT h ${held(5)} NX FIELDS 1 a`],
  ["XADD s MAXLEN = 5 IDMP 1 2 3-0 IDMP v", "XADD s MAXLEN = 5 3-0 IDMP v"],
  ["XADD s 3-0 IDMP v", "XADD s 3-0 IDMP v"],
  ["FUNCTION load code", "FUNCTION LOAD REPLACE code"],
  ["DELIFEQ k v", "DEL k"],
  ["PUBLISH c m", ""],
  ["INCR k", "INCR k"],
])("%s becomes %s", (sent, expected) => {
  expect([...translated(sent.split(" "), NOW_MS)].map((args) => args.join(" ")).join("; ")).toBe(expected);
});

it("RESTORE becomes plain commands with a held expiry", () => {
  expect([...translated(["RESTORE", "k", "5", dumpOf("v")], NOW_MS)]).toEqual([
    ["SET", "k", "v", "PXAT", `${held(NOW_MS + 5)}`],
  ]);
});

it("a long command is split, and each part keeps the options", () => {
  const pairs = Array.from({ length: 24_000 }, (_, at) => `${at}`);
  const parts = [...translated(["ZADD", "z", "gt", "ch", ...pairs], NOW_MS)];
  expect(parts.map((args) => args.slice(0, 4).join(" "))).toEqual(Array(3).fill("ZADD z gt ch"));
  expect(parts.flatMap((args) => args.slice(4))).toEqual(pairs);
});

it("a script that is replicated as source is unsupported", () => {
  expect(() => translated(["EVALSHA", "abc", "0"], NOW_MS)).toThrow(UnsupportedWrite);
});

it("releasing undoes holding, and changes nothing a second time", () => {
  for (const atMs of [1, Date.UTC(2030, 0), Date.UTC(3000, 0), Date.UTC(9999, 0)]) {
    expect(held(atMs)).toBeGreaterThan(Date.UTC(3084, 0));
    expect([released(held(atMs)), released(atMs)]).toEqual([atMs, atMs]);
  }
  expect(new Date(released(held(Date.UTC(3100, 0)))).getUTCFullYear()).toBe(3084);
});

it.each([
  ["SETEX k 2 LONG", `SET k 4194304 PXAT ${held(NOW_MS + 2_000)}`, "APPEND k 1"],
  ["MSET a v k LONG", "SET a v", "APPEND k 1"],
  ["APPEND k LONG", "APPEND k 4194304", "APPEND k 1"],
  ["SETRANGE k 1 LONG", "SETRANGE k 1 4194304", "SETRANGE k 16777217 1"],
])("%s is written in pieces", (sent, first, last) => {
  const args = sent.split(" ").map((arg) => (arg === "LONG" ? "x".repeat(2 ** 24 + 1) : arg));
  const parts = [...translated(args, NOW_MS)].map((part) =>
    part.map((arg) => (arg[0] === "x" ? arg.length : arg)).join(" "),
  );
  expect([parts[0], parts.at(-1)]).toEqual([first, last]);
});
