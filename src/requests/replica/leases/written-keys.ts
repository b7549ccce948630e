/**
 * The keys that some commands may change before they are applied. A leased read of any other key need not wait for them.
 * An operation counts as changing every key unless it declares `changes`, so a new one is safe by default.
 */
import { GUARD_PREFIX } from "../../../foundation/base/computed-keys.ts";
import type { CacheMachine } from "../../../storage/shard/cache-machine.ts";
import type { ShardCommands } from "../../../storage/shard/execution/command-table.ts";
import type { LogOp, SessionOp } from "../../../storage/shard/log-op.ts";
import { logOpSpec } from "../../../storage/shard/log-op-table.ts";
import { EncodedWrite } from "../../../storage/shard/ops/encoded-write.ts";
import type { Query } from "../../../storage/shard/query.ts";
import { keysOf } from "../../../storage/shard/transactions/keys-of.ts";
import { keysOfSteps } from "../../../storage/shard/transactions/step.ts";

/** Returns the keys that `command` may change, or null if that can be any key. */
export function keysWrittenBy(command: LogOp, commands: ShardCommands): readonly string[] | null {
  if (command instanceof EncodedWrite) return [command.key];
  const { changes } = logOpSpec(command);
  if (changes === "no-key") return [];
  if (command.type === "transaction" || command.type === "pipeline") {
    const { steps } = command;
    const writes = steps.filter((step) => step.command !== null);
    // The sender of a batch has its steps only as bytes.
    const isKeyed = steps.length > 0 && writes.every((step) => changesNamedKeys(step.command as LogOp));
    return isKeyed ? keysOfSteps(writes, commands) : null;
  }
  const keys = changes === "named-keys" ? keysOf(command, commands) : null;
  return keys?.length === 0 ? null : keys;
}

/** Whether `command` declares that it changes only the keys which it names. */
export function changesNamedKeys(command: LogOp): boolean {
  return logOpSpec(command).changes === "named-keys";
}

/**
 * Returns the keys whose writes can change the reply to `query`, or null if any write can. A write may serve a blocked client that
 * moves an element to another key, release commands that wait behind a transaction, or remove a load guard.
 */
export function keysReadBy(query: Query, cache: CacheMachine): readonly string[] | null {
  if (cache.waits.count !== 0 || cache.hasTransactions) return null;
  const keys = query.type === "get" ? [query.key] : keysOf({ type: "ask", query }, cache.commands);
  return keys === null || keys.some((key) => key.startsWith(GUARD_PREFIX)) ? null : keys;
}

/** Remembers for each key the position of its last write. Positions are positive, and must not fall. */
export class WrittenKeys {
  readonly #positions = new Map<string, number>();
  #lastUnknown = 0;
  #last = 0;

  get size(): number {
    return this.#positions.size;
  }

  add(sent: SessionOp, position: number, commands: ShardCommands): void {
    const keys = keysWrittenBy(sent.command, commands);
    this.#last = position;
    if (keys === null) this.#lastUnknown = position;
    else for (const key of keys) this.#positions.set(key, position);
  }

  /** Notes a write that may change any key. */
  addUnknown(position: number): void {
    this.#last = position;
    this.#lastUnknown = position;
  }

  /**
   * Returns the position of the last write that may change one of `keys`, or any key if that is null. Returns 0 if there is none.
   *
   * {@link keysReadBy} has seen the effects of the writes up to the position `applied`. A later write of unknown keys may block a client
   * or prepare a transaction, and every write behind it may then change any key too.
   */
  lastWriteOf(keys: readonly string[] | null, applied = 0): number {
    if (keys === null || this.#lastUnknown > applied) return this.#last;
    let last = this.#lastUnknown;
    for (const key of keys) last = Math.max(last, this.#positions.get(key) ?? 0);
    return last;
  }
}
