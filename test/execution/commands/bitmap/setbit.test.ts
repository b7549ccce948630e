import { expect, test } from "vitest";
import { refusal, useDoor } from "../../../servers/redis/commands/use-door.ts";

const use = useDoor();

test("SETBIT answers the bit that was there, and pads with zero bytes", async () => {
  expect(await use.ask("SETBIT k 7 1")).toBe(0);
  expect(await use.ask("SETBIT k 7 0")).toBe(1);
  expect(await use.ask("SETBIT k 17 1")).toBe(0);
  expect(await use.ask("GET k")).toBe("\0\0@");
});

test("GETBIT reads each bit, and zeros behind the end", async () => {
  await use.ask("SET k a@");
  let bits = "";
  for (let at = 0; at < 24; at++) bits += await use.ask(`GETBIT k ${at}`);
  expect(bits).toBe("011000010100000000000000");
  expect(await use.ask("GETBIT missing 4294967295")).toBe(0);
});

test("offsets and bits that cannot be are refused in Redis' words", async () => {
  const offset = refusal("ERR bit offset is not an integer or out of range");
  for (const words of ["SETBIT k -1 1", "SETBIT k x 1", "SETBIT k 4294967296 1", "GETBIT k 4294967296"])
    expect(await use.ask(words), words).toEqual(offset);
  expect(await use.ask("SETBIT k 1 2")).toEqual(refusal("ERR bit is not an integer or out of range"));
});
