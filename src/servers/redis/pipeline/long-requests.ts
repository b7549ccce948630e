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
import { EFFORT_AT_ONCE_MAX } from "../../../storage/shard/execution/incremental.ts";
import type { Request } from "../request.ts";

/** The effort that may run at once in one line, which takes about a tenth of a second. A larger command runs alone. */
const RUNNING_EFFORT_MAX = 16 * EFFORT_AT_ONCE_MAX;
/** The effort of `KEYS` is unknown in advance, so two run at a time. */
const KEYS_EFFORT = RUNNING_EFFORT_MAX / 2;
const WAIT_MS_MAX = 30_000;
/**
 * After a client has given up, the newest `KEYS` start first for this long, because the oldest are about to be given up too. Writes run
 * even if their clients have left, and keep their order, so that none overwrites its own retry.
 */
const NEWEST_FIRST_MS = 2_000;

/** The long writes of one shard, or all `KEYS` commands. */
interface Line {
  readonly name: number | "keys";
  runningEffort: number;
  /** The connections that wait, oldest first. Each has one place at most, which bounds the line. */
  readonly waiting: Set<LongRequestTurn>;
  newestFirstUntilMs: number;
}

interface Claim {
  readonly request: Request;
  readonly line: Line;
  readonly effort: number;
  readonly sinceMs: number;
}

/** The lines of one server. */
export class LongRequests {
  readonly clock: Pick<Clock, "nowMs" | "defer">;
  readonly #lines = new Map<Line["name"], Line>();

  constructor(clock: Pick<Clock, "nowMs" | "defer">) {
    this.clock = clock;
  }

  /** Returns the line and effort of `request`, or null if it needs no turn. Only a node with a replica can tell that a write is long. */
  claimFor(request: Request): Claim | null {
    const { client, entry, writes, footprint, sent } = request;
    const isKeys = entry.name === "keys";
    if (client.transaction !== null || !(isKeys || (writes && entry.spec.inShard?.effort !== undefined)))
      return null;
    if (isKeys) return this.#claim(request, "keys", KEYS_EFFORT);
    const requests = client.shardApi.byBytes;
    if (footprint.path !== "log" || requests?.isReady !== true) return null;
    const args = client.database === 0 ? sent : argumentsIn(client.database, entry.spec, sent);
    const shard = client.shardApi.shardOf(footprint.keys?.[0] ?? "");
    const effort = requests.effortHere(shard, { args });
    return effort > EFFORT_AT_ONCE_MAX ? this.#claim(request, shard, effort) : null;
  }

  /** Offers the free capacity of `line` to its waiting connections, after the current call. */
  advance(line: Line): void {
    this.clock.defer(() => {
      const nowMs = this.clock.nowMs();
      for (const turn of line.waiting) if (nowMs - turn.sinceMs > WAIT_MS_MAX) turn.offer(true);
      const order = [...line.waiting];
      if (nowMs < line.newestFirstUntilMs) order.reverse();
      for (const turn of order) {
        if (!line.waiting.has(turn)) continue;
        if (!turn.fits) break;
        turn.offer(false);
      }
      const isIdle = line.runningEffort === 0 && line.waiting.size === 0;
      if (isIdle && this.#lines.get(line.name) === line) this.#lines.delete(line.name);
    });
  }

  #claim(request: Request, name: Line["name"], effort: number): Claim {
    const line = this.#lines.get(name) ?? {
      name,
      runningEffort: 0,
      waiting: new Set(),
      newestFirstUntilMs: 0,
    };
    this.#lines.set(name, line);
    return { request, line, effort, sinceMs: this.clock.nowMs() };
  }
}

/** The place of one connection among the {@link LongRequests}. A connection runs one long command at a time. */
export class LongRequestTurn {
  readonly #lines: LongRequests;
  readonly #advanceConnection: () => void;
  #claim: Claim | null = null;
  #state: "waiting" | "offered" | "overdue" | "running" = "waiting";
  #refused: Request | null = null;

  /** `advanceConnection` tries to start the connection's next request. */
  constructor(lines: LongRequests, advanceConnection: () => void) {
    this.#lines = lines;
    this.#advanceConnection = advanceConnection;
  }

  get sinceMs(): number {
    return (this.#claim as Claim).sinceMs;
  }

  /** Whether the waiting command fits beside the running ones of its line. */
  get fits(): boolean {
    const { line, effort } = this.#claim as Claim;
    return line.runningEffort === 0 || line.runningEffort + effort <= RUNNING_EFFORT_MAX;
  }

  /** Returns whether `request` must wait. If not, the caller starts it at once, or fails it with {@link refusalOf}. */
  holdsBack(request: Request): boolean {
    if (this.#claim?.request !== request) {
      const claim = this.#lines.claimFor(request);
      if (claim === null) return false;
      if (this.#state === "running") return true;
      this.end(false);
      this.#claim = claim;
      if (claim.line.waiting.size === 0 && this.fits) this.#state = "offered";
    }
    const { line, effort, sinceMs } = this.#claim as Claim;
    // A write outlives its client until the request timeout, after which a retry through another node may have overtaken it.
    const mayBeDropped = !request.writes || this.#lines.clock.nowMs() - sinceMs > request.timeoutMs;
    const isAbandoned = mayBeDropped && request.client.connection.isAbandoned;
    if (this.#state === "offered") {
      line.waiting.delete(this);
      line.runningEffort += effort;
      this.#state = "running";
    } else if (this.#state === "overdue" || isAbandoned) {
      this.#refused = request;
      this.end(isAbandoned);
    } else line.waiting.add(this);
    return line.waiting.has(this);
  }

  /** Returns the error for a request that has lost its place, and otherwise null. */
  refusalOf(request: Request): CremaError | null {
    if (request !== this.#refused) return null;
    this.#refused = null;
    const message = "too many long commands were waiting before this one; nothing was changed";
    return new CremaError("CREMA_BUSY", message, { retryable: true });
  }

  /** Lets the waiting command start, or fail if it `isOverdue`. A connection that cannot do that now loses its place. */
  offer(isOverdue: boolean): void {
    const offered = isOverdue ? "overdue" : "offered";
    this.#state = offered;
    this.#advanceConnection();
    if (this.#state === offered) this.end(false);
  }

  settled(request: Request): void {
    if (request === this.#claim?.request) this.end(false);
  }

  /** Gives up the place or the turn, if there is one. */
  end(isAbandoned: boolean): void {
    if (this.#claim === null) return;
    const { line, effort } = this.#claim;
    if (this.#state === "running") line.runningEffort -= effort;
    line.waiting.delete(this);
    if (isAbandoned && line.name === "keys")
      line.newestFirstUntilMs = this.#lines.clock.nowMs() + NEWEST_FIRST_MS;
    this.#claim = null;
    this.#state = "waiting";
    this.#lines.advance(line);
  }
}
