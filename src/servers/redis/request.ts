/**
 * One request of a Redis client, from its arguments to its reply. It is its own reply sink, so that a request costs one object and neither
 * promises nor closures.
 */

import { CommandCall } from "../../execution/commands/command-call.ts";
import type { CommandContext } from "../../execution/commands/command-context.ts";
import type { CommandSpec } from "../../execution/commands/command-spec.ts";
import { argumentsIn } from "../../execution/commands/database-arguments.ts";
import { failureText, faultText } from "../../execution/commands/replies/error-text.ts";
import { plainForm, type ReplyForm } from "../../execution/commands/replies/reply-forms.ts";
import type { LongArguments } from "../../execution/resp/long-arguments.ts";
import { CremaError } from "../../foundation/base/errors.ts";
import { ANY_SHARD, type ShardId } from "../../foundation/base/ids.ts";
import { NO_MARK, type PipelineRun } from "../../requests/contracts/request-api.ts";
import { arityAllows } from "../../storage/shard/execution/command-metadata.ts";
import type { EncodingLimits, Query } from "../../storage/shard/query.ts";
import { ErrorReply, type Reply } from "../../storage/shard/reply.ts";
import {
  type CommandInvocation,
  type CommandNumber,
  type Consistency,
  readUnordered,
  type ShardApi,
} from "../../storage/shard/shard-api.ts";
import { PagedString } from "../../storage/store/collections/paged-string.ts";
import type { StringValue } from "../../storage/store/value-table.ts";
import type { Client } from "./client.ts";
import { scanFilter } from "./cluster/served-slots.ts";
import type { CommandEntry, ServerCommand } from "./command-table.ts";
import { describeCommand } from "./late-commands.ts";
import type { Path } from "./pipeline/connection-order.ts";
import type { Outcome } from "./resp-stats.ts";

/** What a long string in a reply counts as. That throttles a pipeline of such reads, whereas its full length would close the connection. */
const LONG_STRING_BYTES = 1024 * 1024;

export interface RequestOwner {
  /** The request that has no unanswered request of its connection before it. */
  readonly oldestRunning?: Request | null;
  settled(request: Request): void;
  /** A running request leaves its path, so later requests have to wait for it. */
  reroute?(request: Request): void;
  /** Calls `resend` when all earlier requests are answered. */
  resendInTurn?(request: Request, resend: () => void): void;
}

/** A request and, later, its answer. Settled once, unless it is repeated; what comes after that is ignored. */
export class Request extends CommandCall implements CommandContext {
  readonly client: Client;
  readonly entry: CommandEntry;
  /** As the client has sent them: the command's name, then its arguments; binary strings. */
  sent: readonly string[];
  /** The same, but once it runs its keys have the names that they have in its database. */
  args: readonly string[];
  /** The values for which `args` has stand-ins. */
  readonly longArguments: LongArguments | null;
  database = 0;
  /** Monotonic time of arrival, or of the end of the pause that has held it back. */
  startedMs: number;
  readonly owner: RequestOwner;
  /** Of an answer that is an array; -1: not counted yet. */
  #arrayBytes = -1;
  /** False also for a write command whose arguments make it a read, such as GEORADIUS without STORE. */
  readonly writes: boolean;
  /** Where its commands and queries go instead of the client's shards: they are steps of a transaction. */
  steps: ShardApi | null = null;
  /** Set before it starts. */
  path: Path = "exclusive";
  /** The run that it is part of, which keeps its order. */
  inRun: PipelineRun | null = null;
  /** The shard that has all its keys, or `ANY_SHARD`. */
  shard: ShardId = ANY_SHARD;
  /** The mark of a read that may run beside reads of other shards. @see ReadChecker */
  mark = NO_MARK;
  /** Whether its reply waits for the check of that mark. */
  isBeingChecked = false;
  /** The next younger request of the connection. */
  next: Request | null = null;
  /**
   * Whether this read after READONLY runs as a linearizable one, because its connection has an unanswered write. It then follows that
   * write, whereas a local read would have to wait, and would stop the pipeline.
   */
  followsWrite = false;
  /** Of a script on the path `script`: the number of its predecessor, and once it is sent its own. */
  chainNumber: CommandNumber | null = null;
  /** CLIENT REPLY OFF or SKIP: the answer is not written. */
  silent = false;
  /** Messages for its client wait until its reply is written. */
  holdsPushes = false;
  outcome: Outcome = "ok";
  /** It was refused before it ran. */
  isRejected = false;
  settled = false;
  /** Its reply may be newer than those of later reads. */
  hasReadLate = false;
  /** Its reply may be older than that of an earlier read, so it has to run again. */
  isOutdated = false;
  /** Monotonic time at which the answer was there, to within a turn, if it had to wait before it was written; else 0. */
  answeredMs = 0;
  /** How long it waited until somebody wrote, or its time was over: that does not make it slow. */
  waitedMs = 0;
  /** Bytes of all arguments. */
  argumentBytes: number;
  /** How {@link Request.value} is written. */
  form: ReplyForm = plainForm;
  value: Reply = null;
  /** The error to answer instead of a value. */
  errorText: string | null = null;

