/**
 * Lets the long commands of all connections take turns: `KEYS`, and writes that compute a large value, such as `ZUNIONSTORE`. If all walks
 * advanced together, all would end late. If all long writes entered the log at once, every small request of their shard would wait behind
 * them. A command that waits here has cost nothing yet, and delays only its own connection.
 *
 * Long reads of collections wait at their replica instead. @see src/requests/replica/incremental-queries.ts
 * @see docs/decisions/0081-overload.md
 */
import { argumentsIn } from "../../../execution/commands/database-arguments.ts";
import { CremaError } from "../../../foundation/base/errors.ts";
import type { Clock } from "../../../foundation/ports/clock.ts";
import { type Waiter, WaitingLine } from "../../../foundation/scheduler/waiting-line.ts";
import { EFFORT_AT_ONCE_MAX } from "../../../storage/shard/execution/incremental.ts";
import type { Request } from "../request.ts";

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
export class LongRequests {
  readonly #clock: Pick<Clock, "nowMs" | "defer">;
  readonly #lines = new Map<number | "keys", EffortLine>();

  constructor(clock: Pick<Clock, "nowMs" | "defer">) {
    this.#clock = clock;
  }

  /** Returns the place of `request`, or null if it needs no turn. Only a node with a replica can tell that a write is long. */
  placeFor(request: Request, advanceConnection: () => void): Place | null {
    const { client, entry, writes, footprint, sent } = request;
    if (client.transaction !== null) return null;
    if (entry.name === "keys") return this.#place(request, "keys", KEYS_EFFORT, advanceConnection);
    if (!writes || entry.spec.inShard?.effort === undefined || footprint.path !== "log") return null;
    const requests = client.shardApi.byBytes;
    if (requests?.isReady !== true) return null;
    const args = client.database === 0 ? sent : argumentsIn(client.database, entry.spec, sent);
    const shard = client.shardApi.shardOf(footprint.keys?.[0] ?? "");
    const effort = requests.effortHere(shard, { args });
    return effort > EFFORT_AT_ONCE_MAX ? this.#place(request, shard, effort, advanceConnection) : null;
  }

  #place(request: Request, name: number | "keys", effort: number, advanceConnection: () => void): Place {
    const line = this.#lines.get(name) ?? new EffortLine(this.#clock);
    this.#lines.set(name, line);
    const place: Place = {
      ...{ request, line, effort, sinceMs: this.#clock.nowMs(), timeoutMs: TIMEOUT_MS },
      state: "new",
      writeTimeoutMs: request.writes ? request.timeoutMs : undefined,
      get hasLeft() {
        return request.client.connection.isAbandoned;
      },
      fits: (isFirst) =>
        isFirst && (line.runningEffort === 0 || line.runningEffort + effort <= RUNNING_EFFORT_MAX),
      start() {
        place.state = "offered";
        advanceConnection();
        // A connection that cannot start its command now joins the line again.
        if (place.state === "offered") place.state = "new";
      },
      drop() {
        place.state = "refused";
        advanceConnection();
      },
    };
    return place;
  }
}

interface Place extends Waiter {
  readonly request: Request;
  readonly line: EffortLine;
  readonly effort: number;
  state: "new" | "offered" | "running" | "refused";
}

/** The place of one connection among the {@link LongRequests}. A connection runs one long command at a time. */
export class LongRequestTurn {
  readonly #lines: LongRequests;
  readonly #advanceConnection: () => void;
  #place: Place | null = null;

  /** `advanceConnection` tries to start the connection's next request. */
  constructor(lines: LongRequests, advanceConnection: () => void) {
    this.#lines = lines;
    this.#advanceConnection = advanceConnection;
  }

  /** Returns whether `request` must wait. If not, the caller starts it at once, or fails it with {@link refusalOf}. */
  holdsBack(request: Request): boolean {
    if (this.#place?.request !== request) {
      const next = this.#lines.placeFor(request, this.#advanceConnection);
      if (next === null || this.#place?.state === "running") return next !== null;
      this.end();
      this.#place = next;
    }
    const place = this.#place;
    const { line, state } = place;
    if (state === "offered" || (state === "new" && place.fits(line.waiters.size === 0))) {
      line.runningEffort += place.effort;
      place.state = "running";
    } else if (state === "new") line.waiters.add(place);
    return place.state === "new";
  }

  /** Returns the error for a request that has lost its place, and otherwise null. */
  refusalOf(request: Request): CremaError | null {
    if (request !== this.#place?.request || this.#place.state !== "refused") return null;
    const message = "too many long commands were waiting before this one; nothing was changed";
    return new CremaError("CREMA_BUSY", message, { retryable: true });
  }

  settled(request: Request): void {
    if (request === this.#place?.request) this.end();
  }

  /** Gives up the place or the turn, if there is one. */
  end(): void {
    if (this.#place === null) return;
    const { line, effort, state } = this.#place;
    if (state === "running") line.runningEffort -= effort;
    line.waiters.delete(this.#place);
    this.#place = null;
    line.advanceSoon();
  }
}
