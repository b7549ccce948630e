/**
 * The cache as a program uses it: text or bytes in, promises out. Everything goes through the same router as the
 * Redis door; nothing here knows where a key lives.
 */
// @public

import { SHARD_COMMANDS } from "../../execution/commands/command-table.ts";
import { SPOKEN_VERSIONS, type VersionGate } from "../../foundation/base/cluster-version.ts";
import type { ShardId } from "../../foundation/base/ids.ts";
import { mayHaveChanged } from "../../foundation/base/partial-writes.ts";
import { packValue, unpackValue } from "../../foundation/encoding/packed-values.ts";
import type { Clock } from "../../foundation/ports/clock.ts";
import { ReadPace } from "../../foundation/scheduler/read-pace.ts";
import {
  CALL_OPTIONS,
  CAS_OPTIONS,
  type CallOptions,
  type CasOptions,
  checkOptions,
  GET_OPTIONS,
  type GetOptions,
  INCREMENT_OPTIONS,
  type IncrementOptions,
  NO_OPTIONS,
  PUT_OPTIONS,
  type PutOptions,
  readOptions,
  TRANSACTION_OPTIONS,
  type TransactionOptions,
} from "../../requests/contracts/call-options.ts";
import { askEveryShard } from "../../requests/contracts/every-shard.ts";
import {
  faultError,
  promisedReply,
  promisedResult,
  throwFaults,
} from "../../requests/contracts/promised-reply.ts";
import type { EmbeddedApi, RequestApi } from "../../requests/contracts/request-api.ts";
import { keyError } from "../../requests/replica/request-limits.ts";
import type { Job } from "../../storage/shard/cross-shard/trial.ts";
import { firstKeyOf, KEEP_TTL, type LogOp } from "../../storage/shard/log-op.ts";
import type { SetOp } from "../../storage/shard/ops/set.ts";
import type { Query } from "../../storage/shard/query.ts";
import { ErrorReply, type Reply } from "../../storage/shard/reply.ts";
import type { Consistency, TransactionCondition, TransactionStep } from "../../storage/shard/shard-api.ts";
import { readUnordered } from "../../storage/shard/shard-api.ts";
import { binaryFromText } from "../../storage/shard-codec/binary-text.ts";
import {
  asSum,
  bytesOrNull,
  type CacheValue,
  checkedStep,
  checkedTtl,
  isOne,
  putCommand,
  type StoredValue,
  storedOrNull,
  stringValueOf,
  textOrNull,
  type Versioned,
  versionedOrNull,
  versionOrNull,
} from "./cache-values.ts";
import { CollectionCommands } from "./collections/collection-commands.ts";
import type { Connecting } from "./connecting.ts";
import { type Guard, runGuarded } from "./locks/guarded-transaction.ts";
import { type LeaseHolder, leaseEnded, leaseOf } from "./locks/ticket-holder.ts";
import {
  conditionsOf,
  guardsOf,
  type Operation,
  planOf,
  type ResultsOf,
  resultsOf,
  withRefusals,
} from "./transaction-operations.ts";
import { clearAllShards, readSnapshot } from "./whole-cluster.ts";

/** Converts between a program's values and stored bytes. */
export interface Codec<Value> {
  /** Encodes a value. Throws `TypeError` if the value cannot be stored. */
  encode(value: Value): CacheValue;
  /** Decodes a value. Throws if `encode` did not produce the bytes. */
  decode(bytes: Uint8Array): Value;
}

const PUT_WITH_TTL_OPTIONS = Object.freeze({ ifAbsent: true, ifPresent: true, ...CALL_OPTIONS });
const PACKED: Codec<unknown> = Object.freeze({ encode: packValue, decode: unpackValue });

/** The size of the cluster's data, over all Redis databases. */
export interface CacheStats {
  readonly keys: number;
  /** Bytes of keys and values. */
  readonly bytes: number;
  /** Bytes including overhead. Memory limits count this once for each replica. */
  readonly accountedBytes: number;
  readonly shards: readonly {
    readonly shard: number;
    readonly keys: number;
    readonly bytes: number;
    readonly accountedBytes: number;
    readonly revision: number;
  }[];
}

