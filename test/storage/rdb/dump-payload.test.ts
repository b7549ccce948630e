/** Dumps of strings, against those that Redis 7.2 has written. */
import { Buffer } from "node:buffer";
import { describe, expect, it, test } from "vitest";
import { dumpOf } from "../../../src/storage/rdb/dump-payload.ts";
import { restoredFrom } from "../../support/decoders.ts";

const bytes = (hex: string): string => Buffer.from(hex, "hex").toString("latin1");

describe("a dump", () => {
  it.each([
    ["a short string", "000568656c6c6f0b000aad620598abc983", "hello"],
    ["an empty string", "00000b003444e133f2e04b53", ""],
    ["an integer of one byte", "00c07f0b00646a5642afcb2c9d", "127"],
    ["a negative one", "00c0ff0b00654cc3577897744c", "-1"],
    ["one of two bytes", "00c180000b0082a50ec6ed50a2ec", "128"],
    ["a negative one of two bytes", "00c17fff0b007ebf3f5ba91f6d09", "-129"],
    ["one of four bytes", "00c2ffffff7f0b0045ab58ed1db14428", "2147483647"],
    ["a larger one, as text", "000a323134373438333634380b008e6e94d0b1829f67", "2147483648"],
    ["a packed string", "00c3094040017878e033000178780b001fae680538e6bdcb", "x".repeat(64)],
    ["a long packed one", "00c30c412c016161e0ff00e017000161610b0022c47f11afd90e9a", "a".repeat(300)],
    [
      "one that repeats in part",
      "00c315360361626361e01102052068656c6c6fe00705016c6f0b00ccb9c7a02e9d0f18",
      `${"abc".repeat(10)}${" hello".repeat(4)}`,
    ],
  ])("of %s is read", (_, hex, value) => {
    expect(restoredFrom(bytes(hex))).toEqual({ type: "value", value });
  });

  it.each([0, 1, 63, 64, 16_383, 16_384, 100_000])("of %i bytes comes back as it was", (length) => {
    const value = Array.from({ length }, (_, at) => String.fromCharCode((at * 7) % 256)).join("");
    expect(restoredFrom(dumpOf(value))).toEqual({ type: "value", value });
  });

  test("that was changed or cut anywhere is refused", () => {
    const dump = bytes("00c315360361626361e01102052068656c6c6fe00705016c6f0b00ccb9c7a02e9d0f18");
    for (let at = 0; at < dump.length; at++) {
      const changed = dump.slice(0, at) + String.fromCharCode(dump.charCodeAt(at) ^ 1) + dump.slice(at + 1);
      expect(restoredFrom(changed).type).toBe("damaged");
      expect(restoredFrom(dump.slice(0, at)).type).toBe("damaged");
    }
  });
});
