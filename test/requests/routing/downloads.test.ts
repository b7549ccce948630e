/** A node without a replica fetches long strings within its budget for replies. */
import { expect, it, vi } from "vitest";
import { CremaError } from "../../../src/foundation/base/errors.ts";
import { Downloads } from "../../../src/requests/routing/long-strings/downloads.ts";
import { referenceTo } from "../../../src/storage/shard/long-strings/references.ts";

function withBudget(freeBytes) {
  /** The pieces that have been requested and not answered, by key. */
  const asked = new Map();
  const outcomes = new Map();
  const downloads = new Downloads({
    router: {
      shardOf: () => 0,
      read: (_shard, { key }, _consistency, _timeoutMs, sink) => asked.set(key, sink),
    },
    clock: { defer: queueMicrotask, nowMs: () => 0 },
    pinsOf: () => undefined,
    freeBytes: () => freeBytes,
  });
  const request = (key, length, repeat = () => {}) => {
    const sink = { reply: (value) => outcomes.set(key, value), fail: (error) => outcomes.set(key, error) };
    downloads.complete(referenceTo({ key, version: 1, start: 0, length }), 1_000, sink, repeat);
  };
  const expectAsked = (keys) => vi.waitFor(() => expect([...asked.keys()]).toEqual(keys));
  return { asked, outcomes, request, expectAsked };
}

it("reads take turns in their order, and one that exceeds the budget runs alone", async () => {
  const { asked, outcomes, request, expectAsked } = withBudget(10);
  for (const [key, length] of Object.entries({ a: 4, b: 6, large: 50, c: 1 })) request(key, length);
  await expectAsked(["a", "b"]);
  asked.get("a").reply("aaaa");
  await vi.waitFor(() => expect(outcomes.get("a")).toHaveLength(4));
  expect(asked.has("large")).toBe(false);

  asked.get("b").fail(new CremaError("CREMA_TIMEOUT", "no reply"));
  await expectAsked(["a", "b", "large"]);
  expect(outcomes.get("b")).toMatchObject({ code: "CREMA_TIMEOUT" });
  asked.get("large").reply("x".repeat(50));
  await expectAsked(["a", "b", "large", "c"]);
});

it("the reply of a write does not wait", async () => {
  const { request, expectAsked } = withBudget(10);
  request("read", 10);
  await expectAsked(["read"]);
  request("waiting", 10);
  request("deleted", 10, null);
  await expectAsked(["read", "deleted"]);
});
