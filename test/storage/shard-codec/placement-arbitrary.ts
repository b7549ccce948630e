import * as fc from "fast-check";

const rules = fc.constantFrom("", "a:", "a:*: b:");

export const placement = fc.record({
  shard: fc.nat(3),
  shardCount: fc.integer({ min: 4, max: 4_096 }),
  keyHash: fc.constantFrom(undefined, "crc16"),
  epoch: fc.nat(),
  movedRevision: fc.nat(),
  rules,
  next: fc.option(rules),
});
