/**
 * The one place where a process counts the requests of its users. Metrics, the dashboard, the slow log and the hot keys all read from it.
 *
 * Invariant: a request is recorded once, at the entrance that it came through. Routing, forwarding, retries and the parts of a cross-shard
 * request record nothing, and neither does a node's own work.
 * @see docs/decisions/0074-request-meter.md
 */
import type { CremaError } from "../../foundation/base/errors.ts";
import type { ShardId } from "../../foundation/base/ids.ts";
import { NO_REQUEST_NOTES, type RequestNotes } from "../../foundation/logging/request-log.ts";
import type { Clock } from "../../foundation/ports/clock.ts";
import type { ActiveClient } from "./activity.ts";
import { HotKeys, KeySampler } from "./hot-keys.ts";
import { LatencyBuckets } from "./latency-buckets.ts";
import { RecentRate } from "./recent-rate.ts";
import { SlowLog } from "./slow-log.ts";

/**
 * The interfaces through which requests arrive. `embedded` is the typed API of a node or read replica, and `client` is a
 * `CremaClient`.
 */
export const ENTRANCES = Object.freeze(["redis", "http", "embedded", "client"] as const);
export type Entrance = (typeof ENTRANCES)[number];

/** What the logs say about a request. It contains no values. */
export interface RequestSummary {
  readonly name: string;
  /** The keys of the request, as binary strings. */
  readonly keys: readonly string[];
  /** The shard of the request, or null if it has none or several. */
  readonly shard: ShardId | null;
}

/** Receives the requests of the typed API. On a node that is the meter; a client collects them for a report. */
export interface RequestRecorder {
  readonly sampler: KeySampler;
  /** A request that takes this long is passed to {@link recordSlow}. */
  readonly slowMs: number;
  record(isWrite: boolean, tookMs: number): void;
  recordSlow(request: RequestSummary, tookMs: number): void;
  /** Records an error for which {@link isFailure} is true. The caller calls {@link record} too. */
  recordFailure(name: string, error: CremaError, tookMs: number): void;
}

/** Identifies the sender of the requests that one recorder receives. */
export interface RequestOrigin {
  /** The sender as log lines name it, such as "this process". */
  readonly description: string;
  /** The client address and name in SLOWLOG. */
  readonly address: string;
  readonly name: string;
}

export const OWN_PROGRAM: RequestOrigin = Object.freeze({
  description: "this process",
  address: "",
  name: "embedded",
});

/** The requests of one entrance. A failed request is also counted as a read or write. */
export class RequestCounts {
  readonly reads = new LatencyBuckets();
  readonly writes = new LatencyBuckets();
  failures = 0;
  /** The failures that a client caused by blocking its own event loop. */
  stalled = 0;

  record(isWrite: boolean, tookMs: number, count = 1): void {
    (isWrite ? this.writes : this.reads).observe(tookMs, count);
  }
}

export interface RequestMeterOptions {
  /** The duration from which a request counts as slow. With the default of 0, no request does. */
  readonly slowRequestMs?: number;
  /** The length of the slow log, 128 by default. */
  readonly slowRequestsKept?: number;
}

export class RequestMeter {
  readonly counts: Readonly<Record<Entrance, RequestCounts>> = {
    redis: new RequestCounts(),
    http: new RequestCounts(),
    embedded: new RequestCounts(),
    client: new RequestCounts(),
  };
  readonly slowLog: SlowLog;
  readonly hotKeys: HotKeys;
  readonly httpCallers: HttpCallers;
  readonly sampler: KeySampler;
  /** Writes the log lines about slow and failed requests. */
  readonly notes: RequestNotes;
  readonly #clock: Pick<Clock, "nowMs" | "wallMs">;

  constructor(
    clock: Pick<Clock, "nowMs" | "wallMs">,
    options: RequestMeterOptions = {},
    notes = NO_REQUEST_NOTES,
  ) {
    this.#clock = clock;
    this.notes = notes;
    this.slowLog = new SlowLog(options.slowRequestMs, options.slowRequestsKept);
    this.httpCallers = new HttpCallers(clock);
    this.hotKeys = new HotKeys(clock);
    this.sampler = new KeySampler(clock, this.hotKeys);
  }

  /** The sums of all entrances, by the names of their metrics. */
  counters(): Record<"writes_total" | "reads_total" | "request_failures_total", number> {
    const sum = (of: (counts: RequestCounts) => number): number =>
      Object.values(this.counts).reduce((total, counts) => total + of(counts), 0);
    return {
      writes_total: sum(({ writes }) => writes.total),
      reads_total: sum(({ reads }) => reads.total),
      request_failures_total: sum(({ failures }) => failures),
    };
  }

