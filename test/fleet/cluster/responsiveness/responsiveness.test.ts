import { describe, expect, test } from "vitest";
import {
  decodeMap,
  decodeMapCommand,
  encodeMap,
  encodeMapCommand,
  versionOf,
} from "../../../../src/fleet/cluster/cluster-codec.ts";
import { leaderOrder } from "../../../../src/fleet/cluster/leader-order.ts";
import { fromLeadershipFlags } from "../../../../src/fleet/cluster/leadership-flags.ts";
import { HORIZONS } from "../../../../src/fleet/cluster/responsiveness/delay-history.ts";
import { DelayMeter } from "../../../../src/fleet/cluster/responsiveness/delay-meter.ts";
import { HoldBack } from "../../../../src/fleet/cluster/responsiveness/responsiveness.ts";
import {
  slowVerdict,
  withoutSharedThrottling,
} from "../../../../src/fleet/cluster/responsiveness/slow-verdict.ts";
import { inZone, zoneFirst } from "../../../../src/fleet/cluster/zone-members.ts";
import { identityOf, idOf, mapOf } from "../example-map.ts";

const delays = (eventLoop, disk, link) => ({ "event-loop": eventLoop, disk, link });
const FAST = delays(1, 2, 1);
const SLOW = { slowness: { cause: "link", isRecovering: false } };

function mapWith(...changes) {
  const map = mapOf(changes.length);
  return { ...map, members: map.members.map((member, at) => ({ ...member, ...changes[at] })) };
}

test.each([
  ["a slow link", delays(1, 2, 400), [FAST, FAST], "link"],
  ["a slow disk", delays(1, 80, 1), [FAST, FAST], "disk"],
  ["a stall that also lengthens the other delays", delays(150, 150, 150), [FAST, FAST], "event-loop"],
  ["two slow members beside a fast one", delays(1, 2, 400), [delays(1, 2, 400), FAST], "link"],
  ["a delay below the floor", delays(19, 19, 19), [delays(0, 0, 0)], undefined],
  ["equally distant members", delays(1, 2, 160), [delays(1, 2, 60), delays(1, 2, 150)], undefined],
  ["the link to a peer that stalls", delays(1, 2, 150), [delays(150, 2, 1)], undefined],
  ["a disk beside peers that write nothing", delays(1, 80, 1), [delays(1, null, 1)], undefined],
  ["peers that do not respond", delays(500, 500, 500), [], undefined],
])("the verdict on %s", (_, own, peers, cause) => {
  expect(slowVerdict(own, peers, 20)?.cause).toBe(cause);
});

test.each([
  ["a throttled leader whose peers have the same quota", delays(45, 60, 70), 85, 0.15, undefined],
  ["a throttled leader whose peers have a whole processor", delays(45, 60, 70), 85, 1, "event-loop"],
  ["blocking code on a member whose peers have a quota", delays(400, 0, 0), 900, 0.15, "event-loop"],
  ["a slow link of a member whose peers have a quota", delays(1, 2, 100), 3, 0.15, "link"],
])("the verdict on %s", (_, own, stallMs, peersShare, cause) => {
  expect(slowVerdict(withoutSharedThrottling(own, stallMs, peersShare), [FAST, FAST], 20)?.cause).toBe(cause);
});

describe("the meter", () => {
  const measured = (periods, sample) => {
    const meter = new DelayMeter();
    meter.endPeriod(2_000, [idOf(1), idOf(2)]);
    for (let period = 0; period < periods; period++) {
      sample(meter, period);
      meter.endPeriod(2_000, [idOf(1), idOf(2)]);
    }
    return meter.present(HORIZONS.short);
  };

  test("counts the requests that would have arrived during a stall", () => {
    const found = measured(3, (meter) => {
      for (let tick = 0; tick < 12; tick++) meter.timerFired(0);
      meter.timerFired(700);
    });
    expect(found["event-loop"]).toBe(122.5);
  });

  test("ignores a single pause, and one slow peer of two", () => {
    const found = measured(10, (meter, period) => {
      meter.timerFired(period === 5 ? 5_000 : 0);
      meter.pongReceived(idOf(1), 1);
      meter.pongReceived(idOf(2), 400);
    });
    expect(found).toEqual(delays(0, 0, 1));
  });

  test("does not blame the link or the disk for a stall of its own", () => {
    const found = measured(3, (meter) => {
      meter.timerFired(600);
      meter.writeConfirmed(650);
      for (const peer of [1, 2]) meter.pongReceived(idOf(peer), 650);
    });
    expect(found).toEqual(delays(600, 0, 0));
  });

  test("ignores delays that have ended, and the odd slow write", () => {
    const found = measured(10, (meter, period) => {
      meter.timerFired(period < 5 ? 700 : 0);
      for (let write = 0; write < 10; write++) meter.writeConfirmed(write === 0 ? 61 : 1);
    });
    expect(found).toEqual(delays(0, 7, 0));
  });
});

test("the hold doubles with each relapse up to ten minutes, and is forgiven after half an hour", () => {
  const holdBack = new HoldBack();
  let nowMs = 0;
  const heldSeconds = () => {
    const beganMs = nowMs;
    holdBack.foundSlow("disk", true, nowMs);
    holdBack.foundSlow("disk", true, nowMs);
    expect(holdBack.stateAt(nowMs + 7_999)).toEqual({ cause: "disk", isRecovering: false });
    expect(holdBack.stateAt(nowMs + 8_000)).toEqual({ cause: "disk", isRecovering: true });
    while (holdBack.stateAt(nowMs) !== undefined) nowMs += 1_000;
    return (nowMs - beganMs) / 1_000 - 8;
  };
  expect(Array.from({ length: 9 }, heldSeconds)).toEqual([5, 10, 20, 40, 80, 160, 320, 600, 600]);
  nowMs += 1_800_000;
  expect(heldSeconds()).toBe(5);
});

test("slow members lead after fast ones, and those that avoid leadership last", () => {
  const [one, two, three] = [1, 2, 3].map(idOf);
  const wanted = [one, two, three];
  expect(leaderOrder(mapWith({ avoidsLeadership: true }, SLOW, {}), wanted)).toEqual([three, two, one]);
  expect(leaderOrder(mapWith(SLOW, SLOW, SLOW), wanted)).toEqual(wanted);
});

test("reads leave their zone rather than wait for a slow member", () => {
  const map = mapWith({ zone: "a", ...SLOW }, { zone: "b" }, { zone: "c" });
  const nodes = [1, 2, 3].map(idOf);
  expect(inZone(map, "a", nodes)).toEqual([]);
  expect(zoneFirst(map, "a", nodes)).toEqual([2, 3, 1].map(idOf));
});

test("every combination of flags survives the codec, in a command of version 5", () => {
  const all = Array.from({ length: 255 }, (_, at) => fromLeadershipFlags(at + 1)).filter(
    (each) => each !== null,
  );
  expect(all).toHaveLength(13);
  for (const flags of all) {
    const map = mapWith(flags, { ...flags, state: "draining" }, {});
    expect(decodeMap(encodeMap(map))).toEqual(map);
    const command = { type: "update-member", member: identityOf(1, flags) };
    expect(decodeMapCommand(encodeMapCommand(command))).toEqual(command);
    expect(versionOf(command)).toBe(5);
  }
});
