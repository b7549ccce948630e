/**
 * The request door of whatever node runs behind it now: the doors for users stay open while a node gives up its empty
 * cluster and comes back under a new id.
 */
// @public

import type { ShardId } from "../../foundation/base/ids.ts";
import type { ShardMap } from "../../foundation/sharding/shard-map.ts";
import type { CommandInvocation } from "../../storage/shard/execution/shard-context.ts";
import type { LogOp } from "../../storage/shard/log-op.ts";
import type { Query } from "../../storage/shard/query.ts";
import type { Reply } from "../../storage/shard/reply.ts";
import type {
  Confirmation,
  Consistency,
  KeysQuestion,
  ReadRole,
  ReplySink,
  ShardApi,
  TransactionCondition,
  TransactionStep,
  WaitingCall,
} from "../../storage/shard/shard-api.ts";
import type { ByteRequests, PipelineApi, ReadChecker, RequestApi } from "../contracts/request-api.ts";

export class CurrentRequestApi implements RequestApi {
  current: RequestApi;

  constructor(current: RequestApi) {
    this.current = current;
  }

  get shardMap(): ShardMap {
    return this.current.shardMap;
  }

  get byBytes(): ByteRequests | undefined {
    return this.current.byBytes;
  }

  get pipelines(): PipelineApi | undefined {
    return this.current.pipelines;
  }

  get readChecks(): ReadChecker | undefined {
    return this.current.readChecks;
  }

  get locator(): Pick<ShardApi, "shardOf"> {
    return this.current.locator ?? this.current;
  }

  shardOf(key: string): ShardId {
    return this.current.shardOf(key);
  }

  write(shard: ShardId, command: LogOp, timeoutMs: number, sink: ReplySink): void {
    this.current.write(shard, command, timeoutMs, sink);
  }

  read(
    shard: ShardId,
    query: Query,
    consistency: Consistency,
    timeoutMs: number,
    sink: ReplySink,
    role?: ReadRole,
  ): void {
    this.current.read(shard, query, consistency, timeoutMs, sink, role);
  }

  readNow(shard: ShardId, query: Query, by: Confirmation): Reply | undefined {
    return this.current.readNow?.(shard, query, by);
  }

  transact(
    steps: readonly TransactionStep[],
    conditions: readonly TransactionCondition[],
    timeoutMs: number,
    sink: ReplySink,
  ): void {
    this.current.transact(steps, conditions, timeoutMs, sink);
  }

  readAcrossShards(questions: readonly KeysQuestion[], timeoutMs: number, sink: ReplySink): void {
    this.current.readAcrossShards(questions, timeoutMs, sink);
  }

  wait(
    shard: ShardId,
    call: CommandInvocation,
    forMs: number,
    timeoutMs: number,
    sink: ReplySink,
  ): WaitingCall {
    return this.current.wait(shard, call, forMs, timeoutMs, sink);
  }

  wallMs(): number {
    return this.current.wallMs();
  }

  randomU32(): number {
    return this.current.randomU32();
  }
}