  /** The durations of all requests. */
  durations(): LatencyBuckets {
    const all = new LatencyBuckets();
    for (const { reads, writes } of Object.values(this.counts))
      for (const { counts, totalMs } of [reads, writes]) all.merge(counts, totalMs);
    return all;
  }

  /** Adds a slow request to SLOWLOG and to the log. */
  keepSlow({ name, keys, shard }: RequestSummary, tookMs: number, origin: RequestOrigin): void {
    this.notes.slow(
      tookMs,
      () => `${name} from ${origin.description}`,
      () => shard,
    );
    const { address, name: clientName } = origin;
    this.slowLog.keep({
      atMs: this.#clock.wallMs(),
      tookMs,
      args: [name, ...keys],
      address,
      name: clientName,
    });
  }

  /** Logs a failure without counting it. */
  logFailure(name: string, error: CremaError, tookMs: number, origin: RequestOrigin): void {
    this.notes.failed(error, this.#clock.nowMs() - tookMs, () => `${name} from ${origin.description}`);
  }

  recorder(entrance: Entrance, origin: RequestOrigin): RequestRecorder {
    return new OriginRecorder(this, this.counts[entrance], origin);
  }
}

class OriginRecorder implements RequestRecorder {
  readonly sampler: KeySampler;
  readonly #meter: RequestMeter;
  readonly #counts: RequestCounts;
  readonly #origin: RequestOrigin;

  constructor(meter: RequestMeter, counts: RequestCounts, origin: RequestOrigin) {
    this.sampler = meter.sampler;
    this.#meter = meter;
    this.#counts = counts;
    this.#origin = origin;
  }

  get slowMs(): number {
    return this.#meter.slowLog.slowMs;
  }

  record(isWrite: boolean, tookMs: number): void {
    this.#counts.record(isWrite, tookMs);
  }

  recordSlow(request: RequestSummary, tookMs: number): void {
    this.#meter.keepSlow(request, tookMs, this.#origin);
  }

  recordFailure(name: string, error: CremaError, tookMs: number): void {
    this.#counts.failures++;
    this.#meter.logFailure(name, error, tookMs, this.#origin);
  }
}

/** Whether a request that ends with `error` counts as failed. An error about the stored value is an ordinary result. */
export function isFailure({ code }: CremaError): boolean {
  return code !== "CREMA_WRONG_TYPE";
}

/** Records a request that has ended, with `error` or with a result (null). A request that its user may not make is not counted, and the keys of an auxiliary one are not sampled. */
export function recordOutcome(
  recorder: RequestRecorder,
  request: { readonly isWrite: boolean; readonly isAuxiliary?: boolean; summary(): RequestSummary },
  tookMs: number,
  error: CremaError | null,
): void {
  if (error?.code === "CREMA_NOT_ALLOWED") return;
  recorder.record(request.isWrite, tookMs);
  if (request.isAuxiliary !== true && recorder.sampler.isDue())
    recorder.sampler.sample(request.summary().keys, request.isWrite);
  if (tookMs >= recorder.slowMs) recorder.recordSlow(request.summary(), tookMs);
  if (error !== null && isFailure(error)) recorder.recordFailure(request.summary().name, error, tookMs);
}

/**
 * The size of the table of HTTP callers. A full table forgets its oldest entry. A caller that is still active returns with its
 * next request.
 */
const CALLERS_MAX = 1_024;

/** The recent senders of HTTP requests for keys. Their connections are short and can change users, so they are counted by user and host. */
class HttpCallers {
  readonly #clock: Pick<Clock, "nowMs">;
  readonly #callers = new Map<string, { user: string; address: string; rate: RecentRate }>();

  constructor(clock: Pick<Clock, "nowMs">) {
    this.#clock = clock;
  }

  record(user: string, address: string): void {
    const nowMs = this.#clock.nowMs();
    const key = `${address} ${user}`;
    let caller = this.#callers.get(key);
    if (caller === undefined) {
      const [oldest = ""] = this.#callers.keys();
      if (this.#callers.size >= CALLERS_MAX) this.#callers.delete(oldest);
      caller = { user, address, rate: new RecentRate(nowMs) };
      this.#callers.set(key, caller);
    }
    caller.rate.add(1, nowMs);
  }

  list(): readonly ActiveClient[] {
    return [...this.#callers.values()].flatMap(({ user, address, rate }) => {
      const perSecond = rate.perSecond(this.#clock.nowMs());
      return perSecond === 0 ? [] : { kind: "http", id: "", name: "", user, address, perSecond };
    });
  }
}
