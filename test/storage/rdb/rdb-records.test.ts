/** RDB files that real servers have saved after the same commands, read as a stream. */
// @tier main-compute
import { readFileSync } from "node:fs";
import { describe, expect, it } from "vitest";
import { VALUE_BYTES_MAX } from "../../../src/foundation/base/limits.ts";
import { Random } from "../../../src/foundation/base/random.ts";
import { sealed } from "../../../src/storage/rdb/dump-footer.ts";
import { dumpOf, restoringFrom } from "../../../src/storage/rdb/dump-payload.ts";
import { lengthText, stringText } from "../../../src/storage/rdb/rdb-encoding.ts";
import { type RdbRecord, readRdb, UnreadableRdb } from "../../../src/storage/rdb/rdb-records.ts";
import { streamCommands } from "../../../src/storage/rdb/stream-commands.ts";
import type { Hash } from "../../../src/storage/store/collections/hash.ts";
import { packLzf } from "../../../src/storage/store/collections/lzf.ts";
import type { Stream } from "../../../src/storage/store/collections/stream.ts";
import { finish } from "../../../src/storage/store/work.ts";
import { amount } from "../../support/amount.ts";
import { restoredFrom } from "../../support/decoders.ts";

const LONG = "x".repeat(70);
const YEAR_2100 = 4_102_444_800_000;
const NO_CHECKSUM = `\xff${"\0".repeat(8)}`;

const fileOf = (name: string): string =>
  readFileSync(new URL(`files/${name}.rdb`, import.meta.url), "latin1");

async function* chunksOf(text: string, bytes: number): AsyncGenerator<string> {
  for (let at = 0; at < text.length; at += bytes) yield text.slice(at, at + bytes);
}

async function recordsOf(text: string, chunkBytes = 65_536): Promise<RdbRecord[]> {
  const records: RdbRecord[] = [];
  for await (const record of readRdb(chunksOf(text, chunkBytes))) records.push(record);
  return records;
}

/** By key: its value in plain form. A stream is shown as the commands that rebuild it. */
async function keysOf(text: string, chunkBytes?: number): Promise<Record<string, unknown>> {
  const keys: Record<string, unknown> = {};
  for (const record of await recordsOf(text, chunkBytes)) {
    if (record.type !== "key") continue;
    const { key, part } = record;
    const name = `${key.database === 0 ? "" : `${key.database}:`}${key.name}${key.expiresAtMs === null ? "" : `@${key.expiresAtMs}`}`;
    if (part.type === "stream")
      keys[name] = [...streamCommands("k", part.value)].map((args) => args.join(" "));
    else if (part.type === "string" || part.type === "unsupported") keys[name] = Object.values(part)[1];
    else {
      const members = part.members.map((member) => Object.values(member).join(" "));
      keys[name] = [part.type, ...(part.type === "list" ? members : members.sort())];
    }
  }
  return keys;
}

