import { expect, test } from "vitest";
import { CremaError } from "../../../src/foundation/base/errors.ts";
import { allWrites } from "../../../src/foundation/base/partial-writes.ts";

const refused = new CremaError("CREMA_NO_QUORUM", "shard 1 has no majority; nothing was changed", {
  retryable: true,
});
const unknown = new CremaError("CREMA_TIMEOUT", "no answer", { ambiguous: true });
const later = async (outcome: number | Error): Promise<number> => {
  await Promise.resolve();
  if (outcome instanceof Error) throw outcome;
  return outcome;
};

test("writes that all succeed answer in their order", async () => {
  expect(await allWrites([later(1), Promise.resolve(2)])).toEqual([1, 2]);
});

test("writes that were all refused have changed nothing", async () => {
  await expect(allWrites([Promise.reject(refused), later(refused)])).rejects.toBe(refused);
});

test.each([
  { other: 1, hasBegun: false },
  { other: unknown, hasBegun: false },
  { other: refused, hasBegun: true },
])("a refusal is ambiguous beside $other, after earlier writes: $hasBegun", async ({ other, hasBegun }) => {
  await expect(allWrites([Promise.reject(refused), later(other)], hasBegun)).rejects.toMatchObject({
    code: "CREMA_NO_QUORUM",
    ambiguous: true,
    retryable: false,
    message: expect.not.stringContaining("nothing was changed"),
  });
});
