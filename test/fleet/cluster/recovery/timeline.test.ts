import * as fc from "fast-check";
import { expect, test } from "vitest";
import {
  decodeMap,
  decodeMapCommand,
  encodeMap,
  encodeMapCommand,
} from "../../../../src/fleet/cluster/cluster-codec.ts";
import {
  acceptsState,
  compareTimelines,
  forkOf,
  isLater,
  isSuperseded,
  lostAddresses,
  RECOVERIES_KEPT,
  shardsBeyond,
  timelineOf,
  withRecovery,
} from "../../../../src/fleet/cluster/recovery/timeline.ts";
import {
  addDiscardReport,
  discardReports,
  rangesOf,
  shardsIn,
} from "../../../../src/fleet/cluster/settings/discard-reports.ts";
import { WireError } from "../../../../src/foundation/encoding/wire-error.ts";
import { identityOf, idOf, mapOf } from "../example-map.ts";

const ORIGINAL = mapOf(3, 2);
const at = (lastTerm: number, lastIndex: number) => ({ lastTerm, lastIndex });

/** `map` after a recovery at the time `beganAtMs` that gives up the members `lost`. */
function recovered(map, id: number, beganAtMs: number, lost: number[] = []) {
  const addresses = lost.map((number) => identityOf(number).address);
  const record = { id: idOf(id), beganAtMs, lost: addresses, forkPoints: [at(2, 10), at(3, 7)] };
  const members = map.members.filter(({ nodeId }) => !lost.map(idOf).includes(nodeId));
  return { ...map, members, recoveries: withRecovery(map, record) };
}

test("any timelines are in one total order", async () => {
  const timeline = fc.nat(5).map((id) => (id === 0 ? undefined : { id: idOf(id), beganAtMs: id % 2 }));
  await fc.assert(
    fc.property(timeline, timeline, timeline, (a, b, c) => {
      expect(Math.sign(compareTimelines(a, b)) + Math.sign(compareTimelines(b, a))).toBe(0);
      expect(compareTimelines(a, b) === 0).toBe(a?.id === b?.id);
      if (compareTimelines(a, b) > 0 && compareTimelines(b, c) > 0)
        expect(compareTimelines(a, c)).toBeGreaterThan(0);
    }),
  );
});

test("a recovery supersedes what it follows, even if its coordinator's clock is behind", () => {
  const first = recovered(ORIGINAL, 9, 5_000, [3]);
  const second = recovered(first, 1, 10, [2]);
  expect([isLater(first, ORIGINAL), isLater(second, first), isLater(first, second)]).toEqual([
    true,
    true,
    false,
  ]);
  expect([1, 2].map((member) => isSuperseded(idOf(member), first, second))).toEqual([false, true]);
});

test("of two recoveries that did not meet, the later one goes on, whatever the versions and members", () => {
  const earlier = { ...recovered(ORIGINAL, 1, 1_000), version: 9_000_000 };
  const later = recovered(ORIGINAL, 2, 2_000);
  expect([isLater(later, earlier), isLater(earlier, later)]).toEqual([true, false]);
  expect(isSuperseded(idOf(1), earlier, later)).toBe(true);
  expect(acceptsState(later, idOf(1), timelineOf(earlier))).toBe(false);
  expect(acceptsState(later, idOf(1), undefined)).toBe(true);
  expect(forkOf(earlier, later)?.id).toBe(idOf(2));
  expect(forkOf(later, later)).toBeUndefined();
});

test("logs that reach beyond the fork may hold discarded writes, and all do once its positions are forgotten", () => {
  let map = recovered(ORIGINAL, 1, 1);
  const beyond = (first, second) =>
    shardsBeyond(
      map.recoveries[0],
      new Map([
        [1, second],
        [0, first],
      ]),
    );
  expect(beyond(at(2, 10), at(2, 5))).toEqual([]);
  expect(beyond(at(2, 11), at(4, 6))).toEqual([0, 1]);
  for (let id = 2; id <= RECOVERIES_KEPT; id++) map = recovered(map, id, id);
  expect(beyond(at(2, 10), at(2, 5))).toEqual([0, 1]);
  expect(recovered(map, 99, 99).recoveries).toHaveLength(RECOVERIES_KEPT);
});

test("a cluster looks for lost machines until a member has their address", () => {
  const map = recovered(recovered(ORIGINAL, 1, 1, [3]), 2, 2, [2]);
  expect(lostAddresses(map)).toEqual([identityOf(2).address, identityOf(3).address]);
  const members = [...map.members, { ...ORIGINAL.members[2], nodeId: idOf(4) }];
  expect(lostAddresses({ ...map, members })).toEqual([identityOf(2).address]);
});

test("recoveries survive encoding, and wrong bytes raise only a WireError", () => {
  const map = recovered(recovered(ORIGINAL, 1, 1_800_000_000_000, [3]), 2, 2, [2]);
  const command = {
    type: "remove-lost",
    lost: [idOf(2)],
    shards: [],
    systemVoters: [idOf(1)],
    record: map.recoveries[1],
  };
  expect(decodeMap(encodeMap(map))).toEqual(map);
  expect(decodeMapCommand(encodeMapCommand(command))).toEqual(command);
  const bytes = encodeMap(map);
  for (
    let position = encodeMap({ ...map, recoveries: undefined }).length - 1;
    position < bytes.length;
    position++
  )
    for (const value of [0, 0x7f, 0xff])
      try {
        decodeMap(Uint8Array.from(bytes).with(position, value));
      } catch (error) {
        expect(error).toBeInstanceOf(WireError);
      }
});

test("reports of discarded writes are bounded without losing a shard, and expire after a day", () => {
  expect(rangesOf([5, 0, 1, 1, 2])).toEqual([
    [0, 2],
    [5, 5],
  ]);
  const scattered = Array.from({ length: 100 }, (_, number) => 2 * number);
  expect(shardsIn({ shards: rangesOf(scattered) })).toEqual(expect.arrayContaining(scattered));
  const settings = { restore: new Map() };
  for (let shard = 0; shard < 40; shard++) {
    const report = { nodeId: idOf(shard), discardedAtMs: 0, shards: [[shard, shard]] };
    const { name, value } = addDiscardReport(settings, report, 0);
    settings.restore.set(name, value);
  }
  expect(discardReports(settings, 0)).toHaveLength(16);
  expect(discardReports(settings, 0).flatMap(shardsIn)).toEqual([...Array(40).keys()]);
  expect(discardReports(settings, 86_400_000)).toEqual([]);
});

test("a report of discarded writes follows later splits and merges", () => {
  const settings = { restore: new Map() };
  const { name, value } = addDiscardReport(
    settings,
    { discardedAtMs: 0, shards: [[3, 3]], shardCount: 4 },
    0,
  );
  settings.restore.set(name, value);
  expect(discardReports(settings, 0, 16).flatMap(shardsIn)).toEqual([3, 7, 11, 15]);
  expect(discardReports(settings, 0, 2).flatMap(shardsIn)).toEqual([1]);
});
