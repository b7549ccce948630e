/** The `"use cache"` handler without Next.js. `test/ecosystem` runs it in a real site. */
import { afterEach, expect, test, vi } from "vitest";
import { cremaUseCacheHandler } from "../../../src/library/adapters/next-use-cache.ts";

afterEach(() => void vi.useRealTimers());

test("a computation that hangs delays the reads of its key for 30 seconds", async () => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  const connect = vi.fn(() => Promise.reject(new Error("no cluster")));
  const handler = cremaUseCacheHandler(connect, { onError: () => {} });
  void handler.set("key", new Promise(() => {}));
  const read = handler.get("key");
  await vi.advanceTimersByTimeAsync(29_999);
  expect(connect).not.toHaveBeenCalled();
  await vi.advanceTimersByTimeAsync(1);
  expect([await read, await handler.get("key")]).toEqual([undefined, undefined]);
});
