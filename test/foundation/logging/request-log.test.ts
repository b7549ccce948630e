import { expect, test } from "vitest";
import { CremaError, type CremaErrorCode } from "../../../src/foundation/base/errors.ts";
import { shardId } from "../../../src/foundation/base/ids.ts";
import { RequestLog } from "../../../src/foundation/logging/request-log.ts";
import { HandClock } from "../../consensus/host/hand-clock.ts";

const noShard = () => null;

function opened() {
  const clock = new HandClock();
  const lines: string[] = [];
  const log = new RequestLog(clock, (line) => lines.push(line));
  const pass = (ms: number): void => {
    clock.now += ms;
    clock.turn();
  };
  const fail = (code: CremaErrorCode, name = "set for client 1"): void =>
    log.failed(new CremaError(code, "no luck"), clock.now - 20, () => name);
  return { lines, log, pass, fail };
}

test("of many slow requests the slowest is logged every ten seconds, with the number of the others", () => {
  const { lines, log, pass } = opened();
  log.slow(
    120.4,
    () => "get for client 1",
    () => shardId(3),
  );
  pass(100);
  expect(lines).toEqual(["slow request: get for client 1 on shard 3 took 120 ms"]);
  for (const ms of [150, 700, 300]) log.slow(ms, () => `set for client ${ms}`, noShard);
  pass(9_900);
  expect(lines).toHaveLength(1);
  pass(100);
  expect(lines.slice(1)).toEqual(["slow request: set for client 700 took 700 ms; 2 more were slow"]);
});

test("what is not logged is not described", () => {
  const { log } = opened();
  const described: number[] = [];
  for (const ms of [300, 200, 400, 100])
    log.slow(
      ms,
      () => {
        described.push(ms);
        return "get";
      },
      noShard,
    );
  expect(described).toEqual([300, 400]);
});

test("a failure of the cluster is logged at once", () => {
  const { lines, fail } = opened();
  fail("CREMA_TIMEOUT");
  expect(lines).toEqual(["failed request: set for client 1 after 20 ms: CREMA_TIMEOUT: no luck"]);
});

test("what clients do wrong is not logged", () => {
  const { lines, log, fail } = opened();
  for (const code of ["CREMA_KEY_INVALID", "CREMA_VALUE_TOO_LARGE", "CREMA_LEAVE_REFUSED"] as const)
    fail(code);
  log.close();
  expect(lines).toEqual([]);
});

test("of a storm of failures the first five are logged, and the others counted", () => {
  const { lines, pass, fail } = opened();
  for (let n = 1; n <= 1_000; n++) fail("CREMA_BUSY", `set ${n}`);
  expect(lines).toHaveLength(5);
  pass(10_000);
  expect(lines.slice(5)).toEqual(["995 more requests failed in the last 10 s"]);
  fail("CREMA_BUSY");
  expect(lines).toHaveLength(7);
  pass(10_000);
  expect(lines).toHaveLength(7);
});

test("nothing is left out when the node ends", () => {
  const { lines, log, fail } = opened();
  log.slow(300, () => "get", noShard);
  for (let n = 0; n < 7; n++) fail("CREMA_CLOSED");
  log.close();
  log.close();
  expect(lines).toHaveLength(7);
  expect(lines.at(-1)).toBe("2 more requests failed in the last 10 s");
});

test("of those who were not let in the first five have a line, and the others are counted", () => {
  const { lines, log, pass } = opened();
  for (let n = 1; n <= 8; n++) log.notLetIn(() => `stranger ${n}`);
  expect(lines).toEqual([1, 2, 3, 4, 5].map((n) => `authentication failed: stranger ${n}`));
  pass(10_000);
  expect(lines.slice(5)).toEqual(["3 more clients were refused in the last 10 s"]);
});
