/** How commands reach shards. Results go to sinks, so a request allocates no promise. */
// @public

import type { ArgumentBytes } from "../../foundation/base/argument-bytes.ts";
import type { VersionGate } from "../../foundation/base/cluster-version.ts";
import type { CremaError } from "../../foundation/base/errors.ts";
import type { ShardId } from "../../foundation/base/ids.ts";
import type { ShardMap } from "../../foundation/sharding/shard-map.ts";
import type { CommandInvocation } from "./execution/shard-context.ts";
import type { LocalStringSink } from "./key-lookup.ts";
import type { LogOp } from "./log-op.ts";
import type { ExistsQuery } from "./queries/key-info.ts";
import type { GetManyQuery } from "./queries/strings.ts";
import type { Query } from "./query.ts";
import type { Reply } from "./reply.ts";
import type { CommandNumber } from "./sessions/session.ts";
import type { Step } from "./transactions/step.ts";
import type { Condition } from "./transactions/transaction.ts";

export type { CommandInvocation, CommandNumber, LocalStringSink };

/** Where one answer goes. Exactly one of the two is called, exactly once, possibly before the request call returns. */
export interface ReplySink {
  /** Marks a request for Crema's own bookkeeping, whose keys are left out of the hot keys. */
  readonly isAuxiliary?: boolean;
  /** Whether the parts of a read across shards may be confirmed by a `lease`. */
  readonly mayOvertake?: boolean;
  /** When a read across shards whose keys have changed joins a batch. By default it does so after its other attempts. */
  readonly batching?: "at-once" | "never" | undefined;
  /** Identifies a connection. Its requests stay in order if a split divides their shard, and it sends none beside a transaction across shards. */
  readonly origin?: object | undefined;
  /** Whether the local replica may answer a read with a `PackedReply`. */
  readonly acceptsPacked?: boolean;
  reply(value: Reply): void;
  fail(error: CremaError): void;
  /**
   * For a write whose outcome must not get lost. If its deadline passes while it may have been applied, this is called once with the ambiguous
   * error, and the write stays in line until `reply` or `fail` reports the outcome.
   */
  overdue?(error: CremaError): void;
  /** Called with the number of a write when it joins a batch or is sent, and again for each retry. */
  readonly onAttempt?: ((number: CommandNumber) => void) | undefined;
  /** Called before the reply to a read that has been retried. Reads that were sent later may show an earlier moment. */
  onLateRead?(): void;
  /** Whether the caller no longer waits. A long read is then cancelled, and fails. */
  isAbandoned?(): boolean;
  /**
   * For a linearizable read that the local replica is about to answer: lets the sink copy the values to its own output. If this returns true,
   * the query is not run, and `reply` follows at once with null.
   */
  copyFrom?(source: (read: StringsRead) => boolean): boolean;
  /** For a blocking call: its caller sends nothing else until the reply, so later requests of this process may overtake it. */
  readonly runsAlone?: true;
  /** For `await-turn`: called instead of `reply` if the shard may have reserved the key. The caller must call `release` when it is done. */
  onTurn?(release: () => void): void;
}

/** The sink of a request whose outcome nobody needs, or whose owner takes it elsewhere. */
export const NO_SINK: ReplySink = Object.freeze({ reply: () => {}, fail: () => {} });

/** A GET or MGET in its received bytes, whose values are copied to `to`. If it is not answered, the caller must discard what `to` has received. */
export interface StringsRead {
  readonly type: "strings";
  readonly args: ArgumentBytes;
  readonly to: LocalStringSink;
}

/** Returns the {@link ReplySink.overdue} of `sink`, if it has one, for a sink that wraps it. */
export function overdueOf(sink: ReplySink): Pick<ReplySink, "overdue"> {
  return sink.overdue === undefined ? {} : { overdue: sink.overdue.bind(sink) };
}

/**
 * `linearizable` reads are never stale. `local` reads use the local or nearest replica, and may miss the writes of the last 5 s, but are never
 * uncommitted or older than a write acknowledged through this node. `stale` reads are local reads of any age.
 */
export type Consistency = "linearizable" | "local" | "stale";

/**
 * What confirms a read. `lease` is as current as `linearizable`, but any replica with a read lease may answer it, and it may overtake all
 * unanswered requests.
 */
export type Confirmation = Consistency | "lease";

/**
 * The purpose of a read that is not a user's. A `step` of cross-shard execution waits for no earlier request, and fails with CREMA_MISPLACED
 * after a split. A read for a `backup` works even on a node that refuses other requests, so that its data can be saved.
 */
export type ReadRole = "step" | "backup";

