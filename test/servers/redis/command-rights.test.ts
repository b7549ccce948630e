/** What the commands say about the rights they need, against what Redis says. */
import { readFileSync } from "node:fs";
import { describe, expect, it } from "vitest";
import { keyAccessOf } from "../../../src/execution/commands/command-facts.ts";
import { rightsOf } from "../../../src/servers/redis/command-rights.ts";
import { COMMAND_SPECS } from "../../../src/servers/redis/command-specs.ts";

interface Recorded {
  readonly categories: readonly string[];
  /** Flags of each key specification. */
  readonly keys: readonly string[];
}

const [, ...lines] = readFileSync(new URL("redis-rights.txt", import.meta.url), "utf8")
  .trimEnd()
  .split("\n");
/** Commands that Redis added after the recorded version. */
const NEWER = [
  "delex | @write @string @fast | RW delete variable_flags",
  "delifeq | @write @string @fast | RM delete",
  "digest | @read @string @fast | RO access",
  "hgetdel | @write @hash @fast | RW access delete",
  "hgetex | @write @hash @fast | RW access update",
  ...["hexpire", "hexpireat", "hpersist", "hpexpire", "hpexpireat", "hsetex"].map(
    (name) => `${name} | @write @hash @fast | RW update`,
  ),
  ...["hexpiretime", "hpexpiretime", "hpttl", "httl"].map(
    (name) => `${name} | @read @hash @fast | RO access`,
  ),
  "msetex | @write @string @slow | OW update",
  "xackdel | @write @stream @fast | RW update delete",
  "xdelex | @write @stream @fast | RW delete",
];
const REDIS: ReadonlyMap<string, Recorded> = new Map(
  [...lines, ...NEWER].map((line) => {
    const [name = "", categories = "", keys = ""] = line.split(" | ");
    return [name, { categories: categories.replaceAll("@", "").split(" "), keys: keys.split(" ; ") }];
  }),
);

/** CLIENT ORDER, POSITION and WAITPOS are not Redis' own. That PUBSUB HELP is in no group, unlike the help of all others, is not copied. */
const OWN = new Set(["client|order", "position", "waitpos", "pubsub|help"]);

/** What `flags` of a key specification say about the value. */
function accessOf(flags: string): string {
  const reads = flags.includes("access");
  const writes = /update|insert|delete/.test(flags);
  if (reads && writes) return "read-write";
  return reads ? "read" : writes ? "write" : "exists";
}

describe("rights of commands", () => {
  it.each(rightsOf(COMMAND_SPECS).filter(({ name }) => !OWN.has(name)))(
    "$name is in the categories that Redis has it in",
    ({ name, categories }) => {
      expect([...categories].sort()).toEqual([...(REDIS.get(name)?.categories ?? [])].sort());
    },
  );

  it.each(
    COMMAND_SPECS.filter(({ firstKey, findKeys, name }) => firstKey > 0 && !findKeys && name !== "set"),
  )("$name needs the access to its keys that Redis asks for", (spec) => {
    const expected = (REDIS.get(spec.name)?.keys ?? []).map(accessOf);
    const args = [spec.name, "a", "b", "c"];
    const found = expected.map((_, index) => keyAccessOf(spec, args, index));
    expect(found).toEqual(expected);
  });

  it.each([
    ["set key value", "write"],
    ["set key value EX 10 GET", "read-write"],
    ["set key get", "write"],
    ["sort key", "read"],
    ["lmpop 1 key left", "read-write"],
  ])("%s needs %s access", (request, access) => {
    const args = request.split(" ");
    const spec = COMMAND_SPECS.find(({ name }) => name === args[0]);
    expect(spec && keyAccessOf(spec, args, 0)).toBe(access);
  });

  it("covers every command and subcommand once", () => {
    const names = rightsOf(COMMAND_SPECS).map(({ name }) => name);
    expect(new Set(names).size).toBe(names.length);
    expect(names).toEqual(expect.arrayContaining(COMMAND_SPECS.map(({ name }) => name)));
  });
});