describe.each(["redis-6.2", "redis-7.2", "redis-8.8", "valkey-9.1"])("a file of %s", (name) => {
  const file = fileOf(name);

  it.each([1, 65_536])("is read whole from chunks of %i bytes", async (chunkBytes) => {
    const at = (atMs: number): string => (/8.8|9.1/.test(name) ? ` ${atMs}` : "");
    expect(await keysOf(file, chunkBytes)).toMatchObject({
      text: "hello",
      number: "-12345",
      long: LONG,
      [`expires@${YEAR_2100}`]: "v",
      "3:other": "1",
      list: ["list", "a", "1", LONG],
      integers: ["set", "1", "70000"],
      set: ["set", "a", "b"],
      "large-set": ["set", LONG],
      hash: ["hash", "a 1"],
      "large-hash": ["hash", `a ${LONG}`],
      zset: ["zset", "a 1.5", "b Infinity"],
      "large-zset": ["zset", `${LONG} -2`],
      fields: ["hash", `a 1${at(YEAR_2100)}`, "b 2"],
      "large-fields": ["hash", `a ${LONG}${at(YEAR_2100)}`, "b 2", `c 3${at(YEAR_2100 + 5)}`],
      edge: expect.arrayContaining([`XADD k 1-1 f ${"x".repeat(16_378)} g h`]),
      stream: expect.arrayContaining([
        "XADD k 2-1 f w",
        expect.stringMatching(/^XCLAIM k g c 0 1-1 TIME \d+ RETRYCOUNT 1/),
        "XTRIM k MAXLEN 1",
      ]),
    });
  });

  it("is refused if it is cut off or has a changed byte", async () => {
    for (let at = 0; at < file.length; at += amount(23, 1)) {
      await expect(recordsOf(file.slice(0, at))).rejects.toThrow(at < 9 ? "not an RDB file" : "truncated");
      const changed =
        file.slice(0, at) + String.fromCharCode(file.charCodeAt(at) ^ 0x10) + file.slice(at + 1);
      await expect(recordsOf(changed)).rejects.toThrow(UnreadableRdb);
    }
    await expect(recordsOf(`${file}*1\r\n`)).rejects.toThrow("more data follows");
  });
});

it("libraries and released entries of Redis 8.8 are read, and its arrays are named", async () => {
  const file = fileOf("redis-8.8");
  expect(await recordsOf(file)).toContainEqual({
    type: "library",
    source: expect.stringContaining("name=lib"),
  });
  expect(await keysOf(file)).toMatchObject({
    array: "the array type of Redis 8.8",
    released: expect.arrayContaining([expect.stringMatching(/^XCLAIM k g {2}0 \d+-0 TIME 0 /)]),
  });
});

it("what Crema cannot store is skipped with its reason, and the next key is read", async () => {
  const moduleId = "\x81\x45\xe2\x52\x38\xdf\x91\x2c\x03";
  const file = [
    `REDIS0009\x07${stringText("json")}${moduleId}\x02\x07\x04${"d".repeat(8)}\x05${stringText("{}")}\x00`,
    `\x02${stringText("huge")}\x01${stringText("x".repeat(VALUE_BYTES_MAX + 1))}`,
    `\x00${stringText("")}${stringText("v")}`,
    `\xfd\x01\x00\x00\x00\x00${stringText("seconds")}${stringText("v")}`,
    `\xfe\x10\x00${stringText("k")}${stringText("v")}${NO_CHECKSUM}`,
  ].join("");
  expect(await keysOf(file)).toEqual({
    json: "module type ReJSON-RL",
    huge: "a string of more than 512 MiB or a member of more than 16 MiB",
    "": "v",
    "seconds@1000": "v",
    "16:k": "v",
  });
});

it("a zipmap is read, with long values and unused bytes", async () => {
  const map = `\x02\x01a\x01\x021??\x01b\xfe\x2c\x01\x00\x00\x00${"x".repeat(300)}\xff`;
  const file = (text: string): string => `REDIS0003\x09\x01h${stringText(text)}\xff`;
  expect(await keysOf(file(map))).toEqual({ h: ["hash", "a 1", `b ${"x".repeat(300)}`] });
  for (let at = 0; at < 20; at++)
    await expect(keysOf(file(map.slice(0, at)))).rejects.toThrow("invalid zipmap");
});

it.each([
  ["REDIS0008\x06", "unsupported encoding"],
  ["REDIS0010\xf6", "unsupported encoding"],
  ["REDIS0099\x40", "unsupported encoding"],
  ["REDIS0011\x40", "damaged"],
])("the unreadable item of %j is reported as: %s", async (file, reason) => {
  await expect(recordsOf(file)).rejects.toThrow(reason);
});