export class CacheApi {
  /** How values are stored that are neither text nor bytes. */
  readonly packed: Codec<unknown> = PACKED;
  /** Are told which key a caller is about to hear of that it was written; null: all of them. Keys are binary. */
  readonly writeListeners = new Set<(key: string | null) => void>();
  readonly collections: CollectionCommands;
  readonly pace: ReadPace;
  /** The version of the cluster, as far as this node or client knows it. */
  readonly version: VersionGate;
  readonly #shardApi: EmbeddedApi;
  readonly #clock: Pick<Clock, "nowMs">;
  /** Of a call that names none. */
  readonly requestTimeoutMs: number;
  readonly defaultTtlMs: number;
  /** Set while a client has never reached its cluster. Calls wait through it. */
  connecting: Connecting | null = null;

  constructor(
    shardApi: EmbeddedApi,
    defaults: { readonly requestTimeoutMs: number; readonly defaultTtlMs: number },
    clock: Pick<Clock, "defer" | "nowMs">,
    version: VersionGate = { allows: (needed) => needed <= SPOKEN_VERSIONS.max },
  ) {
    this.version = version;
    this.pace = new ReadPace(clock);
    this.#shardApi = shardApi;
    this.#clock = clock;
    this.collections = new CollectionCommands(
      shardApi,
      defaults.requestTimeoutMs,
      () => this.connecting,
      this.pace,
    );
    this.requestTimeoutMs = defaults.requestTimeoutMs;
    this.defaultTtlMs = defaults.defaultTtlMs;
  }

  /** The entrance that counts requests. Everything that is built on the cache sends the program's requests through it. */
  get requests(): EmbeddedApi {
    return this.#shardApi;
  }

  /** The shard of a binary key. Throws CREMA_KEY_INVALID and CREMA_NOT_READY. */
  shardOf(key: string): ShardId {
    return this.#shardOf(key);
  }

  /** Stores `value`. Linearizable, exactly once. Answers the new version, or null when a condition failed. */
  put(key: string, value: CacheValue, options: PutOptions = NO_OPTIONS): Promise<{ version: number } | null> {
    try {
      return this.#put(key, value, options);
    } catch (error) {
      return Promise.reject(error);
    }
  }

