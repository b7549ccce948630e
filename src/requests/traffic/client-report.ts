/**
 * What a `CremaClient` reports to a member about its requests since its last report. Only the client knows that several attempts were one
 * request, how long its caller waited, and that a request found no leader at all.
 */
import { NAME_BYTES_MAX } from "../../foundation/base/databases.ts";
import * as wire from "../../foundation/encoding/wire.ts";
import { defineCall } from "../../network/transport/call.ts";
import type { KeyUse } from "./hot-keys.ts";
import { LATENCY_BOUNDS_MS } from "./latency-buckets.ts";
import { SUMMARY_KEYS_MAX } from "./metered-requests.ts";
import type { RequestSummary } from "./request-meter.ts";

export const CLIENT_NAME_LENGTH_MAX = 64;
export const REPORTED_SLOW_MAX = 16;
export const REPORTED_ERRORS_MAX = 5;
export const REPORTED_MESSAGE_CHARACTERS_MAX = 500;
const REPORTED_KEYS_MAX = 1_024;
/** The limit for any count or time in a report. Real values are far lower, and sums of such numbers stay finite. */
const AMOUNT_MAX = 2 ** 40;

export interface ReportedDurations {
  /** The number of requests in each bucket of `LatencyBuckets`. */
  readonly counts: readonly number[];
  readonly totalMs: number;
}

export interface ReportedSlow extends RequestSummary {
  readonly tookMs: number;
}

export interface ReportedError {
  readonly name: string;
  readonly code: string;
  readonly message: string;
  readonly tookMs: number;
}

export interface ClientReport {
  readonly reads: ReportedDurations;
  readonly writes: ReportedDurations;
  readonly failures: number;
  /** The number of those failures that the client's own blocked event loop caused. Absent if there are none. */
  readonly stalled?: number;
  /** The first failures, for the log. */
  readonly errors: readonly ReportedError[];
  /** The slowest requests, however fast they were. The member applies its own threshold. */
  readonly slowest: readonly ReportedSlow[];
  readonly keys: readonly KeyUse[];
}

/** Whether `value` may name a client. Control characters are refused, because they could forge a log line. */
export function isClientName(value: unknown): value is string {
  return (
    typeof value === "string" && value.length <= CLIENT_NAME_LENGTH_MAX && /^[^\p{Cc}\p{Cs}]+$/u.test(value)
  );
}

const BUCKETS = LATENCY_BOUNDS_MS.length + 1;
const COUNT = wire.integer(0, AMOUNT_MAX);
const TIME = wire.where(wire.amount, "a time", (ms) => ms <= AMOUNT_MAX);
const NAME = wire.where(wire.string, "a name", (name) => /^[\w-]{1,40}$/.test(name));
const KEY = wire.where(wire.stringUpTo(NAME_BYTES_MAX), "a key", (key) => !/[\u0100-\uffff]/.test(key));
const DURATIONS = wire.record({
  counts: wire.where(wire.list(COUNT, BUCKETS), "all buckets", ({ length }) => length === BUCKETS),
  totalMs: TIME,
});
const ERROR = wire.record({
  name: NAME,
  code: NAME,
  message: wire.stringUpTo(REPORTED_MESSAGE_CHARACTERS_MAX),
  tookMs: TIME,
});
const SLOW = wire.record({
  name: NAME,
  keys: wire.list(KEY, SUMMARY_KEYS_MAX),
  shard: wire.nullable(wire.shardId),
  tookMs: TIME,
});
const REPORT: wire.Codec<ClientReport> = wire.record({
  reads: DURATIONS,
  writes: DURATIONS,
  failures: COUNT,
  stalled: wire.optional(COUNT),
  errors: wire.list(ERROR, REPORTED_ERRORS_MAX),
  slowest: wire.list(SLOW, REPORTED_SLOW_MAX),
  keys: wire.list(wire.tuple(KEY, COUNT, COUNT), REPORTED_KEYS_MAX),
});

/** Delivers a report. Every field is bounded, because the sender may be any user. */
export const CLIENT_REPORT = defineCall("client.report", {
  request: wire.where(
    REPORT,
    "no more stalls than failures",
    ({ stalled = 0, failures }) => stalled <= failures,
  ),
  isForClients: true,
  timeoutMs: 1_000,
});

/** Tells a member the name of a client, once for each connection. */
export const CLIENT_NAME = defineCall("client.name", {
  request: wire.checked<string>("the name of a client", isClientName),
  isForClients: true,
  isRepeatable: true,
});
