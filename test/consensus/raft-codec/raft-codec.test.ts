import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import type { Entry } from "../../../src/consensus/raft/entry.ts";
import { logIndex, term as toTerm } from "../../../src/foundation/base/ids.ts";
import { WireError } from "../../../src/foundation/encoding/wire-error.ts";
import { decodeRaftMessage } from "../../support/decoders.ts";
import { encode, FROM, messages, TO } from "./raft-arbitraries.ts";

describe("the raft codec", () => {
  test("decodes every message to what was encoded, at any offset", async () => {
    await fc.assert(
      fc.property(messages, fc.nat(9), (message, offset) => {
        const bytes = encode(message);
        const shifted = new Uint8Array(offset + bytes.length);
        shifted.set(bytes, offset);
        expect(decodeRaftMessage(shifted, offset, FROM, TO)).toEqual(message);
      }),
      { numRuns: 2_000 },
    );
  });

  test("refuses a message cut short at any byte", async () => {
    await fc.assert(
      fc.property(messages, (message) => {
        const bytes = encode(message);
        for (let length = 0; length < bytes.length; length++) {
          expect(() => decodeRaftMessage(bytes.subarray(0, length), 0, FROM, TO)).toThrow(WireError);
        }
      }),
      { numRuns: 200 },
    );
  });

  test("refuses a byte too many", () => {
    const bytes = encode({ type: "timeout-now", from: FROM, to: TO, term: toTerm(3) });
    expect(() => decodeRaftMessage(new Uint8Array([...bytes, 0]), 0, FROM, TO)).toThrow(/trailing bytes/);
  });

  test("answers garbage with a message or a WireError, never with anything else", async () => {
    const garbage = fc.oneof(
      fc.uint8Array({ maxLength: 64 }),
      fc.tuple(messages, fc.nat(), fc.nat(255)).map(([message, at, value]) => {
        const bytes = encode(message);
        bytes[at % bytes.length] = value;
        return bytes;
      }),
    );
    await fc.assert(
      fc.property(garbage, (bytes) => {
        try {
          decodeRaftMessage(bytes, 0, FROM, TO);
        } catch (error) {
          expect(error).toBeInstanceOf(WireError);
        }
      }),
      { numRuns: 10_000 },
    );
  });

  test("keeps nothing of the input: entries outlive the buffer they came in", () => {
    const entry: Entry = { kind: "data", index: logIndex(1), term: toTerm(1), data: Buffer.of(7, 8) };
    const bytes = encode({
      type: "append-request",
      from: FROM,
      to: TO,
      term: toTerm(1),
      session: 1,
      previousIndex: logIndex(0),
      previousTerm: toTerm(0),
      entries: [entry],
      commit: logIndex(0),
    });
    const decoded = decodeRaftMessage(bytes, 0, FROM, TO);
    bytes.fill(0xff);
    expect(decoded.type === "append-request" && decoded.entries).toEqual([entry]);
  });

  test.each([
    ["an entry of a later term than its sender", [5, 1, 1, 0, 0, 0, 1, 0, 2]],
    ["a log end of a later term than its sender", [1, 1, 9, 2]],
    ["a snapshot of a later term than its sender", [9, 1, 9, 2, 0, 0, 0, 0, 0]],
    ["a flag that is neither 0 nor 1", [2, 1, 2]],
    ["more entries than bytes could hold", [5, 1, 1, 0, 0, 0, 0xff, 0xff, 0xff, 0xff, 0x7f]],
    ["an unknown message", [0, 1]],
    ["a term beyond 2^52", [10, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0x0f]],
    [
      "a configuration that names a node twice",
      [9, 1, 9, 1, 2, 0, 0, 0, 0, 0, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0, 1, 0, 0, 0, 0],
    ],
  ])("refuses %s", (_what, bytes) => {
    expect(() => decodeRaftMessage(new Uint8Array(bytes), 0, FROM, TO)).toThrow(WireError);
  });
});
