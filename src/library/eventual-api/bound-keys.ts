/**
 * Binds keys to eventual keyspaces by how they begin, so that Redis clients use these as they use any keys. What Redis does with whole strings works; whatever else would
 * touch such a key is refused, for it would find another value on a shard. To the commands all bound keys lie on one more shard, so they are asked for apart from others.
 */

import { CremaError } from "../../foundation/base/errors.ts";
import { NO_SHARD, type ShardId } from "../../foundation/base/ids.ts";
import type { ShardMap } from "../../foundation/sharding/shard-map.ts";
import type { PipelineApi, ReadChecker, RequestApi } from "../../requests/contracts/request-api.ts";
import { valueError } from "../../requests/replica/request-limits.ts";
import type { CommandInvocation } from "../../storage/shard/execution/shard-context.ts";
import { type LogOp, NO_TTL } from "../../storage/shard/log-op.ts";
import type { SetOp } from "../../storage/shard/ops/set.ts";
import type { Query } from "../../storage/shard/query.ts";
import { type Reply, refusal } from "../../storage/shard/reply.ts";
import type {
  Confirmation,
  Consistency,
  KeysQuestion,
  ReadRole,
  ReplySink,
  TransactionCondition,
  TransactionStep,
  WaitingCall,
} from "../../storage/shard/shard-api.ts";
import { binaryFromText } from "../../storage/shard-codec/binary-text.ts";
import type { KeyspaceApi, Wait } from "./keyspace-api.ts";
import { allWrites } from "./write-outcome.ts";

const REFUSED = refusal(
  "ERR keys of an eventual keyspace support only GET, SET with EX or PX, DEL, EXISTS, MGET and MSET",
);

/** `prefix=keyspace` as an option says it. */
export interface Binding {
  readonly prefix: string;
  readonly keyspace: string;
}

export function bindingOf(text: string): Binding {
  const at = text.lastIndexOf("=");
  return { prefix: binaryFromText(text.slice(0, at)), keyspace: binaryFromText(text.slice(at + 1)) };
}

export class BoundKeys implements RequestApi {
  readonly #shardApi: RequestApi;
  readonly #keyspaces: KeyspaceApi;
  readonly #bindings: readonly Binding[];

  /** Of two bindings that fit, the first counts. */
  constructor(shardApi: RequestApi, keyspaces: KeyspaceApi, bindings: readonly Binding[]) {
    this.#shardApi = shardApi;
    this.#keyspaces = keyspaces;
    this.#bindings = bindings;
  }

  get shardMap(): ShardMap {
    return this.#shardApi.shardMap;
  }

  get pipelines(): PipelineApi | undefined {
    return this.#shardApi.pipelines;
  }

  get readChecks(): ReadChecker | undefined {
    return this.#shardApi.readChecks;
  }

  shardOf(key: string): ShardId {
    return this.#keyspaceOf(key) === null ? this.#shardApi.shardOf(key) : NO_SHARD;
  }

  write(shard: ShardId, command: LogOp, timeoutMs: number, sink: ReplySink): void {
    if (shard !== NO_SHARD) this.#shardApi.write(shard, command, timeoutMs, sink);
    else answer(this.#write(command, { timeoutMs }), sink);
  }

  read(
    shard: ShardId,
    query: Query,
    consistency: Consistency,
    timeoutMs: number,
    sink: ReplySink,
    role?: ReadRole,
  ): void {
    if (shard !== NO_SHARD) this.#shardApi.read(shard, query, consistency, timeoutMs, sink, role);
    else answer(this.#read(query, { timeoutMs }), sink);
  }

  readNow(shard: ShardId, query: Query, by: Confirmation): Reply | undefined {
    return shard === NO_SHARD ? undefined : this.#shardApi.readNow?.(shard, query, by);
  }

  transact(
    steps: readonly TransactionStep[],
    conditions: readonly TransactionCondition[],
    timeoutMs: number,
    sink: ReplySink,
  ): void {
    if ([...steps, ...conditions].some(isBound)) sink.fail(notAtOneMoment());
    else this.#shardApi.transact(steps, conditions, timeoutMs, sink);
  }

  readAcrossShards(questions: readonly KeysQuestion[], timeoutMs: number, sink: ReplySink): void {
    if (questions.some(isBound)) sink.fail(notAtOneMoment());
    else this.#shardApi.readAcrossShards(questions, timeoutMs, sink);
  }

  wait(
    shard: ShardId,
    call: CommandInvocation,
    forMs: number,
    timeoutMs: number,
    sink: ReplySink,
  ): WaitingCall {
    if (shard !== NO_SHARD) return this.#shardApi.wait(shard, call, forMs, timeoutMs, sink);
    sink.reply(REFUSED);
    return { stop: () => {}, leave: () => true };
  }

  wallMs(): number {
    return this.#shardApi.wallMs();
  }

  randomU32(): number {
    return this.#shardApi.randomU32();
  }

  async #write(command: LogOp, wait: Wait): Promise<Reply> {
    if (command.type === "set") {
      const { key, value, ttlMs, condition, returnOld } = command;
      if (condition !== "always" || returnOld || ttlMs < NO_TTL) return REFUSED;
      await this.#keyspaces.put(this.#nameOf(key), key, flat(value), Math.max(0, ttlMs), wait);
      return 1;
    }
    if (command.type === "set-many" && !command.onlyIfAllAbsent) {
      const pairs = command.pairs.map(([key, value]) => [key, flat(value)] as const);
      await allWrites(
        pairs.map(([key, value]) => this.#keyspaces.put(this.#nameOf(key), key, value, 0, wait)),
      );
      return 1;
    }
    if (command.type !== "delete") return REFUSED;
    const found = await allWrites(
      command.keys.map((key) => this.#keyspaces.delete(this.#nameOf(key), key, wait)),
    );
    return found.filter(Boolean).length;
  }

  async #read(query: Query, wait: Wait): Promise<Reply> {
    const get = (key: string): Promise<string | null> => this.#keyspaces.get(this.#nameOf(key), key, wait);
    if (query.type === "uncounted") return await this.#read(query.query, wait);
    if (query.type === "get") return await get(query.key);
    if (query.type === "get-many") return await Promise.all(query.keys.map(get));
    if (query.type !== "exists") return REFUSED;
    return (await Promise.all(query.keys.map(get))).filter((value) => value !== null).length;
  }

  #keyspaceOf(key: string): string | null {
    for (const { prefix, keyspace } of this.#bindings) if (key.startsWith(prefix)) return keyspace;
    return null;
  }

  #nameOf(key: string): string {
    return this.#keyspaceOf(key) ?? "";
  }
}

/** Throws for a long string, which eventual keyspaces do not take. */
function flat(value: SetOp["value"]): string {
  if (typeof value === "string") return value;
  throw valueError(value);
}

function isBound({ shard }: { readonly shard: ShardId }): boolean {
  return shard === NO_SHARD;
}

function notAtOneMoment(): CremaError {
  return new CremaError(
    "CREMA_PROTOCOL",
    "keys of an eventual keyspace cannot be used in transactions, or in one command with keys of other keyspaces",
  );
}

function answer(reply: Promise<Reply>, sink: ReplySink): void {
  reply.then(
    (value) => sink.reply(value),
    (error: unknown) =>
      sink.fail(
        error instanceof CremaError
          ? error
          : new CremaError("CREMA_INTERNAL", String(error), { cause: error }),
      ),
  );
}
