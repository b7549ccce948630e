/**
 * Wraps the typed API of eventual keyspaces, and records each data call in the request meter. A key counts as `keyspace/key`, as
 * in ACL rules.
 */
import { rethrowForCaller } from "../../foundation/base/caller-stack.ts";
import { CremaError } from "../../foundation/base/errors.ts";
import type { Clock } from "../../foundation/ports/clock.ts";
import { SUMMARY_KEYS_MAX } from "../../requests/traffic/metered-requests.ts";
import {
  type RequestRecorder,
  type RequestSummary,
  recordOutcome,
} from "../../requests/traffic/request-meter.ts";
import type { KeyspaceApi } from "./keyspace-api.ts";

/** Says whether each method counts as a read or a write. Administration and watches have null, and are not counted. */
const KINDS: Readonly<Record<keyof KeyspaceApi, "read" | "write" | null>> = Object.freeze({
  get: "read",
  entries: "read",
  count: "read",
  members: "read",
  put: "write",
  putMany: "write",
  delete: "write",
  add: "write",
  forgetCounter: "write",
  include: "write",
  exclude: "write",
  watch: null,
  create: null,
  drop: null,
  list: null,
  repair: null,
});

export function meteredKeyspaces(
  api: KeyspaceApi,
  recorder: RequestRecorder,
  clock: Pick<Clock, "nowMs">,
): KeyspaceApi {
  const methods = Object.entries(KINDS).map(([name, kind]) => {
    const call = (...args: readonly unknown[]): unknown =>
      Reflect.apply(api[name as keyof KeyspaceApi], api, args);
    const metered = (...args: readonly unknown[]): unknown => {
      const startedMs = clock.nowMs();
      const request = { isWrite: kind === "write", summary: () => summaryOf(name, args) };
      const result = Reflect.apply(api[name as keyof KeyspaceApi], api, args) as Promise<unknown>;
      // Only a CremaError is recorded. Any other error means that an argument was invalid and no request was made. The caller
      // gets the rejection in both cases.
      return result.then(
        (value) => {
          recordOutcome(recorder, request, clock.nowMs() - startedMs, null);
          return value;
        },
        (error: unknown) => {
          if (error instanceof CremaError) recordOutcome(recorder, request, clock.nowMs() - startedMs, error);
          return rethrowForCaller(error);
        },
      );
    };
    return [name, kind === null ? call : metered];
  });
  return Object.fromEntries(methods) as KeyspaceApi;
}

function summaryOf(method: string, [keyspace, subject]: readonly unknown[]): RequestSummary {
  const entries = Array.isArray(subject) ? subject.slice(0, SUMMARY_KEYS_MAX) : [[subject]];
  const keys = entries.flatMap(([key]) => (typeof key === "string" ? [`${String(keyspace)}/${key}`] : []));
  return { name: `eventual-${method.toLowerCase()}`, keys, shard: null };
}