  #put(key: string, value: CacheValue, options: PutOptions): Promise<{ version: number } | null> {
    const binaryKey = binaryFromText(key);
    const command = putCommand(binaryKey, value, options, this.defaultTtlMs);
    if (command.lease === undefined)
      return this.#write(binaryKey, command, options, versionOrNull, PUT_OPTIONS);
    return this.#putLeased(command, options, PUT_OPTIONS);
  }

  async #putLeased(command: SetOp, options: CasOptions, known: object): Promise<{ version: number } | null> {
    const { key } = command;
    const timeoutMs = this.#timeoutMs(options, known);
    const guards = [[leaseOf(options) as LeaseHolder, key] as const];
    const steps = [{ shard: this.#shardOf(key), command, query: null }];
    const replies = await this.#transact(steps, [], guards, { timeoutMs, signal: options.signal });
    if (replies === null) throw leaseEnded();
    return this.#written(key, throwFaults(replies as readonly Reply[])[0] ?? null, versionOrNull);
  }

  async putWithTtl(
    key: string,
    value: CacheValue,
    ttlMs: number,
    options: CallOptions = NO_OPTIONS,
  ): Promise<{ version: number } | null> {
    if (!(ttlMs > 0)) throw new RangeError(`ttlMs must be > 0, got ${ttlMs}`);
    return await this.put(key, value, { ...checkOptions(options, PUT_WITH_TTL_OPTIONS), ttlMs });
  }

  /**
   * Local: this node's replica, else the nearest one. May be up to 5 s old, never uncommitted, and never older than what this node has acknowledged:
   * who writes through it reads there what was written, or something newer.
   */
  get(key: string, options?: GetOptions): Promise<string | null> {
    return this.getAs(key, textOrNull, options);
  }

  getBytes(key: string, options?: GetOptions): Promise<Uint8Array | null> {
    return this.getAs(key, bytesOrNull, options);
  }

  /** Reads like {@link get}, and returns what `convert` makes of the reply. */
  async getAs<Result>(
    key: string,
    convert: (reply: Reply) => Result,
    options: GetOptions = NO_OPTIONS,
  ): Promise<Result> {
    const checked = checkOptions(options, GET_OPTIONS);
    if (checked.allowStale === true) return convert(await this.#readLocal(key, checked));
    const here = options.signal?.aborted ? undefined : this.#peek(key);
    if (here !== undefined) return this.pace.pass(convert(here));
    return convert(await this.#readLocal(key, checked));
  }

  /**
   * What {@link get} would find on this node, at once: null when there is no such key. undefined when this node holds no replica of the key's
   * shard, or one that is too old or lacks what this node has acknowledged, so that only `get` can tell, which waits or asks another node.
   * Throws what `get` rejects with before it waits: CREMA_KEY_INVALID, CREMA_NOT_READY, CREMA_BUSY, CREMA_CLOSED.
   */
  peek(key: string): string | null | undefined {
    const reply = this.#peek(key);
    return reply === undefined ? undefined : textOrNull(reply);
  }

  peekBytes(key: string): Uint8Array | null | undefined {
    const reply = this.#peek(key);
    return reply === undefined ? undefined : bytesOrNull(reply);
  }

  /** Linearizable: never older than anything acknowledged before the call. */
  consistentGet(key: string, options?: CallOptions): Promise<string | null> {
    return this.consistentGetAs(key, textOrNull, options);
  }

  consistentGetBytes(key: string, options?: CallOptions): Promise<Uint8Array | null> {
    return this.consistentGetAs(key, bytesOrNull, options);
  }

  /** Reads like {@link consistentGet}, and returns what `convert` makes of the reply. */
  async consistentGetAs<Result>(
    key: string,
    convert: (reply: Reply) => Result,
    options: CallOptions = NO_OPTIONS,
  ): Promise<Result> {
    const binaryKey = binaryFromText(key);
    const here = this.#getLeased(binaryKey, options);
    if (here !== undefined) return this.pace.pass(convert(here));
    return convert(await this.#read(binaryKey, { type: "get", key: binaryKey }, "linearizable", options));
  }

  /** Reads the strings of `keys` linearizably, as they were at one moment. */
  async snapshotOf(keys: readonly string[], options: CallOptions = NO_OPTIONS): Promise<Reply[]> {
    if (this.connecting !== null)
      return this.connecting.run(options, (timeoutMs) => this.snapshotOf(keys, { ...options, timeoutMs }));
    const limits = { timeoutMs: this.#timeoutMs(options), signal: options.signal };
    const binaryKeys = keys.map((key) => binaryFromText(key));
    for (const key of binaryKeys) this.#shardOf(key);
    return keys.length === 0 ? [] : readSnapshot(this.#shardApi, binaryKeys, limits);
  }

  /** Linearizable read of value, version and remaining time-to-live. */
  async getVersioned(key: string, options: CallOptions = NO_OPTIONS): Promise<Versioned | null> {
    const binaryKey = binaryFromText(key);
    const query: Query = { type: "get-versioned", key: binaryKey };
    const reply = await this.#read(binaryKey, query, "linearizable", options);
    return versionedOrNull(reply);
  }

  /** What is stored at `key`, as bytes, and how long it stays. */
  async lookUp(
    key: string,
    consistency: Consistency,
    options: CallOptions = NO_OPTIONS,
  ): Promise<StoredValue | null> {
    const binaryKey = binaryFromText(key);
    return storedOrNull(
      await this.#read(binaryKey, { type: "get-versioned", key: binaryKey }, consistency, options),
    );
  }

  /** Likewise on this node's replica, at once; undefined where {@link peek} is. */
  lookUpHere(key: string): StoredValue | null | undefined {
    const binaryKey = binaryFromText(key);
    const query: Query = { type: "get-versioned", key: binaryKey };
    const reply = this.#shardApi.readNow(this.#shardOf(binaryKey), query, "local");
    return reply === undefined ? undefined : storedOrNull(reply);
  }

  /** Removes `key`; whether it existed. */
  async delete(key: string, options: CallOptions = NO_OPTIONS): Promise<boolean> {
    return this.deleteBinary(binaryFromText(key), options);
  }

  /** Likewise for a binary key. Throws what is wrong with it. */
  deleteBinary(key: string, options: CallOptions = NO_OPTIONS): Promise<boolean> {
    return this.#write(key, { type: "delete", keys: [key] }, options, isOne);
  }

  /**
   * Stores `value` if the key's version is `expectedVersion` (0: absent). Answers the new version, or null when
   * another version was found. The lifetime stays unless `ttlMs` or `lease` is given.
   */
  async cas(
    key: string,
    expectedVersion: number,
    value: CacheValue,
    options: CasOptions = NO_OPTIONS,
  ): Promise<{ version: number } | null> {
    if (!Number.isSafeInteger(expectedVersion) || expectedVersion < 0) {
      throw new RangeError(`expectedVersion must be an integer >= 0, got ${expectedVersion}`);
    }
    const { ttlMs: givenTtlMs } = readOptions(options, CAS_OPTIONS);
    const lease = leaseOf(options);
    const ttlMs = givenTtlMs === undefined && lease === null ? KEEP_TTL : checkedTtl(givenTtlMs ?? 0);
    const binaryKey = binaryFromText(key);
    const command: SetOp = {
      type: "set",
      key: binaryKey,
      value: stringValueOf(value),
      ttlMs,
      condition: "if-version",
      expectedVersion,
      returnOld: false,
    };
    if (lease !== null) return this.#putLeased({ ...command, lease: lease.ticket }, options, CAS_OPTIONS);
    return this.#write(binaryKey, command, options, versionOrNull, CAS_OPTIONS);
  }

  /** Adds to an integer, and returns the sum; a bigint beyond 2^53. A missing key begins as `zero`, whose form the counter keeps. */
  async increment(
    key: string,
    by: number | bigint = 1,
    given: Omit<IncrementOptions, "lease"> = NO_OPTIONS,
    zero: CacheValue = "0",
  ): Promise<number | bigint> {
    const binaryKey = binaryFromText(key);
    const command = { type: "increment", key: binaryKey, by: checkedStep(by) } as const;
    const options = checkOptions(given, INCREMENT_OPTIONS);
    const { ttlMs = 0 } = options;
    if (ttlMs === 0 && zero === "0")
      return this.#write(binaryKey, command, options, asSum, INCREMENT_OPTIONS);
    if (this.connecting !== null)
      return this.connecting.run(options, (timeoutMs) =>
        this.increment(key, by, { ...options, timeoutMs }, zero),
      );
    const shard = this.#shardOf(binaryKey);
    const creation = putCommand(binaryKey, zero, { ttlMs, ifAbsent: true }, 0);
    const steps = [creation, command].map((each) => ({ shard, command: each, query: null }));
    const replies = await promisedReply(
      (sink) => this.#shardApi.transact(steps, [], options.timeoutMs ?? this.requestTimeoutMs, sink),
      options.signal,
    );
    this.#tellWritten(binaryKey);
    return asSum(throwFaults(replies as readonly Reply[])[1] ?? null);
  }

  /**
   * Does all `operations` at one moment, in their order and wherever their keys are, or none of them. Answers what each would have answered by
   * itself; or null when a version that `ifVersions` names is not the present one.
   */
  transaction<const Operations extends readonly Operation[]>(
    operations: Operations,
    options: TransactionOptions = NO_OPTIONS,
  ): Promise<ResultsOf<Operations> | null> {
    return this.transactionWith(operations, [], options);
  }

  /** Likewise, and `further` steps behind them, whose replies are not told unless one is refused. */
  async transactionWith<const Operations extends readonly Operation[]>(
    operations: Operations,
    further: readonly TransactionStep[],
    options: TransactionOptions,
  ): Promise<ResultsOf<Operations> | null> {
    const timeoutMs = this.#timeoutMs(options, TRANSACTION_OPTIONS);
    if (this.connecting !== null)
      return this.connecting.run(options, (leftMs) =>
        this.transactionWith(operations, further, { ...options, timeoutMs: leftMs }),
      );
    const plan = planOf(operations, this);
    const { steps } = plan;
    const conditions = conditionsOf(options.ifVersions ?? {}, operations, (key) => this.#shardOf(key));
    const limits = { timeoutMs, signal: options.signal };
    const reply = await this.#transact([...steps, ...further], conditions, guardsOf(operations), limits);
    if (reply === null) return null;
    const replies = reply as readonly Reply[];
    for (const { key } of operations) this.#tellWritten(binaryFromText(key));
    for (const each of replies.slice(steps.length))
      if (each instanceof ErrorReply)
        throw mayHaveChanged(faultError(each), "the rest of the transaction was applied");
    return resultsOf(operations, plan, replies);
  }

  #transact(
    steps: readonly TransactionStep[],
    conditions: readonly TransactionCondition[],
    guards: readonly Guard[],
    { timeoutMs, signal }: CallOptions & { readonly timeoutMs: number },
  ): Promise<Reply> {
    if (guards.length === 0)
      return promisedReply(
        (sink) => this.#shardApi.transact(steps, conditions, timeoutMs, withRefusals(sink)),
        signal,
      );
    const endMs = this.#clock.nowMs() + timeoutMs;
    const leftMs = (): number => Math.max(1, endMs - this.#clock.nowMs());
    const send = (tickets: readonly TransactionCondition[]): Promise<Reply> => {
      const job = withShards({ steps, conditions }, (key) => this.#shardOf(key));
      const all = [...job.conditions, ...tickets];
      return promisedReply(
        (sink) => this.#shardApi.transact(job.steps, all, leftMs(), withRefusals(sink)),
        signal,
      );
    };
    return runGuarded({ cache: this, guards, leftMs, send });
  }

  /** Sets the time to live, in milliseconds; 0 deletes the key. Returns whether the key exists. */
  async expire(key: string, ttlMs: number, options: CallOptions = NO_OPTIONS): Promise<boolean> {
    const binaryKey = binaryFromText(key);
    const command: LogOp = {
      type: "expire",
      key: binaryKey,
      ttlMs: checkedTtl(ttlMs),
      condition: "always",
    };
    return this.#write(binaryKey, command, options, isOne);
  }

  /** Linearizable. */
  async contains(key: string, options: CallOptions = NO_OPTIONS): Promise<boolean> {
    const binaryKey = binaryFromText(key);
    const query: Query = { type: "exists", keys: [binaryKey] };
    return isOne(await this.#read(binaryKey, query, "linearizable", options));
  }

  /** Removes every key of the cluster but those in other databases of Redis clients than 0, shard by shard (not atomic over shards). Answers how many there were. */
  async clear(options: CallOptions = NO_OPTIONS): Promise<number> {
    if (this.connecting !== null)
      return this.connecting.run(options, (timeoutMs) => this.clear({ ...options, timeoutMs }));
    const limits = { timeoutMs: this.#timeoutMs(options), signal: options.signal };
    return clearAllShards(this.#shardApi, limits).finally(() => this.#tellWritten(null));
  }

  /** Keys of the whole cluster, in database 0. */
  async entryCount(options: CallOptions = NO_OPTIONS): Promise<number> {
    if (this.connecting !== null)
      return this.connecting.run(options, (timeoutMs) => this.entryCount({ ...options, timeoutMs }));
    const counts = await this.#everyShard(
      (shard, sink) =>
        this.#shardApi.read(shard, { type: "count" }, "linearizable", this.#timeoutMs(options), sink),
      options,
    );
    return counts.reduce<number>((sum, count) => sum + (count as number), 0);
  }

  async stats(options: CallOptions = NO_OPTIONS): Promise<CacheStats> {
    if (this.connecting !== null)
      return this.connecting.run(options, (timeoutMs) => this.stats({ ...options, timeoutMs }));
    const replies = await this.#everyShard(
      (shard, sink) =>
        this.#shardApi.read(shard, { type: "stats" }, "linearizable", this.#timeoutMs(options), sink),
      options,
    );
    const shards = replies.map((reply, shard) => {
      const [keys, bytes, revision, , accounted] = reply as readonly number[];
      const accountedBytes = accounted ?? 0;
      return { shard, keys: keys ?? 0, bytes: bytes ?? 0, accountedBytes, revision: revision ?? 0 };
    });
    return {
      keys: shards.reduce((sum, each) => sum + each.keys, 0),
      bytes: shards.reduce((sum, each) => sum + each.bytes, 0),
      accountedBytes: shards.reduce((sum, each) => sum + each.accountedBytes, 0),
      shards,
    };
  }

  #everyShard(
    ask: (shard: ShardId, sink: Parameters<RequestApi["write"]>[3]) => void,
    options: CallOptions,
  ): Promise<Reply[]> {
    return askEveryShard(this.#shardApi, (shard) =>
      promisedReply((sink) => ask(shard, sink), options.signal),
    );
  }

  /** `key`, here and below, is binary. What is wrong with it is thrown. */
  #write<Result>(
    key: string,
    command: LogOp,
    options: CallOptions,
    resultOf: (reply: Reply) => Result,
    known: object = CALL_OPTIONS,
  ): Promise<Result> {
    if (this.connecting !== null)
      return this.connecting.run(options, (timeoutMs) =>
        this.#write(key, command, { ...options, timeoutMs }, resultOf, known),
      );
    const shard = this.#shardOf(key);
    const timeoutMs = this.#timeoutMs(options, known);
    return promisedResult(
      (sink) => this.#shardApi.write(shard, command, timeoutMs, sink),
      (reply) => this.#written(key, reply, resultOf),
      options.signal,
    );
  }

  #written<Result>(key: string, reply: Reply, resultOf: (reply: Reply) => Result): Result {
    this.#tellWritten(key);
    return resultOf(reply);
  }

  #tellWritten(key: string | null): void {
    for (const listener of this.writeListeners) listener(key);
  }

  #read(key: string, query: Query, consistency: Consistency, options: CallOptions): Promise<Reply> {
    if (this.connecting !== null)
      return this.connecting.run(options, (timeoutMs) =>
        this.#read(key, query, consistency, { ...options, timeoutMs }),
      );
    const shard = this.#shardOf(key);
    const timeoutMs = this.#timeoutMs(options);
    const reading = promisedReply(
      (sink) => readUnordered(this.#shardApi, shard, query, consistency, timeoutMs, sink),
      options.signal,
    );
    return this.pace.after(reading);
  }

  /** A GET under a read lease, which needs no promise. Returns undefined if the read has to wait. */
  #getLeased(key: string, options: CallOptions): Reply | undefined {
    if (this.connecting !== null || options !== NO_OPTIONS || !this.#shardApi.usesLeases) return undefined;
    const reply = this.#shardApi.readNow(this.#shardOf(key), { type: "get", key }, "linearizable");
    if (reply instanceof ErrorReply) throw faultError(reply);
    return reply;
  }

  #readLocal(key: string, given: GetOptions): Promise<Reply> {
    const { allowStale, timeoutMs, signal } = given;
    const options = allowStale === undefined ? given : { timeoutMs, signal };
    const binaryKey = binaryFromText(key);
    return this.#read(
      binaryKey,
      { type: "get", key: binaryKey },
      allowStale === true ? "stale" : "local",
      options,
    );
  }

  /** What this node's replica answers, if it has one: there is nothing to wait for, and nothing that a signal could abort. */
  #peek(key: string): Reply | undefined {
    if (this.connecting !== null) return undefined;
    const binaryKey = binaryFromText(key);
    const shard = this.#shardOf(binaryKey);
    const reply = this.#shardApi.readNow(shard, { type: "get", key: binaryKey }, "local");
    if (reply instanceof ErrorReply) throw faultError(reply);
    return reply;
  }

  /** Throws CREMA_KEY_INVALID for what can be no key, CREMA_NOT_READY before there is a map. */
  #shardOf(key: string): ShardId {
    const error = keyError(key);
    if (error !== null) throw error;
    return this.#shardApi.shardOf(key);
  }

  #timeoutMs(options: CallOptions, known: object = CALL_OPTIONS): number {
    return checkOptions(options, known).timeoutMs ?? this.requestTimeoutMs;
  }
}

/** Returns `job` with the shards that its keys have now, because a second attempt may follow a split. Each step has one key. */
function withShards({ steps, conditions }: Job, shardOf: (key: string) => ShardId): Job {
  return {
    steps: steps.map((step) => ({ ...step, shard: shardOf(firstKeyOf([step], SHARD_COMMANDS) as string) })),
    conditions: conditions.map((each) => ({ ...each, shard: shardOf(each.key) })),
  };
}