  constructor(
    client: Client,
    entry: CommandEntry,
    args: readonly string[],
    startedMs: number,
    owner: RequestOwner,
    longArguments: LongArguments | null = null,
  ) {
    super();
    this.longArguments = longArguments;
    this.client = client;
    this.entry = entry;
    this.writes = entry.name === "exec" || (entry.writes && !isQuery(entry, args));
    this.sent = args;
    this.args = args;
    this.startedMs = startedMs;
    this.owner = owner;
    let bytes = 0;
    for (const arg of args) bytes += arg.length;
    if (longArguments !== null) for (const { length } of longArguments.values()) bytes += length;
    this.argumentBytes = bytes;
  }

  override valueArg(index: number): StringValue {
    return this.longArguments?.get(index) ?? this.arg(index);
  }

  /** The same as {@link sent}, but also for a request that the byte path has not decoded. */
  get received(): readonly string[] {
    return this.sent;
  }

  get spec(): ServerCommand {
    return this.entry.spec;
  }

  get shardApi(): ShardApi {
    return this.steps ?? this.client.shardApi;
  }

  get consistency(): Consistency {
    return this.followsWrite ? "linearizable" : this.client.consistency;
  }

  scanFilter(isFirstPage: boolean): ((key: string) => boolean) | null {
    return scanFilter(this.client, isFirstPage);
  }

  get encodingLimits(): EncodingLimits {
    return this.client.services.settings.encodings.limits;
  }

  get compressDepth(): number {
    return this.client.services.settings.encodings.compressDepth;
  }

  get trimmedEntries(): number | null {
    return this.client.services.settings.encodings.trimmedEntries;
  }

  get origin(): object {
    return this.client;
  }

  get isPipelined(): boolean {
    return this.next !== null || this.owner.oldestRunning !== this;
  }

  get timeoutMs(): number {
    return this.client.services.requestTimeoutMs;
  }

  /** Unlike {@link writes}, this is false for a read-only script. */
  get countsAsWrite(): boolean {
    return this.writes && !this.spec.flags.includes("readonly");
  }

  /** Whether the cluster has failed it. A shard replies with a lack of memory or capacity as it does with an error of the request. */
  get isFailure(): boolean {
    return this.outcome === "failed" || (this.errorText !== null && /^(?:OOM|BUSY) /.test(this.errorText));
  }

  /** The original lengths of the arguments, if `sent` has only their beginnings. */
  get sentLengths(): readonly number[] | undefined {
    return undefined;
  }

