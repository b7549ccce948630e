/** Dumps of collections, against those that Redis 6.2 and 7.2 have written. */
import { Buffer } from "node:buffer";
import { describe, expect, it } from "vitest";
import { crc64 } from "../../../src/storage/rdb/crc64.ts";
import { dumpOf } from "../../../src/storage/rdb/dump-payload.ts";
import { NO_TTL } from "../../../src/storage/shard/log-op.ts";
import type { StoredValue } from "../../../src/storage/store/value-table.ts";
import { CallDriver } from "../../execution/commands/call-driver.ts";
import { restoredFrom } from "../../support/decoders.ts";

const TEXTS = `["0" "12" "127" "-128" "-4096" "4096" "-32768" "40000" "-8388608" "2147483647" "9223372036854775807" "007" "1.5" "" "${"y".repeat(70)}"]`;
const LONG = `["${"z".repeat(9_000)}" "b"]`;
const ENTRIES = `[["1-1" ["f" "v"]] ["5-0" ["g" "7" "h" ""]] ["6-0" ["f" "8"]]]`;
const PENDING = `[["1-1" "c" 2000 1] ["5-0" "c" 2000 1]]`;

/** Redis' release, what it dumped, the dump, a question, and what Redis answers to it. */
const DUMPS = [
  [
    "6.2",
    "a list",
    "0e01c3404f40900490000000462003130f0000f102fd02fe7f03fe8003c000f004c000102003128004f0409c0005f000008005d0ffffff7f06e020054000107f0a033030370503312e35050002404679e03b000179ff0900cb35da0c33dc5764",
    "LRANGE k 0 -1",
    TEXTS,
  ],
  [
    "7.2",
    "a list",
    "120102c34049408a1f8a0000000f0000010c017f01df8002d00002f1001003f1008003f2409c0004f20a00008004f3ffffff7f05f420054000107f09833030370483312e35048001e04679e03c000148ff0b001265d8e8ae68c501",
    "LRANGE k 0 -1",
    TEXTS,
  ],
  [
    "7.2",
    "a list with a long text",
    `120202c3407a633607362300000100f0282006007a${"e0ff00".repeat(34)}e00e000246adff020a0a0000000100816202ff0b00fcf7c2c712a1641b`,
    "LRANGE k 0 -1",
    LONG,
  ],
  [
    "6.2",
    "a hash",
    "0d20200000001c000000040000046e616d650605416c696365070361676505fe2aff0900f8c938d9ee6aac87",
    "HGETALL k",
    `["name" "Alice" "age" "42"]`,
  ],
  [
    "7.2",
    "a hash",
    "101b1b0000000400846e616d650585416c6963650683616765042a01ff0b00085d0664c3bfe38a",
    "HGETALL k",
    `["name" "Alice" "age" "42"]`,
  ],
  [
    "7.2",
    "a set of numbers",
    "0b10040000000200000090eefeff010000000b00fd7eb89aa470058c",
    "SMEMBERS k",
    `["-70000" "1"]`,
  ],
  ["6.2", "a set of names", "0202c0070161090024586446016b07b9", "SMEMBERS k", `["7" "a"]`],
  ["7.2", "a set of names", "140c0c00000002008161020701ff0b00a48e366a6e46a2f6", "SMEMBERS k", `["a" "7"]`],
  [
    "6.2",
    "a sorted set",
    "0c22220000001e000000060000016103042d696e660601620303312e3505016303fe11ff09002db59e1f555dc0f4",
    "ZRANGE k 0 -1 WITHSCORES",
    `["a" -Infinity "b" 1.5 "c" 17]`,
  ],
  [
    "7.2",
    "a sorted set",
    "111d1d0000000600816102842d696e660581620283312e35048163021101ff0b007239efd753bf711e",
    "ZRANGE k 0 -1 WITHSCORES",
    `["a" -Infinity "b" 1.5 "c" 17]`,
  ],
  [
    "7.2",
    "a large sorted set",
    "05050163000000000000f07fc30c412c017878e0ff00e01700017878000000000000f03f01659a9999999999b93f0162000000000000f8bf0164000000000000f0ff0b00c7032b8ff8b36d82",
    "ZRANGE k 0 -1 WITHSCORES",
    `["d" -Infinity "b" -1.5 "e" 0.1 "${"x".repeat(300)}" 1 "c" Infinity]`,
  ],
  [
    "6.2",
    "a stream",
    "0f0110000000000000000100000000000000014047470000001d00030101010101816602000102010001000181760204010301000101010701040100010401dfff02020181670207018168028001080102010501dfff0208010401ff030600010167050002000000000000000100000000000000012ac717a8a201000001000000000000000500000000000000002ac717a8a2010000010201632ac717a8a20100000200000000000000010000000000000001000000000000000500000000000000000469646c6529c717a8a201000000090004cf0b535ae36e8f",
    "XRANGE k - +",
    ENTRIES,
  ],
  [
    "7.2",
    "a stream",
    "150110000000000000000100000000000000014047470000001d00030101010101816602000102010001000181760204010301000101010701040100010401dfff02020181670207018168028001080102010501dfff0208010401ff0306000101010204010167050081ffffffffffffffff020000000000000001000000000000000151c817a8a2010000010000000000000005000000000000000051c817a8a20100000102016351c817a8a201000051c817a8a20100000200000000000000010000000000000001000000000000000500000000000000000469646c654ec817a8a2010000ffffffffffffffff000b002256e126255332b3",
    "XRANGE k - +",
    ENTRIES,
  ],
] as const;

