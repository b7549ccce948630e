/**
 * What a command has done to a shard, in commands that do the same to a Redis with the same keys: whenever it gets them,
 * whatever its clock says and whatever it would draw.
 */

import { databaseOf, keyOf } from "../../../foundation/base/databases.ts";
import { NO_MOMENT } from "../../store/clock-marks.ts";
import { NEVER_MS } from "../../store/keyspace.ts";
import { type Collection, collectionKindOf, portable, type StoredValue } from "../../store/value-table.ts";
import type { ShardState } from "../shard-state.ts";

export interface Effect {
  readonly database: number;
  /** Name first. */
  readonly args: readonly string[];
  /** A frozen collection, whose dump belongs in at {@link DUMP_AT}. To dump it takes long, and is left to the reader. */
  readonly dumped?: Collection;
}

export const DUMP_AT = 3;

/** A shard directly after a command. */
export class Aftermath {
  readonly shard: ShardState;
  readonly #wallMsOf: (machineMs: number) => number;

  constructor(shard: ShardState, wallMsOf: (machineMs: number) => number) {
    this.shard = shard;
    this.#wallMsOf = wallMsOf;
  }

  /** Counts as no use of the key. */
  valueOf(name: string): StoredValue | undefined {
    return this.shard.keyspace.get(name)?.value;
  }

  /** Gives the key what it has now. That is right after any command, and long for a large value. */
  whole(name: string): Effect {
    const stored = this.valueOf(name);
    if (stored === undefined) return onKey("DEL", name);
    const value = portable(stored);
    const moment = this.#momentOf(name);
    if (typeof value === "string")
      return moment === null ? onKey("SET", name, value) : onKey("SET", name, value, "PXAT", moment);
    const dumped = collectionKindOf(value).freeze(value);
    return { ...onKey("RESTORE", name, moment ?? "0", "REPLACE", "ABSTTL"), dumped };
  }

  /** Likewise, of a key that has kept its value or is gone. */
  expiry(name: string): Effect {
    if (this.valueOf(name) === undefined) return onKey("DEL", name);
    const moment = this.#momentOf(name);
    return moment === null ? onKey("PERSIST", name) : onKey("PEXPIREAT", name, moment);
  }

  /** When the key expires, in milliseconds since 1970; null: never. */
  #momentOf(name: string): string | null {
    const { keyspace } = this.shard;
    const entry = keyspace.get(name);
    if (entry === undefined || keyspace.expiryOf(entry) === NEVER_MS) return null;
    const momentMs = keyspace.momentOf(entry);
    return String(momentMs === NO_MOMENT ? this.#wallMsOf(keyspace.expiryOf(entry)) : momentMs);
  }
}

/** `command` on the key that has this name in the shard. */
export function onKey(command: string, name: string, ...more: readonly string[]): Effect {
  return onKeyWith(command, name, more);
}

/** The same with any number of arguments. */
export function onKeyWith(command: string, name: string, more: readonly string[]): Effect {
  return { database: databaseOf(name), args: [command, keyOf(name)].concat(more) };
}
