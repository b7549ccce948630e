/**
 * The last hour of a machine and of a fleet in numbers, from counters that only grow, or begin again.
 */

import { tmpdir } from "node:os";
import { afterEach, beforeEach, expect, test } from "vitest";
import { nodeId } from "../../../src/foundation/base/ids.ts";
import { SystemClock } from "../../../src/network/net/system-clock.ts";
import { RequestMeter } from "../../../src/requests/traffic/request-meter.ts";
import { DiskUse } from "../../../src/servers/http/disk-use.ts";
import { FleetHistory } from "../../../src/servers/http/fleet-history.ts";
import { History } from "../../../src/servers/http/history.ts";
import { quantile } from "../../../src/servers/http/history-steps.ts";
import { COMMAND_SPECS } from "../../../src/servers/redis/command-specs.ts";
import { RespStats } from "../../../src/servers/redis/resp-stats.ts";
import { FakeAdmin } from "../redis/fake-door.ts";

const BEGUN_MS = 1_000_000;
const OTHER = nodeId("00000000000000bb");

interface Machine {
  readonly admin: FakeAdmin;
  readonly stats: RespStats;
  readonly meter: RequestMeter;
  readonly history: History;
  readonly fleet: FleetHistory;
}

let own: Machine;
let other: Machine;

function openMachine(): Machine {
  const admin = new FakeAdmin();
  admin.counters = { reads_total: 50, cache_hits_total: 0, cache_misses_total: 0 };
  const stats = new RespStats(COMMAND_SPECS);
  const meter = new RequestMeter(new SystemClock());
  meter.slowLog.keep({ atMs: 0, tookMs: 120, args: ["get"], address: "10.0.0.9:1", name: "" });
  meter.slowLog.keep({ atMs: 1_000, tookMs: 900, args: ["sort"], address: "10.0.0.9:1", name: "" });
  const history = new History(admin, () => stats, meter);
  history.step(BEGUN_MS);
  return { admin, stats, meter, history, fleet: new FleetHistory(admin, history) };
}

beforeEach(() => {
  own = openMachine();
  other = openMachine();
  const facts = { name: "", zone: "", weight: 1, respPort: 0, httpPort: 0, self: false, release: null };
  own.admin.known = [{ nodeId: OTHER, state: "alive", address: "10.0.0.6:7946", ...facts }];
  own.admin.figures.set(OTHER, (question) => other.fleet.tell(question));
});

afterEach(() => {
  own.fleet.close();
  other.fleet.close();
});

test("rates are what was counted in each step, also after a counter began again", async () => {
  own.admin.counters = { reads_total: 1_050, cache_hits_total: 3, cache_misses_total: 1 };
  own.history.step(BEGUN_MS + 10_000);
  own.admin.counters = { reads_total: 20, cache_hits_total: 3, cache_misses_total: 1 };
  own.history.step(BEGUN_MS + 20_000);
  const { series } = await own.fleet.answer(undefined);
  expect(series.reads).toEqual([0, 100, 2]);
  expect(series.hitRatio).toEqual([null, 0.75, null]);
});

test("times are those of the step alone", async () => {
  const { reads } = own.meter.counts.client;
  for (let count = 0; count < 100; count++) reads.observe(0.4);
  own.history.step(BEGUN_MS + 10_000);
  for (let count = 0; count < 100; count++) reads.observe(40);
  own.history.step(BEGUN_MS + 20_000);
  expect((await own.fleet.answer(undefined)).series.latencyMedianMs).toEqual([null, 0.375, 37.5]);
});

test("an hour is kept", async () => {
  for (let step = 1; step <= 500; step++) own.history.step(BEGUN_MS + step * 10_000);
  const { series, stepMs } = await own.fleet.answer(undefined);
  expect(new Set(Object.values(series).map(({ length }) => length * stepMs))).toEqual(new Set([3_600_000]));
});

test("of the disks in a fleet the fullest one is shown, and none where there is no data directory", async () => {
  const disk = new DiskUse(tmpdir);
  await disk.look();
  const durable = new History(other.admin, () => null, other.meter, disk);
  durable.step(BEGUN_MS);
  own.admin.figures.set(OTHER, () => durable.tell(0));
  durable.close();
  expect((await own.fleet.answer(undefined)).series.diskUsedShare).toEqual([null]);
  const [shown] = (await own.fleet.answer("all")).series.diskUsedShare;
  expect(shown).toBe(disk.share);
  expect(shown).toBeGreaterThan(0);
});

test("the slowest come first", async () => {
  const { slow } = await own.fleet.answer(undefined);
  expect(slow.map(({ command }) => command)).toEqual(["sort", "get"]);
});

test("a fleet is the sum of its machines, each asked for what is new alone", async () => {
  const asked: unknown[] = [];
  own.admin.figures.set(OTHER, (question) => {
    asked.push(question);
    return other.fleet.tell(question);
  });
  own.admin.counters = { reads_total: 1_050 };
  other.admin.counters = { reads_total: 3_050 };
  own.meter.counts.redis.reads.observe(0.4);
  for (let count = 0; count < 9; count++) other.meter.counts.redis.reads.observe(40);
  for (const { history } of [own, other]) history.step(BEGUN_MS + 10_000);
  const first = await own.fleet.answer("all");
  expect(first.series.reads).toEqual([0, 400]);
  expect(first.series.latencyMedianMs[1]).toBeGreaterThan(25);
  expect(first.machines.map(({ nodeId: id, requests }) => [id, requests])).toEqual([
    [OTHER, 300],
    [own.admin.nodeId, 100],
  ]);
  for (const { history } of [own, other]) history.step(BEGUN_MS + 20_000);
  expect((await own.fleet.answer("all")).series.reads).toEqual([0, 400, 0]);
  expect(asked).toEqual([0, 101]);
});

test("what only some machines have told of the latest step is not shown as the fleet's", async () => {
  own.history.step(BEGUN_MS + 10_000);
  const { series, untilMs } = await own.fleet.answer("all");
  expect([series.reads.length, untilMs]).toEqual([1, BEGUN_MS]);
});

test("any machine is shown by itself, and one that does not answer is named", async () => {
  other.admin.counters = { reads_total: 1_050 };
  other.history.step(BEGUN_MS + 10_000);
  expect((await own.fleet.answer(OTHER)).series.reads).toEqual([0, 100]);
  own.admin.figures.clear();
  expect((await own.fleet.answer("all")).silent).toEqual([OTHER]);
  await expect(own.fleet.answer(OTHER)).rejects.toThrow("keeps no metrics history");
});

test("the alarms are the alert names of the problems that a machine has detected", async () => {
  other.admin.wrong = [{ kind: "writes-refused", text: "writes are refused" }];
  expect((await own.fleet.answer("all")).alarms).toEqual([{ alarm: "CremaWritesRefused", nodeIds: [OTHER] }]);
  other.admin.wrong = [];
  expect((await own.fleet.answer("all")).alarms).toEqual([]);
});

test.each([
  [[], 0.5, null],
  [[10], 0.5, 0.05],
  [[0, 0, 4], 1, 0.5],
  [[...new Array<number>(16).fill(0), 1], 0.5, 10_000],
])("of %j the share %d lies within %d ms", (counts, share, ms) => {
  expect(quantile(counts, share)).toBe(ms);
});
