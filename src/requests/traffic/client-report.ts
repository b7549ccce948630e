/**
 * What a `CremaClient` reports to a member about its requests since its last report. Only the client knows that several attempts were one
 * request, how long its caller waited, and that a request found no leader at all. Needs `SINCE.clientReports` on the connection.
 */
import { NAME_BYTES_MAX } from "../../foundation/base/databases.ts";
import { SHARDS_MAX } from "../../foundation/base/ids.ts";
import type { KeyUse } from "./hot-keys.ts";
import { LATENCY_BOUNDS_MS } from "./latency-buckets.ts";
import { SUMMARY_KEYS_MAX } from "./metered-requests.ts";
import type { RequestSummary } from "./request-meter.ts";

export const METHOD_REPORT = "client.report";
/** The call by which a client tells a member its name, once for each connection. Needs `SINCE.clientNames` on the connection. */
export const METHOD_NAME = "client.name";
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
  /** The number of those failures that the client's own blocked event loop caused. Absent before release 0.7.0. */
  readonly stalled?: number;
  /** The first failures, for the log. */
  readonly errors: readonly ReportedError[];
  /** The slowest requests, however fast they were. The member applies its own threshold. */
  readonly slowest: readonly ReportedSlow[];
  readonly keys: readonly KeyUse[];
}

/** Checks every field, because the sender may be any user. */
export function isClientReport(value: unknown): value is ClientReport {
  const { reads, writes, failures, stalled = 0, errors, slowest, keys } = fieldsOf(value);
  return (
    isDurations(reads) &&
    isDurations(writes) &&
    isCount(failures) &&
    isCount(stalled) &&
    stalled <= failures &&
    isList(errors, REPORTED_ERRORS_MAX, isError) &&
    isList(slowest, REPORTED_SLOW_MAX, isSlow) &&
    isList(keys, REPORTED_KEYS_MAX, isKeyUse)
  );
}

/** Whether `value` may name a client. Control characters are refused, because they could forge a log line. */
export function isClientName(value: unknown): value is string {
  return (
    typeof value === "string" && value.length <= CLIENT_NAME_LENGTH_MAX && /^[^\p{Cc}\p{Cs}]+$/u.test(value)
  );
}

function isDurations(value: unknown): boolean {
  const { counts, totalMs } = fieldsOf(value);
  const buckets = LATENCY_BOUNDS_MS.length + 1;
  return isList(counts, buckets, isCount) && counts.length === buckets && isAmount(totalMs);
}

function isError(value: unknown): boolean {
  const { name, code, message, tookMs } = fieldsOf(value);
  const isShort = typeof message === "string" && message.length <= REPORTED_MESSAGE_CHARACTERS_MAX;
  return isName(name) && isName(code) && isShort && isAmount(tookMs);
}

function isSlow(value: unknown): boolean {
  const { name, keys, shard, tookMs } = fieldsOf(value);
  const isShard = shard === null || (isCount(shard) && shard < SHARDS_MAX);
  return isName(name) && isList(keys, SUMMARY_KEYS_MAX, isKey) && isShard && isAmount(tookMs);
}

function isKeyUse(value: unknown): boolean {
  return Array.isArray(value) && isKey(value[0]) && isCount(value[1]) && isCount(value[2]);
}

function isKey(value: unknown): boolean {
  return typeof value === "string" && value.length <= NAME_BYTES_MAX && !/[\u0100-\uffff]/.test(value);
}

function isName(value: unknown): boolean {
  return typeof value === "string" && /^[\w-]{1,40}$/.test(value);
}

function isAmount(value: unknown): value is number {
  return typeof value === "number" && value >= 0 && value <= AMOUNT_MAX;
}

function isCount(value: unknown): value is number {
  return isAmount(value) && Number.isInteger(value);
}

function isList(value: unknown, lengthMax: number, isItem: (item: unknown) => boolean): value is unknown[] {
  return Array.isArray(value) && value.length <= lengthMax && value.every(isItem);
}

function fieldsOf(value: unknown): Readonly<Record<string, unknown>> {
  return typeof value === "object" && value !== null ? (value as Record<string, unknown>) : {};
}
