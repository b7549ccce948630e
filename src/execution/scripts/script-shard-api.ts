/** The door that the commands of a script find: to the shard that it runs on, which answers at once. */

import { ANY_SHARD, type ShardId, shardId } from "../../foundation/base/ids.ts";
import { ARGUMENTS_MAX, COMMAND_BYTES_MAX } from "../../foundation/base/limits.ts";
import { Random } from "../../foundation/base/random.ts";
import { STORED_SINCE } from "../../foundation/base/stored-versions.ts";
import type { ShardLayout, ShardMap, ShardMapCache } from "../../foundation/sharding/shard-map.ts";
import type { CurrentEntry } from "../../storage/shard/current-entry.ts";
import { refusalInScript } from "../../storage/shard/execution/effort.ts";
import type { LogOp } from "../../storage/shard/log-op.ts";
import { logOpSpec } from "../../storage/shard/log-op-table.ts";
import { amplifies } from "../../storage/shard/metering/amplifiers.ts";
import { ScanCursors } from "../../storage/shard/queries/scan-cursors.ts";
import type { Query } from "../../storage/shard/query.ts";
import { type ErrorReply, type Reply, refusal } from "../../storage/shard/reply.ts";
import type { CopyRules, ScriptOrder, ScriptStep } from "../../storage/shard/scripts/script-runner.ts";
import type { Consistency, ReplySink, ShardApi } from "../../storage/shard/shard-api.ts";
import type { ShardState } from "../../storage/shard/shard-state.ts";
import { runStep, type SingleOp } from "../../storage/shard/transactions/step.ts";
import type { Interpreter } from "../lua/runtime/interpreter.ts";
import { queryOfVersion2 } from "./migration/older-queries.ts";
import type { ScriptFeatures } from "./script-features.ts";

/** 64 bytes of a value that is written anew for a change of a part of it. */
const REWRITTEN_PER_STEP_SHIFT = 6;

/** With this much left, a command is not checked: its arguments would take at most about as much. */
const CARRIED_GROWTH_BYTES_MAX = 3 * COMMAND_BYTES_MAX;

/** Ends a script that cannot stay on its shard. The script cannot catch this. */
export class OtherShardsNeeded {}

export class ScriptShardApi implements ShardApi {
  readonly shard: ShardState;
  /** What a script does must not depend on when a replica hears of a new cluster version. */
  readonly entry: CurrentEntry;
  /** All of a script happens at one moment. */
  readonly transact = null;
  readonly readAcrossShards = null;
  readonly wait = null;
  /** The script runs without pauses on the only shard, so no key needs to be located. */
  readonly ownsAllKeys: boolean;
  readonly features: ScriptFeatures;
  readonly #layout: ShardLayout;
  readonly #shardMaps: ShardMapCache;
  readonly #index: number;
  readonly #seed: number;
  #random: Random | null = null;
  readonly #interpreter: Interpreter;
  /** What a replica remembers of earlier scans would show in its answers. */
  #cursors: ScanCursors | null = null;
  /** The key that was looked for last: a script names the same one again and again. */
  #lastKey: string | undefined;
  #lastShard: ShardId;
  readonly #atMs: number;
  readonly #onCopy: CopyRules | undefined;
  readonly #execute: ScriptOrder["execute"];
  /** Operations of a cross-shard script. They queue even if they need not wait, so that every pass has the same order. */
  readonly #queued: { readonly shard: ShardId; readonly step: ScriptStep; readonly sink: ReplySink }[] = [];

  constructor(
    shard: ShardState,
    command: ScriptOrder,
    index: number,
    shardMaps: ShardMapCache,
    interpreter: Interpreter,
    features: ScriptFeatures,
  ) {
    this.#interpreter = interpreter;
    this.shard = shard;
    this.entry = shard.entry;
    this.#layout = command;
    this.#index = index;
    this.#shardMaps = shardMaps;
    this.#seed = command.seed;
    this.#atMs = command.atMs;
    this.#onCopy = command.onCopy;
    this.#execute = command.execute;
    // Whoever was asked has found the shard by the keys that are declared.
    this.#lastKey = command.execute === undefined ? command.keys[0] : undefined;
    this.#lastShard = shardId(command.shard);
    this.features = features;
    this.ownsAllKeys =
      command.shardCount === 1 &&
      command.shard === 0 &&
      (command.execute ?? command.onCopy ?? shard.fence) === null;
  }

  /** Built from the script's log entry and the shard's rules, so that every replica uses the same map whatever its node knows. */
  get shardMap(): ShardMap {
    return this.#onCopy?.shardMap ?? this.#fence?.map ?? this.#shardMaps.of(this.#layout);
  }

