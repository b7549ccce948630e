import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { UNREF_CLOCK } from "../../../src/consensus/disk/unref-clock.ts";
import { LogEnd } from "../../../src/storage/log-files/log-end.ts";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

function open(syncEveryMs: number | null, clock = UNREF_CLOCK) {
  const [write, warn] = [vi.fn(), vi.fn()];
  const end = new LogEnd<number>({ path: "mark", syncEveryMs, write }, clock, warn);
  const written = () => write.mock.calls.map(([mark, sync]) => (sync ? `${mark} synced` : `${mark}`));
  return { end, write, warn, written };
}

test("marks that follow closely share a write, which is synced later", () => {
  const { end, written } = open(1_000);
  for (const mark of [1, 2, 3]) end.advance(mark);
  vi.advanceTimersByTime(10);
  expect(written()).toEqual(["1 synced", "3"]);
  vi.advanceTimersByTime(1_000);
  expect(written()).toEqual(["1 synced", "3", "3 synced"]);
  expect(vi.getTimerCount()).toBe(0);
});

test("a synchronous file follows a loop in which no timer runs", () => {
  let nowMs = 0;
  const { end, written } = open(null, { ...UNREF_CLOCK, nowMs: () => nowMs });
  for (; nowMs <= 25; nowMs++) end.advance(nowMs);
  end.close();
  end.advanceNow(26);
  expect(written()).toEqual(["0", "10", "20", "25 synced"]);
  expect(vi.getTimerCount()).toBe(0);
});

test("closing waits for the running write", async () => {
  const { end, write, written } = open(null);
  write.mockReturnValueOnce(new Promise((resolve) => setTimeout(resolve, 50)));
  end.advance(1);
  const finished = Promise.all([end.advanceNow(2), end.close()]);
  await vi.advanceTimersByTimeAsync(49);
  expect(written()).toEqual(["1"]);
  await vi.advanceTimersByTimeAsync(1);
  await finished;
  expect(written().at(-1)).toBe("2 synced");
});

test("failed writes are repeated, and cause one warning", async () => {
  const { end, write, warn, written } = open(null);
  write.mockRejectedValueOnce(new Error("full")).mockImplementationOnce(() => {
    throw new Error("full");
  });
  end.advance(1);
  await vi.advanceTimersByTimeAsync(5_000);
  expect(written()).toEqual(["1", "1", "1"]);
  expect(warn).toHaveBeenCalledOnce();
});
