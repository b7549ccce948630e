/**
 * What programs put into a transaction, and what each operation answers: the same as the call of that name.
 */

import { recordEntries } from "../../foundation/base/arguments.ts";
import { requireVersion, SINCE, type VersionGate } from "../../foundation/base/cluster-version.ts";
import { CremaError } from "../../foundation/base/errors.ts";
import type { ShardId } from "../../foundation/base/ids.ts";
import {
  checkOptions,
  type IncrementOptions,
  type PutOptions,
} from "../../requests/contracts/call-options.ts";
import { faultError, throwFaults } from "../../requests/contracts/promised-reply.ts";
import type { Query } from "../../storage/shard/query.ts";
import { ErrorReply, type Reply } from "../../storage/shard/reply.ts";
import type { ReplySink, TransactionCondition, TransactionStep } from "../../storage/shard/shard-api.ts";
import { GUARD_FAILED, parseRefusal } from "../../storage/shard/transactions/refusals.ts";
import type { SingleOp } from "../../storage/shard/transactions/step.ts";
import { binaryFromText, textFromBinary } from "../../storage/shard-codec/binary-text.ts";
import {
  asSum,
  bytesOrNull,
  type CacheValue,
  checkedStep,
  checkedTtl,
  isOne,
  putCommand,
  storedOrNull,
  textOrNull,
  type Versioned,
  versionedOrNull,
  versionOrNull,
} from "./cache-values.ts";
import type { Guard } from "./locks/guarded-transaction.ts";
import { leaseOf, TicketHolder } from "./locks/ticket-holder.ts";

/** An operation of a transaction. `type` names the method that performs it outside a transaction. */
export type Operation =
  | { readonly type: "get" | "getBytes" | "getVersioned" | "contains" | "delete"; readonly key: string }
  | ({ readonly type: "put"; readonly key: string; readonly value: CacheValue } & Omit<
      PutOptions,
      "timeoutMs" | "signal"
    >)
  | IncrementOperation
  | { readonly type: "expire"; readonly key: string; readonly ttlMs: number }
  | CollectionOperation<unknown>
  | VersionGuard
  | LockGuard;

/** Adds to an integer. A counter that it creates is decimal text, unless the operation comes from {@link Namespace.operations}. */
export interface IncrementOperation extends Omit<IncrementOptions, "timeoutMs" | "signal"> {
  readonly type: "increment";
  readonly key: string;
  readonly by?: number | bigint | undefined;
  /** The codec of the namespace. @internal */
  readonly codec?: {
    readonly zeroForShards: CacheValue | null;
    add(
      key: string,
      stored: string | null,
      by: number | bigint,
    ): { sum: number | bigint; encoded: CacheValue };
  };
}

/** A write of a hash, list, set, sorted set or stream in a transaction. The property `operations` of the collection creates it. */
export interface CollectionOperation<Result> {
  readonly type: "collection";
  readonly key: string;
  /** Redis commands on the key, as binary strings. @internal */
  readonly commands: readonly (readonly string[])[];
  /** Returns the result for the replies of the shard. */
  readonly decode: (replies: never) => Result;
}

/** Makes a transaction return null and change nothing unless `key` has `version`, as an entry of `ifVersions` does. */
export interface VersionGuard {
  readonly type: "ifVersion";
  readonly key: string;
  /** 0 means that the key must not exist. */
  readonly version: number;
}

/** Makes a transaction return null and change nothing unless a lock, a term or a job is still held. It is the property `ifHeld` of a {@link Lock}, a {@link Leadership} or a {@link GroupEntry}. */
export interface LockGuard {
  readonly type: "ifHeld";
  /** The lock's name among the keys, or the key of the job's stream. */
  readonly key: string;
}

/** A guard that the shard checks by a query, which it refuses with `GUARD_FAILED`. */
export class QueryGuard implements LockGuard {
  readonly type = "ifHeld";
  readonly key: string;
  readonly query: Query;

  constructor(key: string, query: Query) {
    this.key = key;
    this.query = query;
  }
}

/** A read of a transaction that returns a decoded value. {@link Namespace.operations} creates it. */
export interface TypedRead<Type extends "get" | "getVersioned", Value> {
  readonly type: Type;
  readonly key: string;
  readonly decode: (key: string, bytes: Uint8Array) => Value;
}

/** The result of each type of operation. */
interface Results {
  readonly get: string | null;
  readonly getBytes: Uint8Array | null;
  readonly getVersioned: Versioned | null;
  readonly contains: boolean;
  readonly delete: boolean;
  readonly put: { readonly version: number } | null;
  readonly increment: number | bigint;
  readonly expire: boolean;
  readonly collection: unknown;
  readonly ifVersion: true;
  readonly ifHeld: true;
}