  /** A read replica passes its rules with the script. */
  get #fence(): ShardState["fence"] {
    return this.#onCopy === undefined ? this.shard.fence : null;
  }

  /** Takes steps off those that the script has left. */
  spend(steps: number): void {
    this.#interpreter.spend(steps);
  }

  /** Takes steps for work that the current command will do in the shard. The meter then charges only what exceeds them. */
  prepay(steps: number): void {
    this.#interpreter.spend(steps);
    this.shard.entryMeter.prepay(steps);
  }

  /** Pays for work of a command outside of the shard. */
  chargeExpansion(steps: number): void {
    this.#interpreter.charge(steps);
  }

  shardOf(key: string): ShardId {
    if (!this.ownsAllKeys && key !== this.#lastKey) {
      this.#lastShard = (this.#fence ?? this.shardMap).shardOf(key);
      this.#lastKey = key;
    }
    return this.#lastShard;
  }

  write(shard: ShardId, command: LogOp, _timeoutMs: number, sink: ReplySink): void {
    if (this.#execute !== undefined && this.#onCopy === undefined) {
      this.#queued.push({ shard, step: { command, query: null }, sink });
      return;
    }
    if (shard === ANY_SHARD && this.#onCopy === undefined) throw new OtherShardsNeeded();
    sink.reply(this.apply(command));
  }

  /** Applies `command` to the shard of the script. A cross-shard script must use {@link write}. */
  apply(command: LogOp): Reply {
    if (this.#onCopy !== undefined) return refusal(this.#onCopy.writeRefusal);
    const refused = this.features.limitsMembers ? this.#refusalOf(command) : null;
    if (refused !== null) return refused;
    const rewritten = logOpSpec(command).rewrites?.(this.shard, command) ?? 0;
    if (rewritten > 0) this.prepay(rewritten >>> REWRITTEN_PER_STEP_SHIFT);
    const step = { command: command as SingleOp, query: null };
    return this.#refusalOfGrowth(step.command) ?? runStep(this, step, this.#index);
  }

  /** The leader has not seen what a script writes. Commands that compute their value check its exact size themselves. */
  #refusalOfGrowth(command: SingleOp): ErrorReply | null {
    const { entryMeter } = this.shard;
    if (!this.features.isMetered) return null;
    const isFarFromLimit = entryMeter.refusalOfGrowth(CARRIED_GROWTH_BYTES_MAX, ARGUMENTS_MAX) === null;
    if (isFarFromLimit || amplifies(command, this.shard.commands)) return null;
    const { bytes, entries } = logOpSpec(command).growth(this.shard, command);
    return entryMeter.refusalOfGrowth(bytes, entries);
  }

  read(shard: ShardId, query: Query, _consistency: Consistency, _timeoutMs: number, sink: ReplySink): void {
    if (this.#execute !== undefined) {
      const refused = this.#onCopy?.refusalOf(query) ?? null;
      if (refused === null) this.#queued.push({ shard, step: { command: null, query }, sink });
      else sink.reply(refused);
    } else if (shard === ANY_SHARD) throw new OtherShardsNeeded();
    else if (this.entry.allows(STORED_SINCE.commandsOfVersion3)) sink.reply(this.answer(query));
    else sink.reply(this.answer(queryOfVersion2(query)));
  }

  /** Answers `query` from the shard of the script. A cross-shard script must use {@link read}. */
  answer(query: Query): Reply {
    return (
      (this.features.limitsMembers ? this.#refusalOf(query) : null) ??
      this.#onCopy?.refusalOf(query) ??
      runStep(this, { command: null, query }, this.#index)
    );
  }

  /** Returns false if an operation has to wait. The next call continues with that one. */
  executeQueued(canSuspend: boolean): boolean {
    for (let next = this.#queued[0]; next !== undefined; next = this.#queued[0]) {
      const reply = this.#execute?.(next.shard, next.step, canSuspend);
      if (reply === undefined) return false;
      this.#queued.shift();
      next.sink.reply(reply);
    }
    return true;
  }

  #refusalOf(op: LogOp | Query): ErrorReply | null {
    return op.type === "call" ? refusalInScript(this.shard, op) : null;
  }

  get cursors(): ScanCursors {
    this.#cursors ??= new ScanCursors();
    return this.#cursors;
  }

  /** The moment at which the script was sent: equal on all replicas, and it does not pass. */
  wallMs(): number {
    return this.#atMs;
  }

  randomU32(): number {
    this.#random ??= new Random(1, this.#seed);
    return this.#random.nextU32();
  }
}
