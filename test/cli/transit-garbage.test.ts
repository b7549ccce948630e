import { expect, onTestFinished, test, vi } from "vitest";
import { TransitGarbage } from "../../cli/daemon/transit-garbage.ts";

const MIB = 2 ** 20;

test("garbage of large requests is collected when it has grown, and the process is far larger than its data", () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const now = { external: 0, resident: 0, heap: 0 };
  const collect = vi.fn();
  const garbage = new TransitGarbage(collect, {
    heapBytes: () => now.heap * MIB,
    externalBytes: () => now.external * MIB,
    residentBytes: () => now.resident * MIB,
  });
  const collectsAt = (external, resident, heap = 0) => {
    Object.assign(now, { external, resident, heap });
    collect.mockClear();
    vi.advanceTimersByTime(1_000);
    return collect.mock.calls.length;
  };
  garbage.watch(200 * MIB);
  expect(collectsAt(300, 500)).toBe(0);
  expect(collectsAt(300, 600)).toBe(1);
  expect(collectsAt(320, 600)).toBe(0);
  expect(collectsAt(250, 600)).toBe(0);
  expect(collectsAt(290, 600)).toBe(1);
  expect(collectsAt(290, 780, 300)).toBe(0);
  expect(collectsAt(290, 800, 300)).toBe(1);
  expect(collectsAt(290, 900, 400)).toBe(0);
  garbage.watch(900 * MIB);
  expect(collectsAt(1_200, 1_500)).toBe(0);
  expect(collectsAt(1_300, 1_600)).toBe(1);
  garbage.stop();
  expect(collectsAt(900, 1_000)).toBe(0);
});

test("a process that can open no file survives the check of its size", () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers().restoreAllMocks());
  const fail = () => {
    throw Object.assign(new Error("EMFILE: uv_resident_set_memory"), { code: "EMFILE" });
  };
  const read = vi.spyOn(process, "memoryUsage").mockImplementation(fail);
  Object.assign(read, { rss: read });
  const grown = Buffer.allocUnsafeSlow(64 * MIB);
  new TransitGarbage(() => {}).watch(grown.length);
  expect(() => vi.advanceTimersByTime(1_000)).not.toThrow();
  expect(read).toHaveBeenCalled();
});
