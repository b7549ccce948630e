/**
 * One request over several shards, whose answers are merged. What it does to keys happens at one moment on all of them. Where it goes shard by
 * shard, as SCRIPT LOAD does, a write that only some shards took is reported as ambiguous.
 */

import { CremaError } from "../../../foundation/base/errors.ts";
import { ANY_SHARD, NO_SHARD, type ShardId } from "../../../foundation/base/ids.ts";
import { mayHaveChanged } from "../../../foundation/base/partial-writes.ts";
import { STORED_SINCE } from "../../../foundation/base/stored-versions.ts";
import type { ShardMap } from "../../../foundation/sharding/shard-map.ts";
import type { Query } from "../../../storage/shard/query.ts";
import { ErrorReply, type Reply } from "../../../storage/shard/reply.ts";
import type { ReplySink, ShardApi } from "../../../storage/shard/shard-api.ts";
import type { CommandContext } from "../command-context.ts";
import { KEYS_AT_ONCE_MAX } from "../command-facts.ts";
import { faultText } from "../replies/error-text.ts";
import { replyArray } from "../replies/reply-forms.ts";

/** The keys of a request that live on one shard. */
export interface ShardPart {
  readonly shard: ShardId;
  readonly keys: readonly string[];
  /** Where each of `keys` stood in the request, counting keys from 0. */
  readonly positions: readonly number[];
}

/** The keys that a request names, by their place in it. */
export interface NamedKeys {
  readonly count: number;
  /** 0 .. count - 1. */
  keyAt(position: number): string;
}

/** What a request does with its keys. */
export interface KeyWork {
  /** On one shard. */
  ask(part: ShardPart, sink: ReplySink): void;
  /** On several at one moment; answers an array in the order of `parts`. null: it works on one after the other. */
  readonly askAll: ((parts: readonly ShardPart[], sink: ReplySink) => void) | null;
}

/** Groups the keys from `first` up to `end` by shard, in order of first mention. */
function splitByShard(shardApi: ShardApi, keys: NamedKeys, first: number, end: number): readonly ShardPart[] {
  const parts = new Map<ShardId, { shard: ShardId; keys: string[]; positions: number[] }>();
  let part: ReturnType<typeof parts.get>;
  for (let position = first; position < end; position++) {
    const key = keys.keyAt(position);
    const shard = shardApi.shardOf(key);
    if (part?.shard !== shard) part = parts.get(shard);
    if (part === undefined) {
      part = { shard, keys: [key], positions: [position] };
      parts.set(shard, part);
    } else {
      part.keys.push(key);
      part.positions.push(position);
    }
  }
  return [...parts.values()];
}

/** The shard that all of `keys` share, or null when they do not. */
export function commonShard(shardApi: ShardApi, keys: readonly string[]): ShardId | null {
  if (keys.length === 0) return null;
  const locator = shardApi.locator ?? shardApi;
  const shard = locator.shardOf(keys[0] as string);
  for (let at = 1; at < keys.length; at++) if (locator.shardOf(keys[at] as string) !== shard) return null;
  return shard;
}

/** Where to send an operation on `keys`: their common shard, or {@link ANY_SHARD}. */
export function targetShard(shardApi: ShardApi, keys: readonly string[]): ShardId {
  return commonShard(shardApi, keys) ?? anyShard(shardApi, keys);
}

/** As {@link targetShard}, for an operation that has keys on several shards or may find some there. */
export function anyShard(shardApi: ShardApi, keys: readonly string[]): ShardId {
  return keys.some((key) => shardApi.shardOf(key) === NO_SHARD) ? NO_SHARD : ANY_SHARD;
}

/** Whether an operation that goes to `shard` is refused, because it needs several shards and its script's log entry is too old for that. */
export function isConfined({ entry }: ShardApi, shard: ShardId): boolean {
  return shard === ANY_SHARD && entry?.allows(STORED_SINCE.crossShardExecution) === false;
}

/** The shard that all of `keys` share; null when they do not, or nobody knows it yet. */
export function knownShard(shardApi: ShardApi, keys: readonly string[]): ShardId | null {
  try {
    return commonShard(shardApi, keys);
  } catch {
    // The node is no member yet, which the request itself will be told.
    return null;
  }
}

/** null: the node is no member yet, which a request reports when it runs. */
export function knownShardMap(shardApi: ShardApi): ShardMap | null {
  try {
    return shardApi.shardMap;
  } catch (error) {
    if (error instanceof CremaError) return null;
    throw error;
  }
}

/** Every shard of the cluster. */
export function allShards(shardApi: ShardApi): readonly ShardId[] {
  return shardApi.shardMap.ids;
}

/** Asks every shard `query`, as {@link gather} does. After a merge it asks again, because a parent may have answered for its child too. A
 * transaction asks each key once by itself. */
export function gatherAll(
  context: CommandContext,
  query: Query,
  merge: (values: readonly Reply[]) => void,
): void {
  const { shardApi, consistency, timeoutMs } = context;
  const { shardMap } = shardApi;
  gather(
    context,
    shardMap.ids,
    (shard, sink) => shardApi.read(shard, query, consistency, timeoutMs, sink),
    (values) =>
      shardApi.transact !== null && shardApi.shardMap.hasMergedSince(shardMap)
        ? gatherAll(context, query, merge)
        : merge(values),
  );
}

/**
 * Does `work` on the shards of `keys` at one moment, gives every answer to `take`, and calls `done` after the last, unless `take` has settled
 * the request. `keys` is not empty. Each turn handles {@link KEYS_AT_ONCE_MAX} of them. Without `askAll`, it also asks for them.
 */
