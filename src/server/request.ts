/**
 * One request on its way through the door: from the arguments a client sent to the place in line where its reply is
 * written. It is the reply's sink itself, so that a request costs one object and neither promises nor closures.
 */
import { SINCE } from "../base/cluster-version.ts";
import { CremaError } from "../base/errors.ts";
import type { ShardId } from "../base/ids.ts";
import { VALUE_BYTES_MAX } from "../base/limits.ts";
import type { CommandContext } from "../commands/command-context.ts";
import { type CommandOrder, forEachKey, KEYS_AT_ONCE_MAX } from "../commands/command-facts.ts";
import { argumentsIn } from "../commands/database-arguments.ts";
import { failureText, faultText, valueTooLarge, wrongArguments } from "../commands/replies/error-text.ts";
import { okForm, plainForm, type ReplyForm } from "../commands/replies/reply-forms.ts";
import { knownShard, shardOfCall } from "../commands/shared/scatter-gather.ts";
import type { ShardMap } from "../placement/shard-map.ts";
import { arityAllows } from "../shard/execution/command-metadata.ts";
import type { LogOp } from "../shard/log-op.ts";
import type { EncodingLimits, Query } from "../shard/query.ts";
import { ErrorReply, type Reply } from "../shard/reply.ts";
import type { CommandInvocation, Consistency, ShardApi } from "../shard/shard-api.ts";
import type { Client } from "./client.ts";
import { scanFilter } from "./cluster/served-slots.ts";
import type { CommandEntry, ServerCommand } from "./command-table.ts";
import type { ScriptChain } from "./scripts/script-chain.ts";
import { knownShardMap, routeOfScript, type ScriptRoute } from "./scripts/script-routes.ts";

/** How a request ended, for the metrics: answered, refused for what it asked, or failed for no fault of its own. */
export type Outcome = "ok" | "refused" | "failed";

const SCRIPT_ORDERS = Object.freeze({
  declared: "keys",
  confined: "keys",
  "one-shard": "script",
  unknown: "alone",
  "cross-shard": "cross-shard",
} as const);

/** `wide`: a write that no single shard keeps in order, such as one to several shards. `script`: it starts on one shard, and may have to run again across shards. */
export type RequestOrder = Exclude<CommandOrder, "shard"> | "wide" | "script";

/** Where a settled request reports. */
export interface RequestOwner {
  settled(request: Request): void;
}

