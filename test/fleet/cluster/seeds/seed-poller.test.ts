import { expect, it } from "vitest";
import { SeedPoller } from "../../../../src/fleet/cluster/seeds/seed-poller.ts";
import { formatAddress } from "../../../../src/foundation/base/address.ts";
import { Random } from "../../../../src/foundation/base/random.ts";
import { VirtualClock } from "../../../../src/sim/virtual-clock.ts";

function polling(...lists) {
  const clock = new VirtualClock();
  const seen = { calls: [], lines: [], changes: 0 };
  const providers = lists.map((list) => ({
    name: "test",
    list: (request) => list(request, seen.calls.push(clock.nowMs())),
  }));
  const log = (level, message) => seen.lines.push(`${level}: ${message}`);
  const poller = new SeedPoller({
    providers,
    port: 7,
    clock,
    random: new Random(1, 2),
    log,
    onChange: () => seen.changes++,
  });
  poller.setPace("fast");
  const pass = (ms) => clock.runUntil(() => false, ms);
  const pauses = () => seen.calls.slice(1).map((atMs, at) => atMs - seen.calls[at]);
  return { poller, seen, pass, pauses, texts: () => poller.addresses.map(formatAddress) };
}

it("polls at once, then with jitter at its pace, and reports only changes", async () => {
  const { poller, seen, pass, pauses, texts } = polling(async () => ["B", { host: "::1", port: 1 }, "b:7"]);
  await pass(20_000);
  expect([seen.calls[0], seen.changes, texts()]).toEqual([0, 1, ["[::1]:1", "b:7"]]);
  expect(pauses().every((ms) => ms >= 1_500 && ms <= 2_500)).toBe(true);
  expect(new Set(pauses()).size).toBeGreaterThan(5);
  poller.setPace("slow");
  await pass(40_000);
  expect(pauses().at(-1)).toBeGreaterThanOrEqual(22_500);
  poller.setPace("off");
  const calls = seen.calls.length;
  await pass(100_000);
  expect(seen.calls).toHaveLength(calls);
});

it.each([
  ["rejects", () => Promise.reject(new Error("throttled")), "throttled"],
  [
    "throws",
    () => {
      throw new Error("broken");
    },
    "broken",
  ],
  ["returns a bad entry", async () => ["b:1", null], "null is not the address of a node"],
  ["returns no list", async () => "b:1", "list() must return an array"],
])("keeps the last answer and backs off while a provider %s", async (_, fail, reason) => {
  const { poller, seen, pass, pauses, texts } = polling((_, call) =>
    call >= 2 && call <= 6 ? fail() : Promise.resolve([`a:${call}`]),
  );
  await pass(20_000);
  expect([texts(), poller.problems]).toEqual([["a:1"], [`seed provider test failed: ${reason}`]]);
  await pass(70_000);
  for (const [at, ms] of [2_000, 4_000, 8_000, 16_000, 16_000, 16_000, 2_000].entries())
    expect(Math.abs(pauses()[at] / ms - 1)).toBeLessThanOrEqual(0.25);
  expect(seen.lines.filter((line) => line.startsWith("warn"))).toHaveLength(1);
  expect(poller.problems).toEqual([]);
});

it("aborts a call that hangs, without delaying another provider, and one in progress at close", async () => {
  const signals = [];
  const { poller, pass, texts } = polling(
    ({ signal }) => new Promise(() => signals.push(signal)),
    async () => ["a"],
  );
  await pass(16_000);
  expect([texts(), poller.isComplete, signals.map(({ aborted }) => aborted)]).toEqual([
    ["a:7"],
    false,
    [true, false],
  ]);
  poller.close();
  await pass(60_000);
  expect(signals.map(({ aborted }) => aborted)).toEqual([true, true]);
});