/** One step of a transaction: exactly one of `command` and `query` is set. */
export interface TransactionStep extends Step {
  readonly shard: ShardId;
  /** Its caller does not look at the version that `set` answers, and may be answered sooner for it. */
  readonly ignoresVersion?: boolean;
}

/** `key` still has the version that `get-versioned` told; 0: it is absent. */
export interface TransactionCondition extends Condition {
  readonly shard: ShardId;
}

/**
 * All steps in their order at one moment, or none. Answers their replies as an array, where a refused step has its fault and the others are
 * carried out; or null when a condition does not hold.
 */
export type Transact = (
  steps: readonly TransactionStep[],
  conditions: readonly TransactionCondition[],
  timeoutMs: number,
  sink: ReplySink,
) => void;

export interface KeysQuestion {
  readonly shard: ShardId;
  readonly query: GetManyQuery | ExistsQuery;
}

/** The answers to `questions` in an array, as they all were at one moment during the call. */
export type ReadAcrossShards = (
  questions: readonly KeysQuestion[],
  timeoutMs: number,
  sink: ReplySink,
) => void;

/** A call that waits until somebody writes. Its sink is answered once, whatever ends it, unless it was left. */
export interface WaitingCall {
  /** Its time is over: it is answered null, or what has come for it meanwhile. */
  stop(): void;
  /**
   * Nobody wants its answer any more: what was taken for it is put back. Returns whether that is certain even if this process ends now;
   * otherwise the outcome is ambiguous.
   */
  leave(): boolean;
}

/** `forMs` of a call that is answered null at once if it finds nothing. */
export const NO_WAIT = -1;

/**
 * Does `call`, and waits for up to `forMs` (0: as long as it takes, or {@link NO_WAIT}) if it finds nothing. `timeoutMs`: for the shard to answer.
 */
export type Wait = (
  shard: ShardId,
  call: CommandInvocation,
  forMs: number,
  timeoutMs: number,
  sink: ReplySink,
) => WaitingCall;

/** What commands about keys need. */
export interface ShardApi {
  /** In a script: its log entry, whose cluster version decides how commands behave. Absent elsewhere, where the newest rules apply. */
  readonly entry?: VersionGate;
  /** The shards of the cluster. Throws CREMA_NOT_READY until the cluster map is known. */
  readonly shardMap: ShardMap;
  /** The shard of `key` (a binary string), honouring {hash tags}. Unlike `shardMap.shardOf` it may reject a key that is not served here. */
  shardOf(key: string): ShardId;
  /** Gives the results of {@link shardOf} without finding the current map for each key. It is valid only in the present turn. */
  readonly locator?: Pick<ShardApi, "shardOf">;
  /** Applies `command` exactly once on `shard`, wherever its leader is. `timeoutMs` covers every hop and retry. */
  write(shard: ShardId, command: LogOp, timeoutMs: number, sink: ReplySink): void;
  read(
    shard: ShardId,
    query: Query,
    consistency: Consistency,
    timeoutMs: number,
    sink: ReplySink,
    role?: ReadRole,
  ): void;
  /**
   * The first step of {@link read} alone, for a caller that wants no callback. It returns the reply if the replica on this node can give it at
   * once, and otherwise undefined, with no effect. A `linearizable` read needs a lease for that, and overtakes all unanswered requests but this
   * node's writes of its keys. A `local` read throws the errors with which `read` fails at once.
   */
  readNow?(shard: ShardId, query: Query, by: Confirmation): Reply | undefined;
  /** null inside a script or transaction, where all requests are atomic already. */
  readonly transact: Transact | null;
  /** null for the same reason. */
  readonly readAcrossShards: ReadAcrossShards | null;
  /** null where commands must not block. */
  readonly wait: Wait | null;
  /** Wall-clock milliseconds, for absolute expiry times. */
  wallMs(): number;
  /** An integer 0 .. 2^32-1 for RANDOMKEY and the like. */
  randomU32(): number;
}

/** As {@link ShardApi.read} for a caller whose concurrent requests need no more order than {@link ShardApi.readNow} keeps. */
export function readUnordered(
  api: Pick<ShardApi, "read" | "readNow">,
  shard: ShardId,
  query: Query,
  by: Confirmation,
  timeoutMs: number,
  sink: ReplySink,
): void {
  const reply = isLocal(by) ? undefined : api.readNow?.(shard, query, by);
  if (reply === undefined) api.read(shard, query, by === "lease" ? "linearizable" : by, timeoutMs, sink);
  else sink.reply(reply);
}

/** Whether any replica may answer such a read without asking another. */
export function isLocal(by: Confirmation): by is "local" | "stale" {
  return by === "local" || by === "stale";
}