/** A request and, later, its answer. Settled once, unless it is repeated; what comes after that is ignored. */
export class Request implements CommandContext {
  readonly client: Client;
  readonly entry: CommandEntry;
  /** As the client has sent them: the command's name, then its arguments; binary strings. */
  readonly sent: readonly string[];
  /** The same, but once it runs its keys have the names that they have in its database. */
  args: readonly string[];
  database = 0;
  /** Monotonic time of arrival. */
  readonly startedMs: number;
  readonly #owner: RequestOwner;
  /** Of an answer that is an array; -1: not counted yet. */
  #arrayBytes = -1;
  /** Whether its keys are on several shards; null: nobody has looked. */
  #keysApart: boolean | null = null;
  #scriptRoute: ScriptRoute | null = null;
  /** Whether the cluster had cross-shard execution when that first mattered. */
  #isUpgraded: boolean | null = null;
  /** Of an EXEC that runs beside other requests: the keys of its transaction. */
  #transactionKeys: readonly string[] | null = null;
  /** False also for a write command whose arguments make it a read, such as GEORADIUS without STORE. */
  readonly writes: boolean;
  #holdsKeys = false;
  /** At the last {@link refreshOrder}. */
  #shardMap: ShardMap | null = null;
  /** The next younger request of the connection; the queue's own business. */
  next: Request | null = null;
  /** Set by the queue while the request runs with the order `script`. */
  chain: ScriptChain | null = null;
  /** CLIENT REPLY OFF or SKIP: the answer is not written. */
  silent = false;
  outcome: Outcome = "ok";
  /** It was refused before it ran. */
  isRejected = false;
  settled = false;
  /** Its reply may be newer than those of later reads. @see late-reads.ts */
  hasReadLate = false;
  /** Monotonic time at which the answer was there, to within a turn, if it had to wait before it was written; else 0. */
  answeredMs = 0;
  /** How long it waited until somebody wrote, or its time was over: that does not make it slow. */
  waitedMs = 0;
  /** Bytes of all arguments. */
  readonly argumentBytes: number;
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
  ) {
    this.client = client;
    this.entry = entry;
    this.writes = entry.name === "exec" || (entry.writes && !isQuery(entry, args));
    this.sent = args;
    this.args = args;
    this.startedMs = startedMs;
    this.#owner = owner;
    let bytes = 0;
    for (const arg of args) bytes += arg.length;
    this.argumentBytes = bytes;
  }

  get spec(): ServerCommand {
    return this.entry.spec;
  }

  get shardApi(): ShardApi {
    return this.client.shardApi;
  }

  get consistency(): Consistency {
    return this.client.consistency;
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

  get timeoutMs(): number {
    return this.client.services.requestTimeoutMs;
  }

  /** That of its command; but what is taken in steps runs beside nothing else. */
  get order(): RequestOrder {
    const { order, mayWait, group } = this.entry.spec;
    if (mayWait !== undefined && this.client.transaction === null && mayWait(this.args)) return "alone";
    if (order === "free" || order === "alone") return this.#transactionKeys === null ? order : "keys";
    if (this.args.length > KEYS_AT_ONCE_MAX) return "alone";
    if (order === "keys") return this.#holdsKeys ? "wide" : order;
    if (group === "scripting") return SCRIPT_ORDERS[this.scriptRoute];
    if (!this.#isWide()) return "keys";
    this.#isUpgraded ??= this.shardApi.allows(SINCE.crossShardExecution);
    return order === "cross-shard" && this.#isUpgraded ? order : "wide";
  }

  /** Makes {@link order} look at the shards again if they may have changed while the request waited. Only before it starts. */
  refreshOrder(): void {
    if (this.entry.name === "exec") this.#transactionKeys = pipelinedKeysOf(this.client);
    if (this.#keysApart === null && this.#scriptRoute === null) return;
    const shardMap = knownShardMap(this.shardApi);
    if (shardMap === this.#shardMap) return;
    this.#shardMap = shardMap;
    this.#keysApart = null;
    this.#scriptRoute = null;
    this.#isUpgraded = null;
  }

  /** Visits the keys that it names, or those of its transaction. */
  forEachKey(visit: (key: string) => void): void {
    if (this.#transactionKeys === null) forEachKey(this.spec, this.sent, visit);
    else this.#transactionKeys.forEach(visit);
  }

  /** Of EVAL, FCALL and their variants. It is chosen once, so that it runs as it was scheduled. */
  get scriptRoute(): ScriptRoute {
    this.#scriptRoute ??= routeOfScript(this);
    return this.#scriptRoute;
  }

  #isWide(): boolean {
    if (this.args.length <= 1 + this.spec.keyStep) return false;
    this.#keysApart ??= shardOfCall(this) === null;
    return this.#keysApart;
  }

  /** Bytes of the answer, roughly: what it holds in memory until it is written. */
  get answerBytes(): number {
    const { value } = this;
    if (typeof value === "string") return value.length;
    if (!Array.isArray(value)) return 0;
    if (this.#arrayBytes < 0) this.#arrayBytes = bytesOf(value);
    return this.#arrayBytes;
  }

  /** It is about to run, and concerns `database`, in which its keys are legal. */
  enter(database: number): void {
    if (database === 0) return;
    this.database = database;
    this.args = argumentsIn(database, this.spec, this.sent);
  }

  /** The argument at `index`, which the arity promises to exist. */
  arg(index: number): string {
    return this.args[index] as string;
  }

  /** Sends a query for `key` and answers in `form`. */
  readKey(key: string, query: Query, form: ReplyForm): void {
    this.readOn(this.shardApi.shardOf(key), query, form);
  }

  readOn(shard: ShardId, query: Query, form: ReplyForm): void {
    this.form = form;
    this.holdKeys();
    this.shardApi.read(shard, query, this.writes ? "linearizable" : this.consistency, this.timeoutMs, this);
  }

  /** Sends a command for `key` and answers in `form`. */
  writeKey(key: string, command: LogOp, form: ReplyForm): void {
    this.writeOn(this.shardApi.shardOf(key), command, form);
  }

  writeOn(shard: ShardId, command: LogOp, form: ReplyForm): void {
    this.form = form;
    this.shardApi.write(shard, command, this.timeoutMs, this);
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
    this.#holdsKeys = this.writes;
  }

  onLateRead(): void {
    this.hasReadLate = true;
  }

  /** Discards the reply of a read, and runs it again. */
  repeat(): void {
    this.hasReadLate = true;
    this.settled = false;
    this.#arrayBytes = -1;
    this.value = null;
    try {
      this.spec.run(this);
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

  choosesMoment(key: string, atMs: number, sentMs: number): void {
    const { shardApi, moments } = this.client.services;
    moments.choose(key, atMs, shardApi.wallMs() - sentMs);
  }

  /** Some step of it has thrown `error`, which becomes the answer. */
  threw(error: unknown): void {
    this.fail(error instanceof CremaError ? error : this.client.connection.brokenBy(this, error));
  }

  /** Answers `value` in `form`. */
  answer(form: ReplyForm, value: Reply): void {
    this.form = form;
    this.reply(value);
  }

  ok(): void {
    this.answer(okForm, null);
  }

  /** Answers an error that the request itself is to blame for. */
  refuse(text: string): void {
    if (this.settled) return;
    this.errorText = text;
    this.outcome = "refused";
    this.#settle();
  }

  /** Answers the wrong-arity error, naming the command, or `name` for a subcommand. */
  refuseArity(name: string = this.entry.spec.name): void {
    this.refuse(wrongArguments(name));
  }

  /** Whether `value` may be stored; refuses the request otherwise. */
  valueFits(value: string): boolean {
    if (value.length <= VALUE_BYTES_MAX) return true;
    this.refuse(valueTooLarge(value.length));
    return false;
  }

  reply(value: Reply): void {
    if (value instanceof ErrorReply) {
      this.refuse(faultText(value));
      return;
    }
    if (this.settled) return;
    this.value = value;
    this.#settle();
  }

  fail(error: CremaError): void {
    if (this.settled) return;
    this.errorText = failureText(error);
    this.outcome = "failed";
    this.client.services.requests.failed(error, this.startedMs, () => this.describe());
    this.#settle();
  }

  /** In the words of the log: command and connection, never a key or a value. */
  describe(): string {
    const { id, connection } = this.client;
    return `${this.entry.spec.name} from client ${id} at ${connection.remoteAddress}`;
  }

  #settle(): void {
    this.settled = true;
    this.#owner.settled(this);
  }
}

/** The keys of the client's transaction, if it is one write to one shard and so keeps its place like any other. */
function pipelinedKeysOf(client: Client): readonly string[] | null {
  const keys = client.transaction?.keys ?? null;
  const isPlain =
    client.watched.size === 0 &&
    client.tracking === null &&
    client.subscriber === null &&
    client.order === "shard";
  return isPlain && keys !== null && knownShard(client.shardApi, keys) !== null ? keys : null;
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
  }
  return bytes;
}
