/** The formats of files. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { gzipSync } from "node:zlib";
import { expect, it } from "vitest";
import { requestText } from "../../../src/execution/resp/request-text.ts";
import { openFiles } from "../../../src/streams/import/input/file-input.ts";
import { fileRecords, TruncatedLog } from "../../../src/streams/import/input/file-records.ts";
import { filesInManifest } from "../../../src/streams/import/input/manifest.ts";
import { testFolder } from "../../integration/durability/backup-process.ts";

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
  ["a value of zeros", requestText(["SET", "k", "\0\0"]), ["SELECT 0", "SET k \0\0"]],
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
  ["line ends", LOG.replaceAll("\r\n", "\n")],
  ["line ends", LOG.replaceAll("\r\n", "\r")],
  ["line ends", LOG.replaceAll("\n", "\r\n")],
  ["line ends", `#TS:1\n${LOG}`],
  ["line ends", LOG + LOG.replaceAll("\r\n", "\n")],
  ["byte order mark", `\xef\xbb\xbf${LOG}`],
  ["damaged at byte", `${LOG}\0\0${LOG}`],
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
  ["several files", "file a seq 1 type b file b seq 1 type i"],
  ["UTF-16", "\xff\xfef\0"],
  ["second base", "file a seq 1 type b\nfile b seq 2 type b"],
  ["out of order", "file a seq 2 type i\nfile b seq 1 type i"],
  ["lacks a sequence number or a type", "file a seq 1 ty"],
])("refuses a manifest with: %s", (reason, text) => {
  expect(() => filesInManifest(text)).toThrow(reason);
});

it("zeros from any byte on are a truncation", async () => {
  for (let length = 0; length <= LOG.length; length++)
    for (const start of [LOG, RDB])
      await expect(itemsOf(start + LOG.slice(0, length) + "\0".repeat(40))).rejects.toThrow(TruncatedLog);
});

it.each(["\n", "\r\n", "\r"])(
  "a directory copied by macOS, with %j in its manifest and zeros for an increment, is read",
  async (end) => {
    const folder = await testFolder();
    const lines = ["\uFEFFfile base seq 1 type b", "file one seq 1 type i", "file two seq 2 type i", ""];
    const files = {
      "a.manifest": lines.join(end),
      "._a.manifest": "\0\x05",
      base: "",
      one: requestText(["DEL", "k"]),
      two: "\0".repeat(9),
    };
    for (const [name, content] of Object.entries(files)) writeFileSync(join(folder, name), content);
    async function commands(acceptsPartial: boolean): Promise<string[]> {
      const input = await openFiles(folder, { signal: new AbortController().signal, acceptsPartial });
      const names: string[] = [];
      for await (const record of input.read({ notes: new Set(), counting: (file) => file.iterator() }))
        names.push(...(record.commands ?? []).map(({ args }) => args[0]));
      return names;
    }
    await expect(commands(false)).rejects.toThrow(/zeros.*--partial/);
    expect(await commands(true)).toContain("DEL");
  },
);
