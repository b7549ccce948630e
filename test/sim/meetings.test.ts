import { expect, test } from "vitest";
import { Meetings } from "../../src/sim/mix/meetings.ts";

test("a feature meets only the transitions shortly before, during and shortly after its use", () => {
  let nowMs = 0;
  const meetings = new Meetings(() => nowMs);
  meetings.pass("split");
  nowMs = 100;
  meetings.use("redis");
  meetings.pass("rule");
  nowMs = 1_000;
  meetings.use("crc16", 5_000);
  nowMs = 4_000;
  meetings.pass("leader");
  expect([...meetings.met]).toEqual(["redis split", "redis rule", "crc16 leader"]);
});
