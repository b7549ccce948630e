/** Queries of every kind, for tests of their codec. */

import * as fc from "fast-check";
import { ENCODING_LIMITS } from "../../../src/storage/shard/queries/value-encoding.ts";
import type { Query } from "../../../src/storage/shard/query.ts";
import { binaryString } from "../../foundation/encoding/arbitrary-bytes.ts";
import { placement } from "./placement-arbitrary.ts";

const key = binaryString(60);
const integer = fc.maxSafeInteger().map((number) => number + 0 || 0);

export const query: fc.Arbitrary<Query> = fc.oneof(
  fc.constant({ type: "expiry-counts" as const }),
  fc.record({
    type: fc.constant("keys-under" as const),
    prefix: key,
    position: fc.maxSafeNat(),
    end: fc.maxSafeNat(),
  }),
  fc.record({
    type: fc.constant("key-range" as const),
    content: fc.constantFrom("keys", "entries", "count" as const),
    database: fc.nat(15),
    prefix: key,
    after: fc.option(key),
    reverse: fc.boolean(),
    limit: fc.maxSafeNat(),
    effort: fc.maxSafeNat(),
  }),
  fc.record({
    type: fc.constant("job-held" as const),
    key,
    group: key,
    consumer: key,
    id: key,
    deliveries: fc.maxSafeNat(),
  }),
  fc.record({ type: fc.constant("group-counts" as const), key, group: key, from: key }),
  fc.record({ type: fc.constant("foreign-key" as const), placement, after: fc.maxSafeNat() }),
  fc.record({
    type: fc.constantFrom("get", "get-versioned", "length", "tag-age", "ttl", "type-of" as const),
    key,
  }),
  fc.record({ type: fc.constantFrom("get-many", "exists" as const), keys: fc.array(key, { maxLength: 5 }) }),
  fc.record({ type: fc.constant("get-range" as const), key, first: integer, last: integer }),
  fc.record({ type: fc.constant("keys" as const), pattern: key, limit: fc.maxSafeNat() }),
  fc.record({
    type: fc.constant("scan" as const),
    position: fc.maxSafeNat(),
    count: fc.maxSafeNat(),
    pattern: fc.option(key),
  }),
  fc.record({
    type: fc.constant("scan" as const),
    position: fc.maxSafeNat(),
    count: fc.maxSafeNat(),
    pattern: fc.option(key),
    kind: key,
  }),
  fc.record({ type: fc.constant("call" as const), args: fc.array(key, { maxLength: 5 }) }),
  fc.record({ type: fc.constant("call" as const), args: fc.array(key), atMs: fc.integer({ min: 1 }) }),
  fc.record({
    type: fc.constantFrom("versions", "absence-marks" as const),
    keys: fc.array(key, { maxLength: 5 }),
  }),
  fc.record({
    type: fc.constant("versions" as const),
    keys: fc.array(key, { maxLength: 5 }),
    withExpiry: fc.constant(true as const),
  }),
  fc.record({
    type: fc.constant("object" as const),
    key,
    limits: fc.option(integer.map((hashMembers) => ({ ...ENCODING_LIMITS, hashMembers }))),
  }),
  fc.record({ type: fc.constant("random-key" as const), pick: fc.maxSafeNat() }),
  fc.record({
    type: fc.constant("uncounted" as const),
    query: fc.record({ type: fc.constantFrom("get", "get-versioned", "length" as const), key }),
  }),
  fc.record({
    type: fc.constant("key-sample" as const),
    database: fc.nat(15),
    prefix: key,
    position: fc.maxSafeNat(),
    count: fc.maxSafeNat(),
  }),
  fc.constantFrom<Query>({ type: "count" }, { type: "stats" }),
);
