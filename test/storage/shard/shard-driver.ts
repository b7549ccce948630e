/**
 * Drives one cache machine as a leader would: one entry per call, sequences counted, time given by the test.
 */

import { SHARD_COMMANDS } from "../../../src/execution/commands/command-table.ts";
import { bootNonce, logIndex, nodeId } from "../../../src/foundation/base/ids.ts";
import { LateResult } from "../../../src/foundation/base/late-result.ts";
import { CacheMachine } from "../../../src/storage/shard/cache-machine.ts";
import type { Change } from "../../../src/storage/shard/change.ts";
import { type EntryRules, UNVERSIONED_RULES } from "../../../src/storage/shard/current-entry.ts";
import type { LogOp, SessionOp } from "../../../src/storage/shard/log-op.ts";
import type { SetOp } from "../../../src/storage/shard/ops/set.ts";
import type { CacheOptions } from "../../../src/storage/shard/options.ts";
import { ErrorReply, type Reply } from "../../../src/storage/shard/reply.ts";
import { NO_RUNNER } from "../../../src/storage/shard/scripts/script-runner.ts";
import type { SnapshotChunk } from "../../../src/storage/shard/snapshot/snapshot-record.ts";
import { NEWEST_RULES } from "../../support/entry-rules.ts";
import { watchMachine } from "../../support/watch-machine.ts";

export const NODE = nodeId("00000000000000aa");
export const BOOT = bootNonce("00000000000000bb");

export class ShardDriver {
  readonly machine: CacheMachine;
  readonly changes: Change[] = [];
  nowMs = 1_000;
  session: number;
  rules: EntryRules = UNVERSIONED_RULES;
  #index = 0;
  #sequence = 0;

  constructor(options: Partial<CacheOptions> = {}) {
    this.machine = new CacheMachine(options, null, NO_RUNNER, SHARD_COMMANDS);
    watchMachine(this.machine, (change) => this.changes.push(change));
    this.session = this.open();
  }

  /** Continues with entries of the newest cluster version. Machine time 0 is `epochMs` since 1970. */
  upgrade(epochMs = 1_800_000_000_000): this {
    this.rules = NEWEST_RULES;
    this.machine.clockMarks = { atMs: this.nowMs, epochMs, nodes: [] };
    return this;
  }

  /** Opens one more session and answers its id. */
  open(): number {
    const [id] = this.entry([outside({ type: "open-session", node: NODE, boot: BOOT })]);
    if (typeof id !== "number") throw new Error("a session has a number");
    return id;
  }

  /** Applies one entry as it is. */
  entry(commands: readonly SessionOp[]): Reply[] {
    this.#index++;
    return this.machine.apply(logIndex(this.#index), this.nowMs, commands, this.rules).map((reply) => {
      if (reply instanceof LateResult) throw new Error("the command waits");
      return reply;
    });
  }

  /** Applies one command in an entry of its own, acknowledging everything before it. */
  run(command: LogOp): Reply {
    const sequence = ++this.#sequence;
    const [reply] = this.entry([{ session: this.session, sequence, lowWater: sequence, command }]);
    if (reply === undefined) throw new Error("one command has one reply");
    return reply;
  }

  set(key: string, value: string, options: Partial<SetOp> = {}): Reply {
    return this.run(setCommand(key, value, options));
  }

  /** The committed value, as a leader reads it now; null when absent or expired. */
  get(key: string): string | null {
    const reply = this.machine.query({ type: "get", key }, null);
    return typeof reply === "string" ? reply : null;
  }

  ttl(key: string): Reply {
    const reply = this.machine.query({ type: "ttl", key }, null);
    if (typeof reply !== "number") throw new Error("a time to live is a number");
    return reply;
  }
}

export function setCommand(key: string, value: string, options: Partial<SetOp> = {}): SetOp {
  return {
    type: "set",
    key,
    value,
    ttlMs: 0,
    condition: "always",
    expectedVersion: 0,
    returnOld: false,
    ...options,
  };
}

/** A command that needs no session. */
export function outside(command: LogOp): SessionOp {
  return { session: 0, sequence: 0, lowWater: 0, command };
}

/** The code of a fault, for short expectations. */
export function faultOf(reply: Reply | undefined): string {
  return reply instanceof ErrorReply ? reply.code : `no fault: ${String(reply)}`;
}

/** A new machine with the state that `chunks` describe. */
export function restored(
  chunks: readonly SnapshotChunk[],
  options: Partial<CacheOptions> = {},
): CacheMachine {
  const machine = new CacheMachine(options, null, NO_RUNNER, SHARD_COMMANDS);
  const sink = machine.beginRestore();
  for (const chunk of chunks) sink.write(chunk);
  sink.finish();
  return machine;
}

/** All that is left of a snapshot. */
export function drained(
  source: { next(maxBytes: number): SnapshotChunk | null },
  maxBytes = 1_000,
): SnapshotChunk[] {
  const chunks: SnapshotChunk[] = [];
  for (let chunk = source.next(maxBytes); chunk !== null; chunk = source.next(maxBytes)) chunks.push(chunk);
  return chunks;
}