/** The result of one operation of a transaction. */
export type ResultOf<One extends Operation> =
  One extends TypedRead<infer Type, infer Value>
    ? (Type extends "get" ? Value : Omit<Versioned, "value"> & { readonly value: Value }) | null
    : One extends CollectionOperation<infer Result>
      ? Result
      : Results[One["type"]];

/** The results of a transaction, in the order of its operations. */
export type ResultsOf<Operations extends readonly Operation[]> = {
  readonly [At in keyof Operations]: ResultOf<Operations[At]>;
};

const RESULTS: {
  readonly [Type in Exclude<Operation["type"], "collection">]: (reply: Reply) => Results[Type];
} = {
  get: textOrNull,
  getBytes: bytesOrNull,
  getVersioned: versionedOrNull,
  contains: isOne,
  delete: isOne,
  put: versionOrNull,
  increment: asSum,
  expire: isOne,
  ifVersion: () => true,
  ifHeld: () => true,
};

const BASIC = Object.freeze({ type: true, key: true });
/** The fields that each type of operation may have. */
const FIELDS: Readonly<Record<Operation["type"], object>> = {
  get: { ...BASIC, decode: true },
  getBytes: BASIC,
  getVersioned: { ...BASIC, decode: true },
  contains: BASIC,
  delete: BASIC,
  put: { ...BASIC, value: true, ttlMs: true, keepTtl: true, ifAbsent: true, ifPresent: true, lease: true },
  increment: { ...BASIC, by: true, ttlMs: true, lease: true, codec: true },
  collection: { ...BASIC, commands: true, decode: true },
  expire: { ...BASIC, ttlMs: true },
  ifVersion: { ...BASIC, version: true },
  ifHeld: BASIC,
};

/** The parts of the data API that turn operations into steps. */
export interface PlanDeps {
  readonly defaultTtlMs: number;
  readonly version: VersionGate;
  readonly collections: { stepOf(args: readonly string[]): TransactionStep };
  shardOf(key: string): ShardId;
}

/** The steps of a transaction, and where the replies of each operation lie among theirs. */
export interface Plan {
  readonly steps: readonly TransactionStep[];
  readonly spans: readonly (readonly [start: number, end: number])[];
}

/** Throws for what is no operation. A guard sees the state before the transaction, so its step comes first. */
export function planOf(operations: readonly Operation[], deps: PlanDeps): Plan {
  const steps: TransactionStep[] = [];
  const spans: [number, number][] = [];
  for (const guard of operations)
    if (guard instanceof QueryGuard)
      steps.push({ shard: deps.shardOf(binaryFromText(guard.key)), command: null, query: guard.query });
  const guardCount = steps.length;
  for (const operation of operations) spans.push([steps.length, steps.push(...stepsOf(operation, deps))]);
  if (guardCount > 0 || operations.some(({ type }) => type === "collection"))
    requireVersion(deps.version, SINCE.requiredSteps, "a transaction with a collection or a job");
  const writes = guardCount > 0 || steps.some(({ command }) => command !== null);
  if (!writes || !deps.version.allows(SINCE.requiredSteps)) return { steps, spans };
  return { steps: steps.map((step) => (mayBeRefused(step) ? { ...step, isRequired: true } : step)), spans };
}

/** Whether the step can fail for the value that it finds. Only a limit refuses the others, and that undoes any transaction. */
function mayBeRefused({ command, query }: TransactionStep): boolean {
  return command === null
    ? query?.type !== "exists"
    : command.type === "increment" || command.type === "call";
}

/** Returns the locks and leases that `operations` depend on. */
export function guardsOf(operations: readonly Operation[]): Guard[] {
  const guards: Guard[] = [];
  for (const operation of operations) {
    const holder =
      operation.type === "put" ? leaseOf(operation) : operation.type === "ifHeld" ? operation : null;
    if (holder instanceof TicketHolder) guards.push([holder, binaryFromText(operation.key)]);
    else if (holder !== null && !(holder instanceof QueryGuard))
      throw new TypeError(
        "ifHeld must be the property of a lock, a leadership or a job, and not a copy of it",
      );
  }
  return guards;
}

/** Throws `TypeError` for a field that the type of the operation does not have. */
export function checkedOperation<One extends Operation>(operation: One): One {
  const isChecked = operation.type !== "ifHeld" && Object.hasOwn(FIELDS, operation.type);
  return isChecked ? checkOptions(operation, FIELDS[operation.type]) : operation;
}

