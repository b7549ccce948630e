/**
 * The request interface of a read replica, for the servers and the typed API. Every read is answered from the copy before its call
 * returns. A command that reads several shards therefore sees one position, and never half of a transaction.
 */

import { SHARD_COMMANDS } from "../../execution/commands/command-table.ts";
import { CLUSTER_VERSION_MAX } from "../../foundation/base/cluster-version.ts";
import { keyOf } from "../../foundation/base/databases.ts";
import { CremaError } from "../../foundation/base/errors.ts";
import { ANY_SHARD, type ShardId } from "../../foundation/base/ids.ts";
import type { Random } from "../../foundation/base/random.ts";
import type { Clock } from "../../foundation/ports/clock.ts";
import { NO_TURN_NOTES } from "../../foundation/scheduler/turn-watch.ts";
import type { ShardMap } from "../../foundation/sharding/shard-map.ts";
import type { EmbeddedApi } from "../../requests/contracts/request-api.ts";
import { IncrementalQueries } from "../../requests/replica/incremental-queries.ts";
import { queryLimitError } from "../../requests/replica/request-limits.ts";
import type { Interpreters } from "../../storage/shard/cross-shard/scratch.ts";
import { waitForStreams } from "../../storage/shard/cross-shard/stream-waits.ts";
import type { KeySource } from "../../storage/shard/cross-shard/task.ts";
import { Trial } from "../../storage/shard/cross-shard/trial.ts";
import type { ShardCommand } from "../../storage/shard/execution/shard-command.ts";
import type { LogOp } from "../../storage/shard/log-op.ts";
import type { Query } from "../../storage/shard/query.ts";
import { querySpec } from "../../storage/shard/query-table.ts";
import { needsOtherShards, type Reply, refusal } from "../../storage/shard/reply.ts";
import type { CopyRules } from "../../storage/shard/scripts/script-runner.ts";
import {
  type CommandInvocation,
  type Confirmation,
  type Consistency,
  type KeysQuestion,
  NO_WAIT,
  type ReplySink,
  type TransactionCondition,
  type TransactionStep,
  type WaitingCall,
} from "../../storage/shard/shard-api.ts";
import type { SingleOp } from "../../storage/shard/transactions/step.ts";
import { textFromBinary } from "../../storage/shard-codec/binary-text.ts";
import type { Conditions } from "./conditions.ts";
import type { ReplicaCopy } from "./replica-copy.ts";

export interface RequestDeps extends CrossShardReadDeps {
  readonly clock: Clock;
  readonly prefixes: readonly string[] | null;
  readonly conditions: Conditions;
  /** Returns the error with which all reads currently fail, or null. */
  refusal(allowsStale: boolean): CremaError | null;
}

const NOT_WAITING: WaitingCall = Object.freeze({ stop: () => {}, leave: () => true });

export function readOnlyError(): CremaError {
  return new CremaError("CREMA_READONLY", "You can't write against a read only replica.");
}

