import { expect, test } from "vitest";
import { TurnAllowance } from "../../../src/servers/redis/turn-allowance.ts";

/** How many connections may begin something in one turn, when each takes all that it may, `steps` at a time. */
function served(allowance: TurnAllowance, connections: number, steps: number): number {
  let count = 0;
  for (let at = 0; at < connections; at++) {
    let taken = 0;
    for (; allowance.allows(taken); taken += steps) allowance.spend(steps);
    if (taken > 0) count++;
  }
  return count;
}

test("one connection may take all of a turn, two share it, and many have their turn one after the other", () => {
  const allowance = new TurnAllowance();
  expect(
    [1, 2, 20, 10_000].map((connections) => {
      allowance.renew(connections);
      return served(allowance, connections, 10);
    }),
  ).toEqual([1, 2, 20, 20]);
  expect(allowance.isSpent).toBe(true);
});

test("a request that costs more than a turn is begun all the same", () => {
  const allowance = new TurnAllowance();
  expect(allowance.allows(0)).toBe(true);
  allowance.spend(1_000_000);
  expect(allowance.allows(0)).toBe(false);
  allowance.renew(1);
  expect(allowance.allows(0)).toBe(true);
});
