/**
 * What programs put into a transaction, and what each operation answers: the same as the call of that name.
 */
import { recordEntries } from "../../foundation/base/arguments.ts";
import { CremaError } from "../../foundation/base/errors.ts";
import type { ShardId } from "../../foundation/base/ids.ts";
import { checkOptions, type PutOptions } from "../../requests/contracts/call-options.ts";
import { faultError } from "../../requests/contracts/promised-reply.ts";
import type { Query } from "../../storage/shard/query.ts";
import { ErrorReply, type Reply } from "../../storage/shard/reply.ts";
import type { TransactionCondition, TransactionStep } from "../../storage/shard/shard-api.ts";
import type { SingleOp } from "../../storage/shard/transactions/step.ts";
import { binaryFromText } from "../../storage/shard-codec/binary-text.ts";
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
  | { readonly type: "increment"; readonly key: string; readonly by?: number | bigint | undefined }
  | { readonly type: "expire"; readonly key: string; readonly ttlMs: number }
  | VersionGuard
  | LockGuard;

/** Makes a transaction return null and change nothing unless `key` has `version`, as an entry of `ifVersions` does. */
export interface VersionGuard {
  readonly type: "ifVersion";
  readonly key: string;
  /** 0 means that the key must not exist. */
  readonly version: number;
}

/** Makes a transaction return null and change nothing unless a lock is still held. It is the property `ifHeld` of a {@link Lock}. */
export interface LockGuard {
  readonly type: "ifHeld";
  /** The lock's name among the keys. */
  readonly key: string;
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
  readonly ifVersion: true;
  readonly ifHeld: true;
}

/** The result of one operation of a transaction. */
export type ResultOf<One extends Operation> =
  One extends TypedRead<infer Type, infer Value>
    ? (Type extends "get" ? Value : Omit<Versioned, "value"> & { readonly value: Value }) | null
    : Results[One["type"]];

/** The results of a transaction, in the order of its operations. */
export type ResultsOf<Operations extends readonly Operation[]> = {
  readonly [At in keyof Operations]: ResultOf<Operations[At]>;
};

const RESULTS: { readonly [Type in Operation["type"]]: (reply: Reply) => Results[Type] } = {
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
  increment: { ...BASIC, by: true },
  expire: { ...BASIC, ttlMs: true },
  ifVersion: { ...BASIC, version: true },
  ifHeld: BASIC,
};

/** Returns the steps of `operations`. The guard of a lock has none. Throws for what is no operation. */
export function stepsOf(
  operations: readonly Operation[],
  defaultTtlMs: number,
  shardOf: (key: string) => ShardId,
): TransactionStep[] {
  return operations
    .filter(({ type }) => type !== "ifHeld")
    .map((each) => stepOf(each, defaultTtlMs, shardOf));
}

/** Returns the locks and leases that `operations` depend on. */
export function guardsOf(operations: readonly Operation[]): Guard[] {
  const guards: Guard[] = [];
  for (const operation of operations) {
    const holder =
      operation.type === "put" ? leaseOf(operation) : operation.type === "ifHeld" ? operation : null;
    if (holder instanceof TicketHolder) guards.push([holder, binaryFromText(operation.key)]);
    else if (holder !== null)
      throw new TypeError("ifHeld must be the property of a lock, and not a copy of it");
  }
  return guards;
}

function stepOf(
  operation: Operation,
  defaultTtlMs: number,
  shardOf: (key: string) => ShardId,
): TransactionStep {
  if (Object.hasOwn(FIELDS, operation.type)) checkOptions(operation, FIELDS[operation.type]);
  const key = binaryFromText(operation.key);
  const shard = shardOf(key);
  const asked = (query: Query): TransactionStep => ({ shard, command: null, query });
  const done = (command: SingleOp): TransactionStep => ({ shard, command, query: null });
  switch (operation.type) {
    case "get":
    case "getBytes":
      return asked({ type: "get", key });
    case "getVersioned":
      return asked({ type: "get-versioned", key });
    // A guard is a condition of the transaction. Its step only keeps the results in the order of the operations.
    case "ifVersion":
    case "contains":
      return asked({ type: "exists", keys: [key] });
    case "put":
      return done(putCommand(key, operation.value, operation, defaultTtlMs));
    case "delete":
      return done({ type: "delete", keys: [key] });
    case "increment": {
      const { by = 1 } = operation;
      return done({ type: "increment", key, by: checkedStep(by) });
    }
    case "expire":
      return done({ type: "expire", key, ttlMs: checkedTtl(operation.ttlMs), condition: "always" });
    default:
      throw new TypeError(
        `a transaction supports ${Object.keys(RESULTS).join(", ")}, got ${JSON.stringify(operation)}`,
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

/** Throws for the first that was refused. */
export function resultsOf<const Operations extends readonly Operation[]>(
  operations: Operations,
  replies: readonly Reply[],
): ResultsOf<Operations> {
  let at = 0;
  const results = operations.map((operation) => {
    const { type, key } = operation;
    try {
      const reply = type === "ifHeld" ? null : (replies[at++] ?? null);
      if (reply instanceof ErrorReply) throw faultError(reply);
      return isTypedRead(operation) ? decodedResult(operation, reply) : RESULTS[type](reply);
    } catch (error) {
      throw error instanceof CremaError ? refused(`${type} ${key}`, error) : error;
    }
  });
  return results as unknown as ResultsOf<Operations>;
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

function refused(what: string, { code, message }: CremaError): CremaError {
  return new CremaError(
    code,
    `${what} was refused, and the rest of the transaction was applied: ${message}`,
    {
      ambiguous: true,
    },
  );
}
