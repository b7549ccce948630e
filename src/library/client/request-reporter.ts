/**
 * Collects the requests of a client, and reports them to one member, which adds them to its metrics, slow log and hot keys. An idle client
 * sends nothing. A report is sent at most once, so a member that dies loses it together with its other counters.
 */
import { fitsKeyLimit } from "../../foundation/base/databases.ts";
import { CremaError } from "../../foundation/base/errors.ts";
import type { NodeId } from "../../foundation/base/ids.ts";
import type { Clock, Timer } from "../../foundation/ports/clock.ts";
import type { PeerLinks } from "../../network/transport/peer-links.ts";
import type { Rpc } from "../../network/transport/rpc.ts";
import { StalledClientError } from "../../requests/routing/stalled-client-error.ts";
import {
  CLIENT_REPORT,
  type ClientReport,
  REPORTED_ERRORS_MAX,
  REPORTED_MESSAGE_CHARACTERS_MAX,
  REPORTED_SLOW_MAX,
  type ReportedError,
  type ReportedSlow,
} from "../../requests/traffic/client-report.ts";
import { KeyCounts, KeySampler } from "../../requests/traffic/hot-keys.ts";
import {
  RequestCounts,
  type RequestRecorder,
  type RequestSummary,
} from "../../requests/traffic/request-meter.ts";

const INTERVAL_MS = 500;
/** The first report after a pause is sent sooner, because a script may exit without closing its client. */
const FIRST_DELAY_MS = 20;
/** Keys of slow requests are cut to this length, because SLOWLOG would shorten them anyway. */
const SLOW_KEY_BYTES_MAX = 128;

export interface ReporterDeps {
  readonly clock: Clock;
  readonly links: Pick<PeerLinks, "channel" | "isUp">;
  readonly calls: Pick<Rpc, "call">;
  /** The members that may get a report, the preferred ones first. */
  members(): readonly NodeId[];
}

export class RequestReporter implements RequestRecorder {
  readonly sampler: KeySampler;
  /** The time that a request must take to be among the slowest of the next report. */
  slowMs = 0;
  readonly #deps: ReporterDeps;
  #counts = new RequestCounts();
  #keys = new KeyCounts();
  /** The slowest requests since the last report, slowest first. */
  #slowest: ReportedSlow[] = [];
  #errors: ReportedError[] = [];
  #timer: Timer | null = null;
  #sentAtMs = Number.NEGATIVE_INFINITY;
  /** The member that did not confirm the last report. */
  #silent: NodeId | null = null;
  #isClosed = false;

  constructor(deps: ReporterDeps) {
    this.#deps = deps;
    this.sampler = new KeySampler(deps.clock, {
      add: (key, reads, writes) => {
        if (fitsKeyLimit(key)) this.#keys.add(key, reads, writes);
      },
    });
  }

  record(isWrite: boolean, tookMs: number): void {
    this.#counts.record(isWrite, tookMs);
    if (this.#timer === null) this.#schedule();
  }

  recordSlow({ name, keys, shard }: RequestSummary, tookMs: number): void {
    const slowest = this.#slowest;
    const at = slowest.findIndex((other) => other.tookMs < tookMs);
    const shortened = keys.map((key) => key.slice(0, SLOW_KEY_BYTES_MAX));
    slowest.splice(at < 0 ? slowest.length : at, 0, { name, keys: shortened, shard, tookMs });
    if (slowest.length > REPORTED_SLOW_MAX) slowest.pop();
    // The margin keeps a batch of requests with nearly equal times from replacing each other one by one.
    if (slowest.length === REPORTED_SLOW_MAX) this.slowMs = 1.1 * (slowest.at(-1)?.tookMs ?? 0) + 0.001;
  }

  recordFailure(name: string, error: CremaError, tookMs: number): void {
    const { code, message } = error;
    if (error instanceof StalledClientError) this.#counts.stalled++;
    this.#counts.failures++;
    if (this.#errors.length < REPORTED_ERRORS_MAX)
      this.#errors.push({ name, code, message: message.slice(0, REPORTED_MESSAGE_CHARACTERS_MAX), tookMs });
    if (this.#timer === null) this.#schedule();
  }

  /** Reports what has been collected. If no member is connected, that is kept for a later report. */
  async flush(): Promise<void> {
    if (this.#timer === null) return;
    this.#timer.cancel();
    this.#timer = null;
    const { clock, links, calls } = this.#deps;
    this.#sentAtMs = clock.nowMs();
    const connected = this.#deps.members().filter((member) => links.isUp(member));
    const member = connected.find((each) => each !== this.#silent) ?? connected[0];
    if (member === undefined) {
      this.#schedule();
      return;
    }
    const report = this.#takeReport();
    try {
      await calls.call(member, CLIENT_REPORT, report);
    } catch (error) {
      if (!(error instanceof CremaError)) throw error;
      // The member may still count the report, so it is not repeated. The next one goes to another member.
      this.#silent = member;
    }
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
    this.#timer = null;
  }

  #schedule(): void {
    if (this.#isClosed) return;
    const { clock } = this.#deps;
    const delayMs = Math.max(FIRST_DELAY_MS, this.#sentAtMs + INTERVAL_MS - clock.nowMs());
    this.#timer = clock.setTimer(delayMs, () => void this.flush());
  }

  #takeReport(): ClientReport {
    const { reads, writes, failures, stalled } = this.#counts;
    const report = {
      reads: { counts: [...reads.counts], totalMs: reads.totalMs },
      writes: { counts: [...writes.counts], totalMs: writes.totalMs },
      failures,
      ...(stalled > 0 ? { stalled } : {}),
      errors: this.#errors,
      slowest: this.#slowest,
      keys: this.#keys.uses(),
    };
    this.#counts = new RequestCounts();
    this.#keys = new KeyCounts();
    this.#slowest = [];
    this.#errors = [];
    this.slowMs = 0;
    return report;
  }
}
