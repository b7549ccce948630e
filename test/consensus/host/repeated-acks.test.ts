import { expect, test } from "vitest";
import { RepeatedAcks } from "../../../src/consensus/host/repeated-acks.ts";

const ACK = { type: "append-response", term: 3, session: 2, rejected: false, index: 10 };

test("an acknowledgement is not repeated until the next tick", () => {
  const acks = new RepeatedAcks();
  expect([ACK, { type: "heartbeat-response" }, ACK].map((each) => acks.isRepeated(each))).toEqual([
    false,
    false,
    true,
  ]);
  acks.tick();
  expect(acks.isRepeated(ACK)).toBe(false);
});

test.each([{ index: 11 }, { term: 4 }, { session: 3 }])("one with %o is news", (change) => {
  const acks = new RepeatedAcks();
  acks.isRepeated(ACK);
  expect(acks.isRepeated({ ...ACK, ...change })).toBe(false);
});

test.each([{ rejected: true }, { session: 0 }])(
  "refusals and answers to snapshots are always sent: %o",
  (change) => {
    const acks = new RepeatedAcks();
    const other = { ...ACK, ...change };
    expect([ACK, other, other, ACK].some((each) => acks.isRepeated(each))).toBe(false);
  },
);
