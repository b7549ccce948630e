import { expect, it, vi } from "vitest";
import { PendingCalls } from "../../../src/foundation/scheduler/pending-calls.ts";

it("a call ends once, which cancels its timeout and does not free its id", () => {
  const calls = new PendingCalls<string>();
  const cancel = vi.fn();
  calls.add(calls.nextId(), "first", { cancel });
  expect(calls.take(1)).toBe("first");
  calls.add(calls.nextId(), "second");
  expect(calls.take(1)).toBeUndefined();
  expect(cancel).toHaveBeenCalledOnce();
  expect(calls.entries()).toEqual([[2, "second"]]);
});
