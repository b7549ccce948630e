import { expect, onTestFinished, test, vi } from "vitest";
import { SystemClock } from "../../../src/network/net/system-clock.ts";

test("a timer that is overdue before it is armed gets no negative delay, about which Node.js warns", () => {
  onTestFinished(() => vi.restoreAllMocks());
  const clock = new SystemClock();
  const armed = vi.spyOn(globalThis, "setTimeout");
  vi.spyOn(performance, "now").mockReturnValueOnce(100).mockReturnValueOnce(110);
  clock.setTimer(1, () => {}).cancel();
  expect(armed.mock.lastCall[1]).toBe(0);
});
