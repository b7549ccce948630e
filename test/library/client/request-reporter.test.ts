/** A client's reports of its requests: when they leave, to whom, and which of them a member accepts. */
import { expect, test } from "vitest";
import { CremaError } from "../../../src/foundation/base/errors.ts";
import { RequestReporter } from "../../../src/library/client/request-reporter.ts";
import { CLIENT_REPORT } from "../../../src/requests/traffic/client-report.ts";
import { recordOutcome } from "../../../src/requests/traffic/request-meter.ts";

function open(connected: string[]) {
  const sent = [];
  const timers = new Set<() => void>();
  const stalled = new Set<string>();
  const reporter = new RequestReporter({
    clock: {
      nowMs: () => 0,
      setTimer(_delayMs, run) {
        timers.add(run);
        return { cancel: () => timers.delete(run) };
      },
    },
    members: () => ["a", "b"],
    links: { isUp: (member) => connected.includes(member) },
    calls: {
      async call(member, _method, report) {
        sent.push({ member, report });
        if (stalled.has(member)) throw new CremaError("CREMA_TIMEOUT", "no response");
      },
    },
  });
  const write = (tookMs = 1, error = null) =>
    recordOutcome(
      reporter,
      { isWrite: true, summary: () => ({ name: "set", keys: ["k"], shard: 0 }) },
      tookMs,
      error,
    );
  const writesSent = () =>
    sent.map(({ member, report }) => [member, report.writes.counts.reduce((sum, count) => sum + count)]);
  return { reporter, sent, timers, stalled, write, writesSent };
}

test("an idle client has no timer and sends nothing", async () => {
  const { reporter, timers, write, writesSent } = open(["a"]);
  write();
  await reporter.flush();
  await reporter.flush();
  expect([timers.size, writesSent()]).toEqual([0, [["a", 1]]]);
});

test("failures during an outage are reported when a member is back", async () => {
  const connected = [];
  const { reporter, sent, write } = open(connected);
  write(5_000, new CremaError("CREMA_NO_LEADER", "no leader"));
  await reporter.flush();
  connected.push("b");
  await reporter.flush();
  expect(sent).toMatchObject([
    { member: "b", report: { failures: 1, errors: [{ code: "CREMA_NO_LEADER" }] } },
  ]);
});

test("an unconfirmed report is not repeated, and the next goes to another member", async () => {
  const { reporter, stalled, write, writesSent } = open(["a", "b"]);
  stalled.add("a");
  for (let round = 0; round < 2; round++) {
    write();
    await reporter.flush();
  }
  expect(writesSent()).toEqual([
    ["a", 1],
    ["b", 1],
  ]);
});

test("a report has the slowest requests, and a member refuses it once a field is damaged", async () => {
  const { reporter, sent, write } = open(["a"]);
  for (let at = 0; at < 1_000; at++) write(at === 700 ? 1_600 : 1);
  await reporter.flush();
  const [{ report }] = sent;
  expect([report.slowest.length, report.slowest[0].tookMs, CLIENT_REPORT.request.decode(report)]).toEqual([
    16,
    1_600,
    report,
  ]);
  const damages = [
    { failures: -1 },
    { reads: { counts: [1], totalMs: 0 } },
    { writes: { ...report.writes, totalMs: Number.NaN } },
    { slowest: [{ ...report.slowest[0], name: "set\nforged line" }] },
    { keys: [["k", Number.POSITIVE_INFINITY, 0]] },
    { errors: null },
  ];
  for (const damage of damages)
    expect(() => CLIENT_REPORT.request.decode({ ...report, ...damage })).toThrow("expected");
});
