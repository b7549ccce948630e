/** A run of a script in an entry below cluster version 6. It must have the result that the release of that version gives. */
import { STORED_SINCE } from "../../../foundation/base/stored-versions.ts";
import { SHORT_OF_MEMORY } from "../../commands/replies/error-text.ts";
import type { Interpreter } from "../../lua/runtime/interpreter.ts";
import type { ScriptCommand } from "../script-commands.ts";
import { ELSEWHERE, ScriptRun } from "../script-run.ts";

const LOCKED = "BUSY Script attempted to access a key of a transaction: declare all keys, or try again";

export class OlderScriptRun extends ScriptRun {
  #declared: ReadonlySet<string> | null = null;

  protected override get isGrowthLimited(): boolean {
    return false;
  }

  /** A lock or a shortage of memory can refuse a command on any shard. */
  protected override get reachesAllKeys(): boolean {
    return false;
  }

  /** Without a rollback, the limit is an ordinary error of the command. */
  protected override limit(text: string): string {
    return this.shardApi.features.isAtomic ? super.limit(text) : text;
  }

  protected override isInspection(name: string): name is "info" | "pubsub" {
    return this.shardApi.entry.allows(STORED_SINCE.scriptInspection) && super.isInspection(name);
  }

  protected override countsSubscribers(): boolean {
    return this.shardApi.entry.allows(STORED_SINCE.scriptInspection) && super.countsSubscribers();
  }

  protected override grantFor(replyBytes: number, interpreter: Interpreter): void {
    if (this.shardApi.entry.allows(STORED_SINCE.largerScripts)) super.grantFor(replyBytes, interpreter);
  }

  /** A shortage of memory refuses every command that needs some. Redis does that only before the first write. */
  protected override refusalOfUse(
    command: ScriptCommand,
    args: readonly string[],
    named: readonly string[],
  ): string | null {
    if (this.limits.mayGrow || !command.needsMemory) return super.refusalOfUse(command, args, named);
    return this.hasWritten ? this.limit(SHORT_OF_MEMORY) : SHORT_OF_MEMORY;
  }

  /** In release 0.2.0, a script may not use an undeclared key that a transaction has locked or waits for. */
  protected override refusalOfPlace(key: string): string | null {
    const refusal = super.refusalOfPlace(key);
    const { shard } = this.shardApi;
    if (refusal !== null || shard.entry.allows(STORED_SINCE.exactKeyLocks)) return refusal;
    this.#declared ??= new Set(this.order.keys);
    return shard.isClaimed(key) && !this.#declared.has(key) ? LOCKED : null;
  }

  protected override leaveShard(command: string | null): string {
    if (this.shardApi.features.mayLeaveShard) return super.leaveShard(command);
    return command === null ? ELSEWHERE : `ERR ${command} concerns all shards, and a script works on one`;
  }
}