export class ReplicaRequests implements EmbeddedApi {
  readonly #deps: RequestDeps;
  readonly #incrementalQueries: IncrementalQueries;
  readonly #scriptRules: Omit<CopyRules, "shardMap"> = {
    writeRefusal: `READONLY ${readOnlyError().message}`,
    refusalOf: (query: Query) => {
      const error = this.#keyRefusal(query);
      return error && refusal(`ERR ${error.message}`);
    },
  };

  constructor(deps: RequestDeps) {
    this.#deps = deps;
    this.#incrementalQueries = new IncrementalQueries(deps.clock, NO_TURN_NOTES);
  }

  get shardMap(): ShardMap {
    const { shardMap } = this.#deps.copy;
    if (shardMap !== null) return shardMap;
    throw new CremaError("CREMA_NOT_READY", "the replica has not reached its source yet", {
      retryable: true,
    });
  }

  shardOf(key: string): ShardId {
    return this.shardMap.shardOf(key);
  }

  wallMs(): number {
    return this.#deps.clock.wallMs();
  }

  randomU32(): number {
    return this.#deps.random.nextU32();
  }

  read(shard: ShardId, query: Query, consistency: Consistency, _timeoutMs: number, sink: ReplySink): void {
    if (shard === ANY_SHARD) {
      this.#runAlone({ shard, command: null, query }, sink);
      return;
    }
    const refused = this.#admit([query], consistency === "stale");
    if (refused !== null) {
      sink.fail(refused);
      return;
    }
    const machine = this.#deps.copy.shard(shard);
    // A long read sees the state of this moment while it is computed over several turns.
    const long = machine.longAnswerAt(query, this.#nowMs, null);
    if (long === null) sink.reply(this.#answer(shard, query, this.#nowMs));
    else this.#incrementalQueries.add(long, { answered: (reply) => sink.reply(reply), dropped: () => {} });
  }

  readNow(shard: ShardId, query: Query, by: Confirmation): Reply | undefined {
    if (by !== "local") return undefined;
    const refused = this.#admit([query]);
    if (refused !== null) throw refused;
    return this.#answer(shard, query, this.#nowMs);
  }

  readAcrossShards(questions: readonly KeysQuestion[], _timeoutMs: number, sink: ReplySink): void {
    const refused = this.#admit(questions.map(({ query }) => query));
    const nowMs = this.#nowMs;
    if (refused === null) sink.reply(questions.map(({ shard, query }) => this.#answer(shard, query, nowMs)));
    else sink.fail(refused);
  }

  /** Runs a script read-only, and refuses other writes. Scripts arrive here whether they write or not. */
  write(shard: ShardId, command: LogOp, _timeoutMs: number, sink: ReplySink): void {
    this.#runAlone({ shard, command: command as SingleOp, query: null }, sink);
  }

  #runAlone(step: TransactionStep, sink: ReplySink): void {
    this.transact([step], [], 0, {
      reply: (replies) => sink.reply((replies as readonly Reply[])[0] ?? null),
      fail: (error) => sink.fail(error),
    });
  }

  transact(
    given: readonly TransactionStep[],
    conditions: readonly TransactionCondition[],
    _timeoutMs: number,
    sink: ReplySink,
  ): void {
    const steps = given.flatMap((step) => this.#readOnlyStep(step) ?? []);
    const checks = conditions.map(
      ({ key, mark }): Query =>
        mark === undefined
          ? { type: "versions", keys: [key], withExpiry: true }
          : { type: "absence-marks", keys: [key] },
    );
    const refused =
      steps.length < given.length
        ? readOnlyError()
        : this.#admit([...checks, ...steps.flatMap(({ query }) => query ?? [])]);
    if (refused !== null) {
      sink.fail(refused);
      return;
    }
    const nowMs = this.#nowMs;
    const holds = conditions.every(({ key, version, expiresAtMs, mark }, at) => {
      // The shard may have split since the key was watched.
      const found = this.#answer(this.shardOf(key), checks[at] as Query, nowMs) as readonly Reply[];
      return found[0] === (mark ?? version) && (expiresAtMs === undefined || found[1] === expiresAtMs);
    });
    let replies: Reply = null;
    try {
      if (holds) replies = this.#run(steps, nowMs);
    } catch (error) {
      if (!(error instanceof CremaError)) throw error;
      sink.fail(error);
      return;
    }
    sink.reply(replies);
  }

  #run(steps: readonly TransactionStep[], nowMs: number): Reply {
    if (steps.every(({ shard }) => shard !== ANY_SHARD)) {
      const replies = steps.map((step) => this.#deps.copy.shard(step.shard).runOnCopy(step, nowMs));
      if (!replies.some(needsOtherShards)) return replies;
    }
    return readAcrossCopy(this.#deps, this.shardMap, steps, nowMs);
  }

  /** `XREAD BLOCK`, the one blocking command that does not write. */
  wait(
    shard: ShardId,
    { args }: CommandInvocation,
    forMs: number,
    timeoutMs: number,
    sink: ReplySink,
  ): WaitingCall {
    const { clock, copy, conditions } = this.#deps;
    const isRead = args[0]?.toLowerCase() === "xread";
    const refused = isRead ? this.#admit([{ type: "call", args }]) : readOnlyError();
    if (refused !== null) {
      sink.fail(refused);
      return NOT_WAITING;
    }
    if (shard === ANY_SHARD)
      return waitForStreams(
        this,
        SHARD_COMMANDS.find("xread") as ShardCommand,
        { args },
        forMs,
        timeoutMs,
        sink,
      );
    const query: Query = { type: "call", args: this.#withLastIds(shard, args) };
    const { shardMap } = this;
    let reply: Reply = null;
    let revision = -1;
    let isLeft = false;
    const isDone = (): boolean => {
      if (copy.served === null) return false;
      // After a split the streams may be on any shards.
      const isMoved = copy.shardMap !== shardMap;
      const watched = isMoved ? copy.shards : [copy.shard(shard)];
      const latest = watched.reduce((sum, each) => sum + each.revision, 0);
      if (latest === revision) return false;
      revision = latest;
      reply = isMoved ? this.#readAnywhere(query) : this.#answer(shard, query, this.#nowMs);
      return reply !== null || forMs === NO_WAIT;
    };
    const timer = forMs > 0 ? clock.setTimer(forMs, () => end(null)) : null;
    const end = conditions.add(isDone, (error) => {
      timer?.cancel();
      if (isLeft) return;
      if (error === null) sink.reply(reply);
      else sink.fail(error);
    });
    const leave = (): boolean => {
      isLeft = true;
      end(null);
      return true;
    };
    return { stop: () => end(null), leave };
  }

  /** Runs a query across shards. Returns an error reply if it exceeds a limit of cross-shard reads. */
  #readAnywhere(query: Query): Reply {
    try {
      const replies = this.#run([{ shard: ANY_SHARD, command: null, query }], this.#nowMs);
      return (replies as readonly Reply[])[0] ?? null;
    } catch (error) {
      if (!(error instanceof CremaError)) throw error;
      return refusal(`ERR ${error.message}`);
    }
  }

  get #nowMs(): number {
    return Math.floor(this.#deps.clock.wallMs());
  }

  /** Replaces each `$` of an XREAD by the id of its stream's last entry. */
  #withLastIds(shard: ShardId, args: readonly string[]): readonly string[] {
    const firstKey = args.findIndex((arg) => arg.toLowerCase() === "streams") + 1;
    const streams = (args.length - firstKey) / 2;
    return args.map((arg, at) => {
      if (arg !== "$" || at < firstKey + streams) return arg;
      const last = ["XREVRANGE", args[at - streams] ?? "", "+", "-", "COUNT", "1"];
      const entries = this.#answer(shard, { type: "call", args: last }, this.#nowMs);
      return Array.isArray(entries) ? String(entries[0]?.[0] ?? "0-0") : "0-0";
    });
  }

  /** Returns the read-only form of a step, or null if it writes. The script cache and absence marks are local, and may change. */
  #readOnlyStep(step: TransactionStep): TransactionStep | null {
    const { command } = step;
    if (command === null || command.type === "load-script" || command.type === "forget-scripts") return step;
    if (command.type === "mark-absent") return step;
    if (command.type !== "run-script" && command.type !== "call-function") return null;
    const onCopy = { ...this.#scriptRules, shardMap: this.shardMap };
    return { ...step, command: { ...command, order: { ...command.order, onCopy } } };
  }

  #answer(shard: ShardId, query: Query, nowMs: number): Reply {
    const machine = this.#deps.copy.shard(shard);
    return machine.pinned.resolve(machine.queryAt(query, nowMs, null) as Reply);
  }

  #admit(queries: readonly Query[], allowsStale = false): CremaError | null {
    let refused = this.#deps.refusal(allowsStale);
    for (const query of queries) refused ??= queryLimitError(query) ?? this.#keyRefusal(query);
    return refused;
  }

  #keyRefusal(query: Query): CremaError | null {
    const { prefixes } = this.#deps;
    return prefixes && refusalOfKeys(prefixes, query);
  }
}

