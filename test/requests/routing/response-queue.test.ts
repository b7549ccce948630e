/**
 * Large answers wait for their link one after the other, and whoever only reads is told when that takes too long.
 */
import { beforeEach, expect, test } from "vitest";
import { shardId } from "../../../src/foundation/base/ids.ts";
import { TransitBudget } from "../../../src/foundation/scheduler/transit-budget.ts";
import { type Answer, ResponseQueue } from "../../../src/requests/routing/response-queue.ts";
import { VirtualClock } from "../../../src/sim/virtual-clock.ts";

const MIB = 1024 * 1024;
let sent: string[];
let bufferedBytes: number;
let line: ResponseQueue;

function answer(number: number, bytes: number, isRead = true): Answer {
  return {
    number,
    shard: shardId(0),
    value: "v",
    index: 1,
    failure: null,
    bytes,
    isRead,
    isDivisible: false,
    hasMore: false,
  };
}

/** The link has sent what it had; what it was given next. */
function drain(nowMs: number): readonly string[] {
  bufferedBytes = 0;
  line.drained(nowMs);
  return sent.splice(0);
}

beforeEach(() => {
  sent = [];
  bufferedBytes = 0;
  line = new ResponseQueue({
    get bufferedBytes() {
      return bufferedBytes;
    },
    write: ({ number, failure, bytes }) => {
      sent.push(`${number}${failure === null ? "" : ` ${failure}`}`);
      bufferedBytes += bytes;
      return true;
    },
  });
});

test("a link gets large answers until it has a mebibyte before it, the others in order when it has sent them", () => {
  for (let number = 1; number <= 4; number++) line.add(answer(number, 0.6 * MIB), 0);
  expect(sent.splice(0)).toEqual(["1", "2"]);
  expect(line.size).toBe(2);
  line.add(answer(5, 0.6 * MIB), 0);
  expect(drain(10)).toEqual(["3", "4"]);
  expect(drain(20)).toEqual(["5"]);
  expect(line.size).toBe(0);
});

test("a read that waited for four seconds is told to come back; what a write answers is sent", () => {
  bufferedBytes = 2 * MIB;
  line.add(answer(1, MIB), 0);
  line.add(answer(2, MIB, false), 0);
  line.add(answer(3, MIB), 3_000);
  expect(drain(4_001)).toEqual(["1 busy", "2"]);
  expect(drain(4_002)).toEqual(["3"]);
});

test("reads beyond 256 MiB are told at once, and there is room again when some have left", () => {
  bufferedBytes = 2 * MIB;
  for (let number = 1; number <= 17; number++) line.add(answer(number, 16 * MIB), 0);
  line.add(answer(18, 16 * MIB, false), 0);
  expect(sent.splice(0)).toEqual(["17 busy"]);
  expect(drain(1)).toEqual(["1"]);
  expect(drain(2)).toEqual(["2"]);
  line.add(answer(19, 16 * MIB), 0);
  expect(sent).toEqual([]);
});

test("the results of long reads count as in transit while they wait, and the oldest is refused beyond the budget", async () => {
  const clock = new VirtualClock();
  const transit = Object.assign(new TransitBudget(clock), { dataBytesMax: () => 0 });
  bufferedBytes = MIB;
  for (const number of [1, 2, 3]) {
    const result = { ...answer(number, 20 * MIB), value: ["v".repeat(20 * MIB)] };
    line.add(result, 0);
    line.countIn(transit, result);
  }
  expect([line.isCongested, transit.hasReplyRoom]).toEqual([true, false]);
  await clock.runFor(2_000);
  expect(transit.hasReplyRoom).toBe(true);
  expect(drain(2_000).map((text) => text.includes("busy"))).toEqual([true, false]);
  expect(Math.round(transit.usedBytes / MIB)).toBe(20);
  line.close();
  expect(transit.usedBytes).toBe(0);
});
