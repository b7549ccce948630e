import type { SpanWriter } from "../../foundation/base/argument-bytes.ts";
import type { ShardId } from "../../foundation/base/ids.ts";
import type { CommandInvocation } from "../../storage/shard/execution/shard-context.ts";
import type { Query } from "../../storage/shard/query.ts";
import type { Reply } from "../../storage/shard/reply.ts";
import type {
  Confirmation,
  KeysQuestion,
  ReplySink,
  ShardApi,
  StringsRead,
  TransactionCondition,
  TransactionStep,
  WaitingCall,
} from "../../storage/shard/shard-api.ts";

/**
 * Routes requests to shards. The requests of one node to one shard are executed in the order of submission, even across retries and changes of
 * leader. A linearizable read sees every write submitted before it, answered or not. It may also see later writes, so a caller that promises
 * more (a pipeline on one connection) holds a write back until the reads before it are answered.
 */
export interface RequestApi extends ShardApi {
  /** The fast path for undecoded requests. It is absent where requests have to be inspected or rewritten. */
  readonly byBytes?: ByteRequests | undefined;
  /** Absent where reads are answered at once, as on a read replica. */
  readonly readChecks?: ReadChecker | undefined;
  /** Absent where a request costs no round trip. */
  readonly pipelines?: PipelineApi | undefined;
  transact(
    steps: readonly TransactionStep[],
    conditions: readonly TransactionCondition[],
    timeoutMs: number,
    sink: ReplySink,
  ): void;
  readAcrossShards(questions: readonly KeysQuestion[], timeoutMs: number, sink: ReplySink): void;
  wait(
    shard: ShardId,
    call: CommandInvocation,
    forMs: number,
    timeoutMs: number,
    sink: ReplySink,
  ): WaitingCall;
}

/** Sends consecutive requests of a connection together, on any shards. @see docs/decisions/0083-order-across-shards.md */
export interface PipelineApi {
  /** Whether {@link open} may be called now. */
  readonly isAvailable: boolean;
  /** Begins a run, which is sent at the end of this turn or later. Its caller must have no unanswered request, and send none beside it. */
  open(timeoutMs: number): PipelineRun;
  /** Returns the effort of `call` by the replica of `shard` on this node, or 0 without one. @see ShardCommand.effort */
  effortOfCall(shard: ShardId, call: CommandInvocation): number;
  /** Returns the effort that the script `name` has lately had there. It is infinite if that is unknown. */
  effortOfScript(shard: ShardId, name: string): number;
}

/** Requests that take effect in the order in which they were added, each with its own outcome. No sink is called before its `add` returns. */
export interface PipelineRun {
  /** The effort of the requests so far, which the caller adds up. */
  effort: number;
  /** Whether a further request with `effort` may be added. It may have up to 256 KiB and 512 steps. */
  takes(effort: number): boolean;
  /** Adds the write, read or transaction that `encode` makes of `source`. Returns false, with no effect, if `encode` does. */
  add<Source>(
    shard: ShardId,
    isWrite: boolean,
    encode: (source: Source, to: SpanWriter) => boolean,
    source: Source,
    sink: ReplySink,
  ): boolean;
  /** Adds a request whose reply is an array of those of `steps`. If there are several, no limit must be able to refuse one of them. */
  addSteps(steps: readonly TransactionStep[], sink: ReplySink): void;
  /** Adds a transaction without conditions. Returns false, with no effect, if it is too large, or spans shards and could exceed a limit. */
  addTransaction(steps: readonly TransactionStep[], sink: ReplySink): boolean;
}

/** Stands for the mark of a read that cannot be checked. */
export const NO_MARK = -1;

/** Checks whether a linearizable read has returned the state at the moment when it was sent. @see routing/read-checks.ts */
export interface ReadChecker {
  /** Returns the mark for a read that is sent now. */
  markOf(shard: ShardId): number;
  /** Whether it is known at once that no key has changed between `mark` and the reads that have their replies. */
  isShardUnchanged(shard: ShardId, mark: number): boolean;
  /** Finds out the same for `keys`. `done` gets false in case of doubt, and may be called before this returns. */
  checkKeys(
    shard: ShardId,
    keys: readonly string[],
    mark: number,
    timeoutMs: number,
    done: (areUnchanged: boolean) => void,
  ): void;
}

/** The API for a program in the same process, which can get a synchronous result. */
export interface EmbeddedApi extends RequestApi {
  /** Whether a linearizable {@link ShardApi.readNow} is worth trying. */
  readonly usesLeases?: boolean | undefined;
  readNow(shard: ShardId, query: Query, by: Confirmation): Reply | undefined;
}

/** Requests on one shard, taken as the bytes that a client has sent. A `send` that returns false has had no effect. */
export interface ByteRequests {
  readonly usesLeases: boolean;
  /** As {@link ShardApi.readNow}. The reply to a read whose values it has copied is null. */
  readNow(shard: ShardId, read: Query | StringsRead, by: Confirmation): Reply | undefined;
  /** Whether the other members and {@link ShardApi.shardMap} may be used now. */
  readonly isReady: boolean;
  /** Sends the write or linearizable read that `encode` makes of `source`. The sink is never called before this returns. */
  send<Source>(
    shard: ShardId,
    isWrite: boolean,
    encode: (source: Source, to: SpanWriter) => boolean,
    source: Source,
    timeoutMs: number,
    sink: ReplySink,
  ): boolean;
  readonly downloads: {
    /** Returns a sink that fetches the long strings to which a reply refers, or calls `repeat` if one is gone. `repeat` is null for a write. */
    completing(sink: ReplySink, timeoutMs: number, repeat: (() => void) | null): ReplySink;
  };
  /** Keeps later local reads of `shard` from being older than the linearizable read that has just been answered. */
  raiseReadFloor(shard: ShardId): void;
}

/** Returns `query`, which came by the byte path, in the form whose reply may be a `PackedReply`. */
export function acceptingPacked(query: Query): Query {
  return query.type === "call" ? { type: "call", args: query.args, acceptsPacked: true } : query;
}