// A replica of some prefixes cannot tell whether another key exists, so it refuses to read one.

/** The error for a query that names a key outside `prefixes`, or a pattern that only such keys can match; otherwise null. */
function refusalOfKeys(prefixes: readonly string[], query: Query): CremaError | null {
  if (isHeld(prefixes, query)) return null;
  const held = prefixes.map(textFromBinary).join(", ");
  return new CremaError(
    "CREMA_NOT_REPLICATED",
    `this replica holds only keys that begin with ${held}: read others from the cluster`,
  );
}

function isHeld(prefixes: readonly string[], query: Query): boolean {
  const holds = (name: string): boolean => prefixes.some((prefix) => keyOf(name).startsWith(prefix));
  if (query.type === "of-database" || query.type === "uncounted") return isHeld(prefixes, query.query);
  if (query.type === "key-range")
    return holds(query.prefix) || prefixes.some((prefix) => prefix.startsWith(query.prefix));
  if (query.type === "scan" || query.type === "keys") {
    const [start = ""] = (query.pattern ?? "").split(/[*?[\\]/, 1);
    return holds(start) || prefixes.some((prefix) => prefix.startsWith(start));
  }
  const names: string[] = [];
  querySpec(query).carry(query, { key: (name) => void names.push(name), value: () => {} }, SHARD_COMMANDS);
  if (query.type === "call")
    for (const at of SHARD_COMMANDS.find(query.args[0] ?? "")?.findPatterns?.(query.args) ?? [])
      names.push(query.args[at]?.split("*", 1)[0] ?? "");
  return names.every(holds);
}

interface CrossShardReadDeps {
  readonly copy: ReplicaCopy;
  readonly random: Random;
  readonly scripts: Interpreters["runner"];
}

/**
 * Cross-shard commands and scripts on a read replica. They run to their end at once, so they see one position and need no check.
 *
 * `steps` must not write. Throws `CremaError` at a limit.
 */
function readAcrossCopy(
  { copy, random, scripts }: CrossShardReadDeps,
  shardMap: ShardMap,
  steps: readonly TransactionStep[],
  nowMs: number,
): Reply {
  const source: KeySource = {
    shardMap,
    hasReplica: () => true,
    copyHere: (shard, key) => copy.shard(shard).copyOfKey(key, nowMs),
  };
  const deps = {
    commands: SHARD_COMMANDS,
    runner: scripts,
    random,
    source,
    wallMs: nowMs,
    version: CLUSTER_VERSION_MAX,
    growthBytesMax: 0,
    holdsAllShards: true,
  };
  const task = new Trial(deps).run({ steps, conditions: [] });
  let next = task.next([]);
  while (next.done !== true)
    next = task.next(
      next.value.map(({ shard, query }) => copy.shard(shard).queryAt(query, nowMs, null) as Reply),
    );
  return next.value;
}
