import type { ArgumentBytes, ArgumentEncoder, SpanWriter } from "../../foundation/base/argument-bytes.ts";
import type { ShardId } from "../../foundation/base/ids.ts";
import type { CommandInvocation } from "../../storage/shard/execution/shard-context.ts";
import type { Query } from "../../storage/shard/query.ts";
import type { Reply } from "../../storage/shard/reply.ts";
import type {
  KeysQuestion,
  ReplySink,
  ShardApi,
  StringSource,
  TransactionCondition,
  TransactionStep,
  WaitingCall,
} from "../../storage/shard/shard-api.ts";

/** Every replica computes and stores the reply to a read in the log. If a reply may be larger, a later write waits for the read instead. */
export const LOGGED_REPLY_BYTES_MAX = 4 * 1024;

/**
 * Order: the requests of one node to one shard are decided in the order they were asked, across retries and changes of
 * leaders too. A linearizable read sees every write that was asked before it, answered or not; it may also see later
 * ones, so a caller that promises more (a pipeline on one connection) holds a write back until the reads before it are answered.
 */
export interface RequestApi extends ShardApi {
  /** Absent where requests have to be inspected or rewritten. */
  readonly byBytes?: ByteRequests | undefined;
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
  /** The answer to a `stats` query, for a backup: also from a node that answers nobody else, so that its data can be saved. */
  readStats(shard: ShardId, timeoutMs: number, sink: ReplySink): void;
}

/** The API for a program in the same process, which can get a synchronous result. */
export interface EmbeddedApi extends RequestApi {
  /** Whether {@link ShardApi.readLeased} is worth trying. */
  readonly usesLeases?: boolean | undefined;
  /**
   * What a `local` read of `shard` would be answered by this node's replica, now; undefined when there is none that was ever filled, or it is
   * behind what callers of this node were told, so that `read` has to wait or to ask another node. Throws what `read` fails with at once, and counts as it does, except for undefined.
   */
  readHere(shard: ShardId, query: Query): Reply | undefined;
}

/** Requests on one shard, taken as the bytes that a client has sent. `readStrings` is a local read. A `send` that returns false has had no effect. */
export interface ByteRequests extends StringSource {
  /** Whether the other members and {@link ShardApi.shardMap} may be used now. */
  readonly isReady: boolean;
  /** As `write`, or a linearizable `read`, of what `encode` makes of `source`. The sink is never called before this returns. */
  send<Source>(
    shard: ShardId,
    isWrite: boolean,
    encode: (source: Source, to: SpanWriter) => boolean,
    source: Source,
    timeoutMs: number,
    sink: ReplySink,
  ): boolean;
  /**
   * Gives the read that was sent for `sink` in this turn a place in the log, so that it cannot see the writes that follow. It becomes a
   * transaction of one step, and gets the reply of that. Returns false, with no effect, if the read has left, or if the local replica
   * cannot show that it is small.
   */
  moveToLog(shard: ShardId, sink: ReplySink): boolean;
  /** Answers `sink` with `reply` and the long strings that it refers to, or calls `repeat` if one is gone. `repeat` is null for a transaction. */
  complete(reply: Reply, timeoutMs: number, sink: ReplySink, repeat: (() => void) | null): void;
  /** Keeps later local reads of `shard` from being older than the linearizable read that has just been answered. */
  raiseReadFloor(shard: ShardId): void;
  /** Absent while read leases are off. */
  readonly leased?: LeasedByteReads | undefined;
}

/** As {@link ShardApi.readLeased}, for a connection whose earlier requests all have their replies. */
export interface LeasedByteReads extends StringSource {
  readEncoded(shard: ShardId, encode: ArgumentEncoder, args: ArgumentBytes): Reply | undefined;
}
