/**
 * Lets the long commands of all connections take turns: `KEYS`, and writes that compute a large value, such as `ZUNIONSTORE`. If all walks
 * advanced together, all would end late. If all long writes entered the log at once, every small request of their shard would wait behind
 * them. A command that waits here has cost nothing yet, and delays only its own connection.
 *
 * Long reads of collections wait at their replica instead. @see src/requests/replica/incremental-queries.ts
 * @see docs/decisions/0081-overload.md
 */
import { CremaError } from "../../../foundation/base/errors.ts";
import { NO_SHARD } from "../../../foundation/base/ids.ts";
import { type Waiter, WaitingLine } from "../../../foundation/scheduler/waiting-line.ts";
import { EFFORT_AT_ONCE_MAX } from "../../../storage/shard/execution/incremental.ts";
import type { Request } from "../request.ts";
import { effortOfCall } from "./request-route.ts";

/** The effort that may run at once in one line, which takes about a tenth of a second. A larger command runs alone. */
const RUNNING_EFFORT_MAX = 16 * EFFORT_AT_ONCE_MAX;
/** The effort of `KEYS` is unknown in advance, so two run at a time. */
const KEYS_EFFORT = RUNNING_EFFORT_MAX / 2;
/** The timeout that is assumed for a Redis client, which does not send its own. */
const TIMEOUT_MS = 40_000;

/** The long writes of one shard, or all `KEYS` commands. Each connection has one place at most, which bounds the line. */
class EffortLine extends WaitingLine {
  runningEffort = 0;
}

/** The lines of one server. */
export type LongRequests = Map<number | "keys", EffortLine>;

/** The place of one connection among the {@link LongRequests}. A connection runs one long command at a time. */
export class LongRequestTurn implements Waiter {
  readonly timeoutMs = TIMEOUT_MS;
  sinceMs = 0;
  writeTimeoutMs: number | undefined;
  readonly #lines: LongRequests;
  readonly #advanceConnection: () => void;
  #place: { readonly request: Request; readonly line: EffortLine; readonly effort: number } | null = null;
  #state: "waiting" | "offered" | "running" | "refused" = "waiting";

  /** `advanceConnection` tries to start the connection's next request. */
  constructor(lines: LongRequests, advanceConnection: () => void) {
    this.#lines = lines;
    this.#advanceConnection = advanceConnection;
  }

  get hasLeft(): boolean {
    return this.#place?.request.client.connection.isAbandoned === true;
  }

  /** Returns whether `request` must wait. If not, the caller starts it at once, or fails it with {@link refusalOf}. */
  holdsBack(request: Request): boolean {
    if (this.#place?.request !== request) {
      const need = needOf(request);
      if (need === null || this.#state === "running") return need !== null;
      const { clock } = request.client.services;
      const line = this.#lines.get(need.line) ?? new EffortLine(clock);
      this.#lines.set(need.line, line);
      this.end();
      this.#place = { request, line, effort: need.effort };
      this.sinceMs = clock.nowMs();
      this.writeTimeoutMs = request.writes ? request.timeoutMs : undefined;
      if (this.fits(line.waiters.size === 0)) this.#state = "offered";
      else line.waiters.add(this);
    }
    if (this.#state !== "offered") return this.#state === "waiting";
    this.#place.line.runningEffort += this.#place.effort;
    this.#state = "running";
    return false;
  }

  fits(isFirst: boolean): boolean {
    if (!isFirst || this.#place === null) return false;
    const { line, effort } = this.#place;
    return line.runningEffort === 0 || line.runningEffort + effort <= RUNNING_EFFORT_MAX;
  }

  /** A connection that cannot start its command now loses its place. */
  start(): void {
    this.#state = "offered";
    this.#advanceConnection();
    if (this.#state === "offered") this.end();
  }

  drop(): void {
    this.#state = "refused";
    this.#advanceConnection();
  }

  /** Returns the error for a request that has lost its place, and otherwise null. */
  refusalOf(request: Request): CremaError | null {
    if (request !== this.#place?.request || this.#state !== "refused") return null;
    const message = "too many long commands were waiting before this one; nothing was changed";
    return new CremaError("CREMA_BUSY", message, { retryable: true });
  }

  /** Gives up the place or the turn of `request`, or of any request. */
  end(request = this.#place?.request): void {
    if (this.#place === null || request !== this.#place.request) return;
    const { line, effort } = this.#place;
    if (this.#state === "running") line.runningEffort -= effort;
    line.waiters.delete(this);
    line.advanceSoon();
    this.#place = null;
    this.#state = "waiting";
  }
}

/** Returns null if `request` needs no turn. Only a node with a replica can tell that a write is long. */
function needOf(request: Request): { readonly line: number | "keys"; readonly effort: number } | null {
  const { client, entry, writes, path, shard, sent } = request;
  if (client.transaction !== null) return null;
  if (entry.name === "keys") return { line: "keys", effort: KEYS_EFFORT };
  const { pipelines } = client.shardApi;
  if (
    !writes ||
    entry.spec.inShard?.effort === undefined ||
    path !== "log" ||
    shard >= NO_SHARD ||
    !pipelines
  )
    return null;
  const effort = effortOfCall(client, pipelines, shard, entry, sent);
  return effort > EFFORT_AT_ONCE_MAX ? { line: shard, effort } : null;
}
