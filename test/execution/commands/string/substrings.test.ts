import { expect, test } from "vitest";
import { STRING_BYTES_MAX } from "../../../../src/foundation/base/limits.ts";
import { refusal, useDoor } from "../../../servers/redis/commands/use-door.ts";

const use = useDoor();

test("STRLEN counts bytes, 0 for an absent key, and does not fetch the value", async () => {
  await use.ask("SET k \xc3\xa9!");
  expect(await use.ask("STRLEN k")).toBe(3);
  expect(use.door.asked.at(-1)?.what).toEqual({ type: "length", key: "k" });
  expect(await use.ask("STRLEN absent")).toBe(0);
});

test.each(["GETRANGE", "SUBSTR"])("%s counts from either end", async (command) => {
  await use.ask("SET k abcdef");
  expect(await use.ask(`${command} k 1 2`)).toBe("bc");
  expect(await use.ask(`${command} k -2 -1`)).toBe("ef");
  expect(await use.ask(`${command} absent 0 -1`)).toBe("");
});

test("SETRANGE overwrites and pads with zero bytes", async () => {
  expect(await use.ask("SETRANGE k 2 ab")).toBe(4);
  expect(await use.ask("GET k")).toBe("\0\0ab");
});

test("SETRANGE of nothing changes nothing and is sent as a read", async () => {
  await use.ask("SET k abc");
  expect(await use.ask("SETRANGE k 10 ")).toBe(3);
  expect(use.door.asked.at(-1)?.what).toEqual({ type: "uncounted", query: { type: "length", key: "k" } });
});

test("SETRANGE refuses to make a value too large", async () => {
  const text = "ERR string exceeds maximum allowed size (proto-max-bulk-len)";
  expect(await use.ask("SETRANGE k 536870912 x")).toEqual(refusal(text));
  expect(await use.ask("SETRANGE k 9223372036854775807 x")).toEqual(refusal(text));
});

test("APPEND answers the new length", async () => {
  expect(await use.ask("APPEND k ab")).toBe(2);
  expect(await use.ask("APPEND k cd")).toBe(4);
  expect(await use.ask("GET k")).toBe("abcd");
});

test("APPEND beyond the largest value is refused and changes nothing", async () => {
  await use.ask(`SETRANGE k ${STRING_BYTES_MAX - 1} x`);
  expect(await use.ask("APPEND k y")).toEqual(
    refusal("ERR string exceeds maximum allowed size (proto-max-bulk-len)"),
  );
  expect(await use.ask("STRLEN k")).toBe(STRING_BYTES_MAX);
});
