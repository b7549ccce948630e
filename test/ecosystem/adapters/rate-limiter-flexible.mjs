import assert from "node:assert/strict";
import { RateLimiterCrema } from "crema-node/rate-limiter-flexible";

export async function attempt(cache) {
  const open = (more = {}) =>
    new RateLimiterCrema({ storeClient: cache, keyPrefix: "flexible", points: 3, duration: 60, ...more });
  const [first, second] = [open(), open()];
  const begun = await first.consume("ada", 2);
  assert.deepEqual([begun.remainingPoints, begun.isFirstInDuration], [1, true]);
  assert.equal((await second.consume("ada")).remainingPoints, 0);
  const refused = await first.consume("ada").then(
    () => null,
    (reason) => reason,
  );
  assert.ok(refused.msBeforeNext > 50_000 && refused.msBeforeNext <= 60_000);
  assert.equal((await second.reward("ada", 3)).consumedPoints, 1);
  assert.equal((await second.penalty("ada")).consumedPoints, 2);
  assert.equal((await first.get("ada")).consumedPoints, 2);
  assert.ok((await second.block("ada", 600)).msBeforeNext > 500_000);
  await assert.rejects(first.consume("ada"), ({ msBeforeNext }) => msBeforeNext > 500_000);
  assert.equal(await first.delete("ada"), true);
  assert.equal(await second.get("ada"), null);
  // Keys and points as they come from databases and the environment.
  const loose = open({ keyPrefix: "" });
  assert.equal((await loose.consume(17, "2")).isFirstInDuration, true);
  assert.equal((await loose.penalty(17, "1")).consumedPoints, 3);
  assert.equal((await loose.reward(17, "1")).consumedPoints, 2);
  assert.equal((await loose.get(17)).remainingPoints, 1);
  assert.equal((await loose.block(17, 5)).consumedPoints, 4);
  await loose.set(17, "1", 5);
  assert.equal((await loose.get(17)).consumedPoints, 1);
  await assert.rejects(loose.consume(17, "many"), /points must be a whole number/);
  assert.equal(await loose.delete(17), true);
  // Without an end.
  assert.equal((await open({ duration: 0, keyPrefix: "for-ever" }).consume("ada")).msBeforeNext, -1);
}
