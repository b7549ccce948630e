/** The formats of files. */
import { gzipSync } from "node:zlib";
import { expect, it } from "vitest";
import { fileRecords } from "../../src/import/input/file-records.ts";
import { filesInManifest } from "../../src/import/input/manifest.ts";
import { requestText } from "../../src/wire/resp/request-text.ts";

const RDB = "REDIS0004\x00\x01k\x01v\xff";
const LOG = requestText(["SET", "k", "\xff\r\n"]);
const gzipped = (text: string): string => gzipSync(Buffer.from(text, "latin1")).toString("latin1");

/** Reads byte by byte. */
async function itemsOf(file: string): Promise<string[]> {
  async function* bytes() {
    yield* file;
  }
  const items: string[] = [];
  for await (const record of fileRecords(bytes(), false))
    items.push(
      ...(record.type === "commands" ? record.commands.map(({ args }) => args.join(" ")) : [record.type]),
    );
  return items;
}

it.each([
  ["the output of redis-cli --rdb -", RDB + "5e".repeat(20), ["key"]],
  ["commands with annotations", `#TS:1\r\n${LOG}#TS:2\r\n`, ["SELECT 0", "SET k \xff\r\n"]],
  ["commands after RDB data", RDB + LOG + LOG, ["key", "SELECT 0", "SET k \xff\r\n", "SET k \xff\r\n"]],
])("reads %s, also compressed", async (_, file, items) => {
  expect([await itemsOf(file), await itemsOf(gzipped(file))]).toEqual([items, items]);
});

it.each([
  ["it is empty", ""],
  ["not an RDB file", "hello"],
  ["more data follows", RDB + RDB],
  ["more data follows", RDB + "5e".repeat(21)],
  ["gzip data is truncated", gzipped(RDB).slice(0, -1)],
  ["gzip data is damaged", `${gzipped(LOG).slice(0, -1)}x`],
  [`at byte ${LOG.length} is incomplete`, LOG + LOG.slice(0, -1)],
  ["at byte 0 is incomplete", requestText(["multi"]) + LOG],
  ["stated length", LOG.replace("$1", "$2")],
  ["unexpected EXEC", requestText(["EXEC"])],
  ["invalid database", requestText(["SELECT", "-1"])],
])("refuses a file with: %s", async (reason, file) => {
  await expect(itemsOf(file)).rejects.toThrow(reason);
});

it("a manifest yields the base and then the increments", () => {
  const text =
    '# note\nfile b seq 2 type i startoffset 0\nfile old seq 1 type h\nseq 2 type b file "a \\x41\\""\n';
  expect(filesInManifest(text)).toEqual(['a A"', "b"]);
});

it.each([
  ["lists no files", ""],
  ["no file of its directory", "file ../a seq 1 type b"],
  ["second base", "file a seq 1 type b\nfile b seq 2 type b"],
  ["out of order", "file a seq 2 type i\nfile b seq 1 type i"],
  ["lacks a sequence number or a type", "file a seq 1 ty"],
])("refuses a manifest with: %s", (reason, text) => {
  expect(() => filesInManifest(text)).toThrow(reason);
});