function stepsOf(given: Operation, deps: PlanDeps): readonly TransactionStep[] {
  if (given.type === "ifHeld") return [];
  const operation = checkedOperation(given);
  const key = binaryFromText(operation.key);
  const shard = deps.shardOf(key);
  const asked = (query: Query): TransactionStep => ({ shard, command: null, query });
  const done = (command: SingleOp): TransactionStep => ({ shard, command, query: null });
  switch (operation.type) {
    case "get":
    case "getBytes":
      return [asked({ type: "get", key })];
    case "getVersioned":
      return [asked({ type: "get-versioned", key })];
    // A guard is a condition of the transaction. Its step only keeps the results in the order of the operations.
    case "ifVersion":
    case "contains":
      return [asked({ type: "exists", keys: [key] })];
    case "put":
      return [done(putCommand(key, operation.value, operation, deps.defaultTtlMs))];
    case "delete":
      return [done({ type: "delete", keys: [key] })];
    case "increment": {
      const { by = 1, ttlMs = 0, codec } = operation;
      const zero = codec?.zeroForShards ?? "0";
      const addition = done({ type: "increment", key, by: checkedStep(by) });
      if (ttlMs === 0 && zero === "0") return [addition];
      return [
        { ...done(putCommand(key, zero, { ttlMs, ifAbsent: true }, 0)), ignoresVersion: true },
        addition,
      ];
    }
    case "expire":
      return [done({ type: "expire", key, ttlMs: checkedTtl(operation.ttlMs), condition: "always" })];
    case "collection":
      return operation.commands.map((args) => deps.collections.stepOf(args));
    default:
      throw new TypeError(
        `a transaction supports ${Object.keys(RESULTS).join(", ")} and the operations of collections, got ${JSON.stringify(operation)}`,
      );
  }
}

export function conditionsOf(
  versions: Readonly<Record<string, number>>,
  operations: readonly Operation[],
  shardOf: (key: string) => ShardId,
): readonly TransactionCondition[] {
  const guards = operations.flatMap((each) =>
    each.type === "ifVersion" ? [[each.key, each.version] as const] : [],
  );
  return [...recordEntries("ifVersions", versions), ...guards].map(([text, version]) => {
    if (!Number.isSafeInteger(version) || version < 0)
      throw new RangeError(`the version of ${text} must be an integer >= 0, got ${version}`);
    const key = binaryFromText(text);
    return { shard: shardOf(key), key, version };
  });
}

/** Throws for the first result that cannot be read. */
export function resultsOf<const Operations extends readonly Operation[]>(
  operations: Operations,
  { steps, spans }: Plan,
  replies: readonly Reply[],
): ResultsOf<Operations> {
  const results = operations.map((operation, at) => {
    const [start, end] = spans[at] as readonly [number, number];
    try {
      const own = throwFaults(replies.slice(start, end));
      if (operation.type === "collection") return operation.decode(own as never);
      const reply = own.at(-1) ?? null;
      return isTypedRead(operation) ? decodedResult(operation, reply) : RESULTS[operation.type](reply);
    } catch (error) {
      if (!(error instanceof CremaError)) throw error;
      const ambiguous = steps.some(
        ({ command }, step) => command !== null && !(replies[step] instanceof ErrorReply),
      );
      const outcome = ambiguous ? "the writes of the transaction were applied" : "nothing was changed";
      const message = `${operation.type} ${operation.key} has no result, and ${outcome}: ${error.message}`;
      throw new CremaError(error.code, message, { ambiguous, cause: error });
    }
  });
  return results as unknown as ResultsOf<Operations>;
}

/** Returns a sink for which a failed guard is a failed condition, and the refusal of another required step an error that names its key. */
export function withRefusals(sink: ReplySink): ReplySink {
  return {
    reply(reply) {
      const refused = parseRefusal(reply);
      if (refused === null) return sink.reply(reply);
      if (refused.fault.text === GUARD_FAILED.text) return sink.reply(null);
      const { code, message, retryable } = faultError(refused.fault);
      const what = `an operation on '${textFromBinary(refused.key)}' was refused, and nothing was changed`;
      return sink.fail(new CremaError(code, `${what}: ${message}`, { retryable }));
    },
    fail: (error) => sink.fail(error),
    isAbandoned: () => sink.isAbandoned?.() === true,
  };
}

type AnyTypedRead = TypedRead<"get" | "getVersioned", unknown>;

function isTypedRead(operation: Operation): operation is AnyTypedRead {
  return typeof (operation as Partial<AnyTypedRead>).decode === "function";
}

function decodedResult({ type, key, decode }: AnyTypedRead, reply: Reply): unknown {
  if (type === "get") {
    const bytes = bytesOrNull(reply);
    return bytes && decode(key, bytes);
  }
  const stored = storedOrNull(reply);
  return stored && { value: decode(key, stored.bytes), version: stored.version, ttlMs: stored.ttlMs };
}
