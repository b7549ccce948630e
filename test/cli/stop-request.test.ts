import { afterEach, expect, test, vi } from "vitest";
import { StopRequest } from "../../cli/daemon/stop-request.ts";

afterEach(() => {
  vi.restoreAllMocks();
  vi.useRealTimers();
});

function watching() {
  vi.useFakeTimers({ toFake: ["setTimeout", "performance"] });
  const on = vi.spyOn(process, "on").mockReturnValue(process);
  const exit = vi.spyOn(process, "exit").mockImplementation(() => {});
  const stop = new StopRequest({ info() {}, warn() {}, error() {} });
  stop.watchSignals();
  return { stop, exit, interrupt: new Map(on.mock.calls).get("SIGINT") };
}

test("a Ctrl-C that arrives twice counts once, and a later one ends the process", () => {
  const { exit, interrupt } = watching();
  interrupt();
  interrupt();
  expect(exit).not.toHaveBeenCalled();
  vi.advanceTimersByTime(500);
  interrupt();
  expect(exit).toHaveBeenCalledWith(1);
});

test("a stop with a data directory is limited from the signal on", async () => {
  const { stop, interrupt } = watching();
  const end = vi.fn();
  stop.limitStop({ dataDir: "data", drainTimeoutMs: 1_000 }, end);
  await vi.advanceTimersByTimeAsync(60_000);
  interrupt();
  await vi.advanceTimersByTimeAsync(5_999);
  expect(end).not.toHaveBeenCalled();
  await vi.advanceTimersByTimeAsync(1);
  expect(end).toHaveBeenCalledOnce();
});

test("a node that leaves at its stop keeps the extra time in which it hands over last copies", async () => {
  const { stop, interrupt } = watching();
  const end = vi.fn();
  stop.limitStop({ dataDir: "data", drainTimeoutMs: 1_000, leaveOnStop: true }, end);
  interrupt();
  await vi.advanceTimersByTimeAsync(305_999);
  expect(end).not.toHaveBeenCalled();
  await vi.advanceTimersByTimeAsync(1);
  expect(end).toHaveBeenCalledOnce();
});

test("the wait for a majority does not count towards the limit", async () => {
  const { stop, interrupt } = watching();
  const end = vi.fn();
  stop.limitStop({ dataDir: "data", drainTimeoutMs: 1_000, keepMajority: true }, end);
  interrupt();
  await vi.advanceTimersByTimeAsync(600_000);
  stop.follow({ type: "stopping" });
  await vi.advanceTimersByTimeAsync(5_999);
  expect(end).not.toHaveBeenCalled();
  await vi.advanceTimersByTimeAsync(1);
  expect(end).toHaveBeenCalledOnce();
});