const bytes = (hex: string): string => Buffer.from(hex, "hex").toString("latin1");

function valueIn(dump: string): StoredValue {
  const restored = restoredFrom(dump);
  if (restored.type !== "value") throw new Error(`a dump is ${restored.type}`);
  return restored.value;
}

/** A shard whose key `k` has the value of `dump`. */
function shardWith(dump: string): CallDriver {
  const shard = new CallDriver();
  const value = valueIn(dump);
  if (typeof value === "string") throw new Error("a dump has a string");
  shard.run({ type: "restore", key: "k", value, from: 0, ttlMs: NO_TTL, overwrites: false });
  return shard;
}

describe("a dump", () => {
  it.each(DUMPS)("of Redis %s of %s is read", (_, __, hex, question, answer) => {
    expect(shardWith(bytes(hex)).told(question)).toBe(answer);
  });

  it.each(DUMPS)(
    "of Redis %s of %s is the same after another one made here",
    (_, __, hex, question, answer) => {
      const again = shardWith(dumpOf(valueIn(bytes(hex))));
      expect(again.told(question)).toBe(answer);
      // What is dumped of that is what was dumped first.
      expect(again.call("DUMP k")).toBe(dumpOf(valueIn(dumpOf(valueIn(bytes(hex))))));
    },
  );

  it("of a stream has its groups, what is pending, and how much was ever added", () => {
    const hex = DUMPS.at(-1)?.[2] ?? "";
    for (const dump of [bytes(hex), dumpOf(valueIn(bytes(hex)))]) {
      const shard = shardWith(dump);
      shard.nowMs = 1_798_116_460_625 + 2_000;
      expect(shard.told("XPENDING k g - + 10")).toBe(PENDING);
      expect(shard.told("XINFO STREAM k")).toContain('"max-deleted-entry-id" "1-2" "entries-added" 4');
      expect(shard.told("XINFO GROUPS k")).toContain('"consumers" 2 "pending" 2 "last-delivered-id" "5-0"');
    }
  });

  it("of a stream of Redis 6.2, which did not count, gets the counts that follow from its entries", () => {
    const shard = shardWith(
      bytes(DUMPS.find(([release, what]) => release === "6.2" && what === "a stream")?.[2] ?? ""),
    );
    expect(shard.told("XINFO STREAM k")).toContain('"max-deleted-entry-id" "0-0" "entries-added" 3');
    // Between two entries nobody can tell; at the first one anybody can.
    expect(shard.told("XINFO GROUPS k")).toContain('"entries-read" nil');
    shard.call("XTRIM k MINID 5-0");
    expect(shardWith(dumpOf(valueIn(shard.call("DUMP k") as string))).told("XINFO GROUPS k")).toContain(
      '"lag" 1',
    );
  });

  it("with a wrong part and a right checksum is refused, or is another value, and nothing else happens", () => {
    let refused = 0;
    for (const [, , hex] of DUMPS) {
      const body = bytes(hex).slice(0, -8);
      for (let at = 0; at < Math.min(150, body.length - 2); at++) {
        for (const byte of ["\0", "\xff"]) {
          const changed = body.slice(0, at) + byte + body.slice(at + 1);
          if (restoredFrom(changed + crc64(changed)).type === "unreadable") refused++;
        }
      }
    }
    expect(refused).toBeGreaterThan(500);
  });

  it.each([
    ["a list without members", "0100"],
    ["a hash whose field has no value", "04010161"],
    ["a hash with the same field twice", "0402016101310161013200"],
    ["a set with the same member twice", "020201610161"],
    ["a sorted set with a score that is no number", "05010161000000000000f87f"],
    ["a kind that nobody knows", "6300"],
    ["more than it says", "0101016100"],
    ["less than it says", "01020161"],
  ])("of %s is refused", (_, hex) => {
    const text = `${bytes(hex)}\x0a\0`;
    expect(restoredFrom(text + crc64(text))).toEqual({ type: "unreadable" });
  });
});
