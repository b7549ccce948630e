import { describe, expect, test } from "vitest";
import { keyFlagsOf } from "../../../../src/execution/commands/command-facts.ts";
import { COMMAND_SPECS } from "../../../../src/servers/redis/command-specs.ts";
import { Status, type Value } from "../../../support/resp-client.ts";
import { useDoor as doorOfTests } from "./use-door.ts";

const use = doorOfTests();

describe("COMMAND", () => {
  test("COUNT, LIST and the plain form agree with the table", async () => {
    expect(await use.ask("COMMAND COUNT")).toBe(COMMAND_SPECS.length);
    const listed = (await use.ask("COMMAND LIST")) as string[];
    expect(listed.filter((name) => !name.includes("|"))).toEqual(COMMAND_SPECS.map(({ name }) => name));
    expect(listed).toContain("config|get");
    expect(((await use.ask("COMMAND")) as Value[]).length).toBe(COMMAND_SPECS.length);
  });

  test("INFO lists subcommands with their own keys, and finds them by name", async () => {
    const [family, create, unknown] = await use.ask("COMMAND INFO xgroup XGROUP|Create xgroup|nosuch");
    expect(create.slice(0, 6)).toEqual([
      "xgroup|create",
      -5,
      expect.arrayContaining([new Status("write")]),
      2,
      2,
      1,
    ]);
    expect(family[9]).toContainEqual(create);
    expect(unknown).toBeNull();
  });

  test("INFO tells arity, flags and keys, and null for what is unknown", async () => {
    const flags = [new Status("readonly"), new Status("fast")];
    const categories = (...names: string[]) => names.map((name) => new Status(`@${name}`));
    expect(await use.ask("COMMAND INFO GET nosuch mset")).toEqual([
      ["get", 2, flags, 1, 1, 1, categories("read", "fast", "string"), [], [expect.any(Array)], []],
      null,
      [
        "mset",
        -3,
        [new Status("write"), new Status("denyoom")],
        1,
        -1,
        2,
        categories("write", "slow", "string"),
        [],
        [expect.any(Array)],
        [],
      ],
    ]);
  });

  test("LIST finds the commands of a category", async () => {
    expect(await use.ask("COMMAND LIST FILTERBY ACLCAT hyperloglog")).toEqual([
      "pfadd",
      "pfcount",
      "pfmerge",
    ]);
    expect(await use.ask("COMMAND LIST FILTERBY ACLCAT nosuch")).toEqual([]);
  });

  test("DOCS has a summary of every command", async () => {
    await use.ask("HELLO 3");
    const docs = (await use.ask("COMMAND DOCS")) as Map<string, Map<string, string>>;
    expect([...docs.keys()]).toEqual(COMMAND_SPECS.map(({ name }) => name));
    for (const [name, doc] of docs) expect(doc.get("summary")?.length, name).toBeGreaterThan(10);
    expect([...((await use.ask("COMMAND DOCS get nosuch")) as Map<string, unknown>).keys()]).toEqual(["get"]);
  });

  test("DOCS tells how a command and its subcommands are called", async () => {
    await use.ask("HELLO 3");
    const docs = (await use.ask("COMMAND DOCS set client")) as Map<string, Map<string, Value>>;
    const isOptional = ["flags", [new Status("optional")]] as const;
    const token = (word: string) =>
      new Map([
        ["name", word.toLowerCase()],
        ["type", "pure-token"],
        ["token", word],
      ]);
    const args = docs.get("set")?.get("arguments");
    if (!Array.isArray(args)) throw new Error("SET has arguments");
    expect(args.slice(0, 3)).toEqual([
      new Map([
        ["name", "key"],
        ["type", "key"],
      ]),
      new Map([
        ["name", "value"],
        ["type", "string"],
      ]),
      new Map<string, unknown>([
        ["name", expect.stringMatching(/^nx_xx/)],
        ["type", "oneof"],
        isOptional,
        ["arguments", expect.arrayContaining([token("NX"), token("XX")])],
      ]),
    ]);
    const subcommands = docs.get("client")?.get("subcommands") as Map<string, Map<string, Value>>;
    expect(subcommands.get("client|setname")?.get("arguments")).toHaveLength(1);
    expect(subcommands.get("client|id")?.has("arguments")).toBe(false);
  });

  test.each([
    ["GET a", ["a"]],
    ["MSET a 1 b 2", ["a", "b"]],
    ["del a b c", ["a", "b", "c"]],
    ["RENAME a b", ["a", "b"]],
  ])("GETKEYS of %s", async (request, keys) => {
    expect(await use.ask(`COMMAND GETKEYS ${request}`)).toEqual(keys);
  });

  test.each([
    ["SET k v", [["k", ["OW", "update"]]]],
    ["SET k v GET", [["k", ["RW", "access", "update"]]]],
    [
      "LMOVE a b LEFT RIGHT",
      [
        ["a", ["RW", "access", "delete"]],
        ["b", ["RW", "insert"]],
      ],
    ],
    [
      "SORT a STORE b",
      [
        ["a", ["RO", "access"]],
        ["b", ["OW", "update"]],
      ],
    ],
    ["OBJECT ENCODING k", [["k", ["RO"]]]],
    ["GET k", [["k", ["RO", "access"]]]],
  ])("GETKEYSANDFLAGS of %s", async (request, keys) => {
    const told = (await use.ask(`COMMAND GETKEYSANDFLAGS ${request}`)) as [string, { text: string }[]][];
    expect(told.map(([key, flags]) => [key, flags.map(({ text }) => text)])).toEqual(keys);
  });

  test("every command that writes says so of one of its keys", () => {
    const writing = COMMAND_SPECS.filter(({ firstKey, flags }) => firstKey > 0 && flags.includes("write"));
    expect(writing.length).toBeGreaterThan(80);
    const wrong = writing.filter((spec) =>
      [0, 1].every((at) => keyFlagsOf(spec, [spec.name, "delconsumer"], at).startsWith("RO")),
    );
    expect(wrong.map(({ name }) => name)).toEqual([]);
  });
});
