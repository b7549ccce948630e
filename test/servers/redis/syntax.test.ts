/** How commands are called, told to people in one line and to redis-cli in pieces. */
import { describe, expect, test } from "vitest";
import { COMMAND_SPECS } from "../../../src/servers/redis/command-specs.ts";
import { type Argument, parseSyntax } from "../../../src/servers/redis/syntax.ts";

/** The arguments as redis-cli shows them: how it looked at what COMMAND DOCS told it. */
function shown(args: readonly Argument[], between = " "): string {
  return args
    .map(({ name, type, token, isOptional, isMultiple, parts }) => {
      let text = name;
      if (type === "pure-token") text = "";
      if (parts !== undefined) text = shown(parts, type === "oneof" ? "|" : " ");
      if (isMultiple) text += ` [${text} ...]`;
      const named = [token, text].filter((word) => word !== undefined && word !== "").join(" ");
      return isOptional ? `[${named}]` : named;
    })
    .join(between);
}

describe("a syntax", () => {
  test.each([
    "",
    "key value [NX|XX] [GET] [EX seconds|PX milliseconds|KEEPTTL]",
    "key value [key value ...]",
    "[protover [AUTH username password] [SETNAME clientname]]",
    "cursor [MATCH pattern] [COUNT count]",
  ])("is read as it is written: %s", (syntax) => {
    expect(shown(parseSyntax(syntax))).toBe(syntax);
  });

  test("tells types, which follow from names unless they are named", () => {
    expect(parseSyntax("key increment:double [COUNT count] pattern <client-id>")).toEqual([
      { name: "key", type: "key" },
      { name: "increment", type: "double" },
      { name: "count", type: "integer", token: "COUNT", isOptional: true },
      { name: "pattern", type: "pattern" },
      { name: "client-id", type: "integer" },
    ]);
  });

  test.each(["[key", "key]", "(A|B", "a|b"])("with brackets that do not match is refused: %s", (syntax) => {
    expect(() => parseSyntax(syntax)).toThrow(/syntax/);
  });

  test.each(COMMAND_SPECS.map((spec) => [spec.name, spec] as const))("of %s fits its arity", (_, spec) => {
    if (spec.subcommands !== undefined) return;
    const args = parseSyntax(spec.syntax);
    const needed = args.filter(({ isOptional }) => !isOptional);
    const least = 1 + leastOf(needed);
    expect(least).toBe(Math.abs(spec.arity));
    if (spec.arity > 0) expect(args).toEqual(needed);
  });
});

/** How many words these arguments take at least. */
function leastOf(args: readonly Argument[]): number {
  let least = 0;
  for (const { type, parts, token, isOptional } of args) {
    if (isOptional) continue;
    if (token !== undefined && type !== "pure-token") least++;
    if (type === "oneof") least += Math.min(...(parts ?? []).map((part) => leastOf([part])));
    else least += type === "block" ? leastOf(parts ?? []) : 1;
  }
  return least;
}