  /** Bytes of the answer, roughly: what it holds in memory until it is written. */
  get answerBytes(): number {
    const { value } = this;
    if (typeof value === "string") return value.length;
    if (!Array.isArray(value)) return value instanceof PagedString ? LONG_STRING_BYTES : 0;
    if (this.#arrayBytes < 0) this.#arrayBytes = bytesOf(value);
    return this.#arrayBytes;
  }

  /** It is about to run, and concerns `database`, in which its keys are legal. */
  enter(database: number): void {
    if (database === 0) return;
    this.database = database;
    this.args = argumentsIn(database, this.spec, this.sent);
  }

  run(): void {
    (this.spec as CommandSpec<Request>).run(this);
  }

  /** Only the oldest request of a connection may overtake the lane, which holds the earlier requests of any other. */
  get mayOvertake(): boolean {
    return (
      !this.writes &&
      this.inRun === null &&
      this.consistency === "linearizable" &&
      this.owner.oldestRunning === this
    );
  }

  readOn(shard: ShardId, query: Query, form: ReplyForm): void {
    this.form = form;
    this.holdKeys();
    if (this.mayOvertake) readUnordered(this.shardApi, shard, query, "lease", this.timeoutMs, this);
    else
      this.shardApi.read(shard, query, this.writes ? "linearizable" : this.consistency, this.timeoutMs, this);
  }

  waitOn(shard: ShardId, call: CommandInvocation, forMs: number, form: ReplyForm): void {
    const { client, timeoutMs } = this;
    const { shardApi, clock } = client.services;
    const beganMs = clock.nowMs();
    client.unblockedWith = null;
    const ended = (answer: () => void): void => {
      this.waitedMs = clock.nowMs() - beganMs;
      client.waitEnded(answer);
    };
    this.form = form;
    const waiting = shardApi.wait(shard, call, forMs, timeoutMs, {
      runsAlone: true,
      reply: (value) => {
        const { unblockedWith } = client;
        ended(() =>
          value === null && unblockedWith !== null ? this.refuse(unblockedWith) : this.reply(value),
        );
      },
      fail: (error) => ended(() => this.fail(error)),
    });
    if (this.settled) return;
    client.waiting = waiting;
    client.waitingRequest = this;
    client.connection.onBlocked();
  }

  select(database: number | null): void {
    const { client } = this;
    client.wantsDatabase = database === null;
    if (database !== null) client.database = database;
  }

  /** Goes on with `step` in the next turn of the event loop; a read only if its client is still there. */
  later(step: () => void): void {
    this.holdKeys();
    this.client.connection.later(this, step);
  }

  holdKeys(): void {
    if (this.writes && !this.settled && this.path === "log") this.owner.reroute?.(this);
  }

  isAbandoned(): boolean {
    return !this.writes && this.client.connection.isAbandoned;
  }

  onLateRead(): void {
    this.hasReadLate = true;
  }

  /** Sets {@link sent} and {@link args}, if the request has only its bytes so far. */
  decode(): void {}

  /** Discards the reply of a read, and runs it again. */
  repeat(): void {
    this.isOutdated = false;
    this.hasReadLate = false;
    this.settled = false;
    this.#arrayBytes = -1;
    this.value = null;
    this.attempt(() => this.run());
  }

  /** Calls `step`. What it throws becomes the reply. */
  attempt(step: (request: this) => void): void {
    try {
      step(this);
    } catch (error) {
      this.threw(error);
    }
  }

  momentOf(key: string, remainingMs: number, askedMs: number): number {
    const { shardApi, moments } = this.client.services;
    const nowMs = shardApi.wallMs();
    // A local replica counts from the newest entry that it has applied, which may be old.
    if (this.consistency === "local") return Math.floor(nowMs) + remainingMs;
    return moments.momentOf(key, remainingMs, askedMs, nowMs);
  }

  /** Some step of it has thrown `error`, which becomes the answer. */
  threw(error: unknown): void {
    this.fail(error instanceof CremaError ? error : this.client.connection.brokenBy(this, error));
  }

  /** Answers an error that the request itself is to blame for. */
  refuse(text: string): void {
    if (this.settled) return;
    this.errorText = text;
    this.outcome = "refused";
    this.#settle();
  }

  reply(value: Reply): void {
    if (value instanceof ErrorReply) {
      this.refuse(faultText(value));
      return;
    }
    if (this.settled) return;
    if (this.followsWrite) this.#raiseReadFloors();
    this.value = value;
    this.#settle();
  }

  fail(error: CremaError): void {
    if (this.settled) return;
    if (this.followsWrite && !this.#precedesWrite) {
      // The client has asked only for a local read, which a replica may answer although the shard has no leader.
      this.followsWrite = false;
      this.steps = null;
      this.owner.reroute?.(this);
      this.owner.resendInTurn?.(this, () => this.run());
      return;
    }
    this.errorText = failureText(error);
    this.outcome = "failed";
    this.client.services.requests.failed(error, this.startedMs, () =>
      describeCommand(this.client, this.entry),
    );
    this.#settle();
  }

  /** Whether its run has a later write, which a second attempt could see. */
  get #precedesWrite(): boolean {
    for (let at = this.next; at !== null && this.inRun !== null; at = at.next)
      if (at.inRun === this.inRun && at.writes) return true;
    return false;
  }

  #raiseReadFloors(): void {
    const { shardApi } = this.client.services;
    const requests = shardApi.byBytes;
    for (const shard of this.shard === ANY_SHARD ? shardApi.shardMap.ids : [this.shard])
      requests?.raiseReadFloor(shard);
  }

  #settle(): void {
    this.settled = true;
    this.owner.settled(this);
  }
}

function isQuery({ spec, arity }: CommandEntry, args: readonly string[]): boolean {
  const asQuery = spec.inShard?.asQuery;
  return asQuery !== undefined && arityAllows(arity, args.length) && asQuery(args) !== null;
}

function bytesOf(values: readonly Reply[]): number {
  let bytes = 0;
  for (const value of values) {
    if (typeof value === "string") bytes += value.length;
    else if (Array.isArray(value)) bytes += bytesOf(value);
    else if (value instanceof PagedString) bytes += LONG_STRING_BYTES;
  }
  return bytes;
}