export function gatherByKey(
  context: CommandContext,
  keys: NamedKeys,
  work: KeyWork,
  take: (answer: Reply, part: ShardPart) => void,
  done: () => void,
): void {
  const { askAll } = work;
  let parts: readonly ShardPart[] = [];
  let shardMap: ShardMap | null = null;
  const step = (first: number): void => {
    const { shardApi } = context;
    // The parts of one transaction must be addressed by one layout.
    if (first > 0 && askAll !== null && shardApi.shardMap !== shardMap) {
      step(0);
      return;
    }
    const end = Math.min(keys.count, first + KEYS_AT_ONCE_MAX);
    const added = splitByShard(shardApi, keys, first, end);
    parts = first === 0 || askAll === null ? added : [...parts, ...added];
    const merge = (answers: readonly Reply[]): void => {
      for (let at = 0; at < parts.length && !context.settled; at++)
        take(answers[at] ?? null, parts[at] as ShardPart);
      if (context.settled) return;
      if (end === keys.count) done();
      else context.later(() => step(end));
    };
    if (askAll !== null && end < keys.count) {
      shardMap = shardApi.shardMap;
      context.later(() => step(end));
    } else if (parts.length === 1 || askAll === null || parts.every(({ shard }) => shard === NO_SHARD))
      gather(context, parts, (part, sink) => work.ask(part, sink), merge, first > 0 && askAll === null);
    else
      gather(context, [parts], askAll, ([answers = null]) =>
        mergeUnlessRefused(context, replyArray(answers), merge),
      );
  };
  step(0);
}

/** Calls `merge` unless one of the `answers` of a transaction is a fault. */
export function mergeUnlessRefused(
  context: CommandContext,
  answers: readonly Reply[],
  merge: (answers: readonly Reply[]) => void,
): void {
  const fault = answers.find((answer) => answer instanceof ErrorReply);
  if (fault === undefined) merge(answers);
  else
    refuse(
      context,
      fault,
      answers.some((answer) => !(answer instanceof ErrorReply)),
    );
}

/** A plain error reply means that nothing changed, so a write that other shards have applied fails as ambiguous instead. */
function refuse(context: CommandContext, fault: ErrorReply, othersAnswered: boolean): void {
  if (othersAnswered && context.spec.flags.includes("write"))
    context.fail(mayHaveChanged(new CremaError("CREMA_CAPACITY", faultText(fault))));
  else context.reply(fault);
}

/**
 * Asks `targets` side by side through `ask`, then calls `merge` with their answers in the order of `targets`; or fails
 * or refuses `context` when one of them did. `targets` is not empty. `hasBegun`: others have answered before.
 */
export function gather<Target>(
  context: CommandContext,
  targets: readonly Target[],
  ask: (target: Target, sink: ReplySink) => void,
  merge: (values: readonly Reply[]) => void,
  hasBegun = false,
): void {
  const state = new Gathering(context, targets.length, merge, hasBegun);
  for (const [index, target] of targets.entries()) ask(target, new GatheringPart(state, index));
}

/** Adds up answers that are counts. */
export function sumOf(values: readonly Reply[]): number {
  let sum = 0;
  for (const value of values) sum += Number(value);
  return sum;
}

class Gathering {
  readonly #context: CommandContext;
  readonly #merge: (values: readonly Reply[]) => void;
  readonly #values: Reply[];
  #left: number;
  #failure: CremaError | null = null;
  #fault: ErrorReply | null = null;
  /** Somebody has. */
  #answered: boolean;

  constructor(
    context: CommandContext,
    parts: number,
    merge: (values: readonly Reply[]) => void,
    hasBegun: boolean,
  ) {
    this.#answered = hasBegun;
    this.#context = context;
    this.#merge = merge;
    this.#values = new Array<Reply>(parts).fill(null);
    this.#left = parts;
  }

  get origin(): object | undefined {
    return this.#context.origin;
  }

  answered(index: number, value: Reply): void {
    this.#values[index] = value;
    if (value instanceof ErrorReply) this.#fault ??= value;
    else this.#answered = true;
    this.#ended();
  }

  failed(error: CremaError): void {
    if (this.#failure === null || (error.ambiguous && !this.#failure.ambiguous)) this.#failure = error;
    this.#ended();
  }

  #ended(): void {
    if (--this.#left > 0) return;
    if (this.#failure !== null) this.#context.fail(this.#partial(this.#failure));
    else if (this.#fault !== null) refuse(this.#context, this.#fault, this.#answered);
    else this.#merge(this.#values);
  }

  /** The failure of a part as the failure of the whole: a write that other shards took has happened in part. */
  #partial(error: CremaError): CremaError {
    if (error.ambiguous || !this.#answered || !this.#context.spec.flags.includes("write")) return error;
    return new CremaError(error.code, `${error.message}; other shards of this request answered`, {
      ambiguous: true,
      cause: error,
    });
  }
}

class GatheringPart implements ReplySink {
  readonly #gathering: Gathering;
  readonly #index: number;

  constructor(gathering: Gathering, index: number) {
    this.#gathering = gathering;
    this.#index = index;
  }

  get origin(): object | undefined {
    return this.#gathering.origin;
  }

  reply(value: Reply): void {
    this.#gathering.answered(this.#index, value);
  }

  fail(error: CremaError): void {
    this.#gathering.failed(error);
  }
}