it("a large collection is returned in parts before the rest of it is read", async () => {
  let chunks = 0;
  async function* endless(): AsyncGenerator<string> {
    yield `REDIS0009\x01${stringText("list")}${lengthText(2 ** 40)}`;
    for (; ; chunks++) yield stringText("element").repeat(1_000);
  }
  let parts = 0;
  for await (const record of readRdb(endless())) {
    expect(record).toMatchObject({ isFirst: parts === 0, isLast: false });
    if (++parts === 20) break;
  }
  expect(chunks).toBeLessThan(25);
});

describe("RESTORE", () => {
  const dump = (hex: string): string => Buffer.from(hex, "hex").toString("latin1");
  const restored = (hex: string) => (restoredFrom(dump(hex)) as { value: unknown }).value;
  const STREAM =
    "1b0110000000000000000100000000000000011d1d0000000a0001010001010181660200010201000100018176020401ff010101010100000100406440640000000e00577306f12d036ad7";
  const HASHES = {
    "Redis 8.8":
      "1800d8c32cbb03000003010162c002000161c3094046017878e03900017878060163c0030e00e0a244f2b1d6694b",
    "Valkey 9.1":
      "16030161c3094046017878e03900017878ffffffffffffffff0162c00200d8c32cbb0300000163c00305d8c32cbb0300005000cb82f760a84dbad4",
  };

  it.each(Object.entries(HASHES))("keeps the expiry of hash fields of %s", (_, hex) => {
    const hash = restored(hex) as Hash;
    expect(["a", "b", "c"].map((field) => hash.momentOf(field))).toEqual([
      undefined,
      YEAR_2100,
      YEAR_2100 + 5,
    ]);
    expect(dumpOf((restoredFrom(dumpOf(hash)) as { value: Hash }).value)).toBe(dumpOf(hash));
  });

  it("reads a stream of Redis 8.8", () => {
    expect((restored(STREAM) as Stream).length).toBe(1);
  });

  it("refuses the newer formats where replicas of release 0.2.0 must agree", () => {
    const shortTrailer = sealed(
      `\x14${stringText(`\x08\x40\x00\x00\x01\x00\xf0\xfa\x3f\x00\x00${"x".repeat(16_378)}\x7f\xff\xff`)}`,
    );
    for (const payload of [...[STREAM, ...Object.values(HASHES)].map(dump), shortTrailer]) {
      expect(restoredFrom(payload).type).toBe("value");
      expect(finish(restoringFrom(payload, undefined, false)).type).toBe("unreadable");
    }
  });
});

describe("a string of more than 16 MiB", () => {
  const random = new Random(1);
  // Words of a small vocabulary give matches at all distances, with literals between them.
  const block = Array.from({ length: 50_000 }, () => random.nextBelow(3_000).toString(36).repeat(3)).join();
  const repeats = Math.ceil(VALUE_BYTES_MAX / block.length) + 1;
  const value = block.repeat(repeats);
  const packed = packLzf(block).repeat(repeats);
  const compressed = (bytes: string, length: number) =>
    `\xc3${lengthText(bytes.length)}${lengthText(length)}${bytes}`;
  const read = (stored: string) => recordsOf(`REDIS0009\x00${stringText("k")}${stored}${NO_CHECKSUM}`);

  it.each([
    ["plain", () => stringText(value)],
    ["compressed", () => compressed(packed, value.length)],
  ])("is read in parts if it is %s", async (_, stored) => {
    const parts = (await read(stored())).flatMap((record) =>
      record.type === "key" ? [record.part.value] : [],
    );
    expect(parts.length).toBeGreaterThan(16);
    expect(parts.join("") === value).toBe(true);
  });

  it.each([
    ["is shorter than it says", () => compressed("\x00a", value.length)],
    ["is longer than it says", () => compressed(packed, value.length - 1)],
    ["ends inside an item", () => compressed("\x05a", value.length)],
    ["refers to bytes before its start", () => compressed(`\x20\x00${packed}`, value.length + 3)],
  ])("is damaged if it %s", async (_, stored) => {
    await expect(read(stored())).rejects.toThrow("invalid compressed string");
  });
});
