import { setImmediate as settle } from "node:timers/promises";
import { expect, it, vi } from "vitest";
import { CremaError } from "../../../../src/foundation/base/errors.ts";
import { InvalidationRelay } from "../../../../src/servers/client-access/redis/invalidation-relay.ts";

const BUSY = new CremaError("CREMA_BUSY", "the send queue is full");

/** `outcomes`: of the first messages. Later ones are delivered. */
function relayWith(outcomes: readonly (boolean | Error)[], mayReturn = true) {
  const sent = [];
  const onBroken = vi.fn();
  const relay = new InvalidationRelay({
    clock: { setTimer: (_ms, callback) => callback() },
    async send(keys) {
      const outcome = outcomes[sent.push(keys) - 1] ?? true;
      if (outcome instanceof Error) throw outcome;
      return outcome;
    },
    mayReturn: () => mayReturn,
    isActive: () => true,
    onBroken,
  });
  return { relay, sent, onBroken };
}

it.each([
  ["keys that change during a message follow in one", [], "b", [["a"], ["b", "c"]]],
  ["too many keys become a flush", [], "b".repeat(600_000), [["a"], null]],
  [
    "a message that may be lost is followed by flushes until one arrives",
    [BUSY, BUSY],
    "b",
    [["a"], null, null],
  ],
])("%s", async (_title, outcomes, second, expected) => {
  const { relay, sent, onBroken } = relayWith(outcomes);
  for (const key of ["a", second, "c"]) relay.invalidate([key]);
  await settle();
  expect(sent).toEqual(expected);
  expect(onBroken).not.toHaveBeenCalled();
});

it.each([
  ["connection", false],
  ["member", BUSY],
])("the redirection is broken when the %s is gone", async (_what, outcome) => {
  const { relay, onBroken } = relayWith([outcome], false);
  relay.invalidate(["a"]);
  await settle();
  expect(onBroken).toHaveBeenCalledOnce();
  expect(relay.invalidate(["b"])).toBe(false);
});
