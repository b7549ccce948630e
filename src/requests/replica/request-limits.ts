/**
 * Checks keys and values against the product's limits before anything is sent.
 */
// @public

import { keyOf } from "../../foundation/base/databases.ts";
import { CremaError } from "../../foundation/base/errors.ts";
import {
  ARGUMENTS_MAX,
  COMMAND_BYTES_MAX,
  KEY_BYTES_MAX,
  VALUE_BYTES_MAX,
} from "../../foundation/base/limits.ts";
import { IGNORE_KEYS, type ShardCommands } from "../../storage/shard/execution/command-table.ts";
import type { LogOp } from "../../storage/shard/log-op.ts";
import { logOpSpec } from "../../storage/shard/log-op-table.ts";
import type { Query } from "../../storage/shard/query.ts";
import { querySpec } from "../../storage/shard/query-table.ts";
import { batchOf } from "../../storage/shard/transactions/keys-of.ts";
import type { StringValue } from "../../storage/store/value-table.ts";

/** Adds up what a request carries and remembers the first thing that is beyond a limit. One serves all: nothing waits in between. */
const measure = {
  bytes: 0,
  error: null as CremaError | null,
  begin(): void {
    this.bytes = 0;
    this.error = null;
  },
  key(key: string): void {
    this.bytes += key.length;
    // A restore may carry a key of full length that SWAPDB has moved out of database 0.
    if (key !== "") this.error ??= keyError(key.length > KEY_BYTES_MAX ? keyOf(key) : key);
  },
  value(value: StringValue): void {
    this.bytes += value.length;
    this.error ??= valueError(value);
  },
  end(): CremaError | null {
    return this.error ?? sizeError(this.bytes);
  },
};

/** Why `command` is beyond a limit; null when it is not. */
export function limitError(command: LogOp, commands: ShardCommands): CremaError | null {
  measure.begin();
  logOpSpec(command).carry(command, measure, commands);
  return measure.end() ?? countError(command);
}

/** Why `query` is beyond a limit; null when it is not. */
export function queryLimitError(query: Query): CremaError | null {
  // The commonest one is short, and asked for as often as a Map would be.
  if (query.type === "get") return null;
  return sizeError(queryBytes(query)) ?? countError(query);
}

/** Bytes of the keys and arguments that `query` carries. */
export function queryBytes(query: Query): number {
  measure.begin();
  querySpec(query).carry(query, measure, IGNORE_KEYS);
  return measure.bytes;
}

/** Bytes of the keys and values that `command` carries. */
export function commandBytes(command: LogOp): number {
  const encoded = batchOf(command)?.encoded;
  if (encoded !== undefined) return encoded.bytes.length;
  measure.begin();
  logOpSpec(command).carry(command, measure, IGNORE_KEYS);
  return measure.bytes;
}

/** What a caller is told whose answer is too large to travel. `isWrite`: what was asked is done all the same. */
export function replySizeError(isWrite: boolean): CremaError {
  return new CremaError(
    "CREMA_VALUE_TOO_LARGE",
    `the reply exceeds ${COMMAND_BYTES_MAX} bytes; request fewer keys at a time`,
    { ambiguous: isWrite },
  );
}

function sizeError(bytes: number): CremaError | null {
  if (bytes <= COMMAND_BYTES_MAX) return null;
  return new CremaError(
    "CREMA_VALUE_TOO_LARGE",
    `a request to one shard may have at most ${COMMAND_BYTES_MAX} bytes, got ${bytes}; send fewer keys at a time`,
  );
}

function countError(asked: LogOp | Query): CremaError | null {
  if (asked.type !== "call" || asked.args.length <= ARGUMENTS_MAX) return null;
  return new CremaError(
    "CREMA_VALUE_TOO_LARGE",
    `a collection command may have at most ${ARGUMENTS_MAX} arguments, got ${asked.args.length}; send fewer at a time`,
  );
}

/** Why `key` is no key of the typed API; null when it is one. Only Redis clients have the empty key. */
export function keyError(key: string): CremaError | null {
  if (key.length >= 1 && key.length <= KEY_BYTES_MAX) return null;
  return new CremaError(
    "CREMA_KEY_INVALID",
    `a key must have 1 .. ${KEY_BYTES_MAX} bytes, got ${key.length}`,
  );
}

/** Why `value` is too large; null when it is not. */
export function valueError(value: StringValue): CremaError | null {
  if (value.length <= VALUE_BYTES_MAX) return null;
  return new CremaError(
    "CREMA_VALUE_TOO_LARGE",
    `a value may have at most ${VALUE_BYTES_MAX} bytes, got ${value.length}`,
  );
}
