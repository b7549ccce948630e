/**
 * The cluster version and the limits of the log entry that a shard is applying.
 *
 * Replicas learn of an upgrade at different times, so the state machine must never use the version of its node. The leader writes its version
 * into each entry, and code whose result differs between versions asks `shard.entry.allows(STORED_SINCE.feature)`.
 * @see docs/decisions/0028-cluster-version.md
 */
import type { VersionGate } from "../../foundation/base/cluster-version.ts";
import { SCRIPT_STEPS_MAX } from "../../foundation/base/limits.ts";
import { STORED_SINCE } from "../../foundation/base/stored-versions.ts";
import { costsAt, ENGINE_COSTS, type MemoryCosts } from "../store/memory-cost.ts";

/** The leader's limits on the size of the shard after an entry. Each limit may be infinite. */
export interface EntryLimits {
  /** The limit on accounted bytes. */
  readonly bytesMax: number;
  readonly keysMax: number;
  /** Memory that the unacknowledged replies of one session may take before its next command is refused. */
  readonly replyBytesMax: number;
  /** How much of the reserve above the limits is in use; absent if none is. Needs `STORED_SINCE.removalsAtLimit`. @see metering/reserve.ts */
  readonly excess?: { readonly bytes: number; readonly entries: number } | undefined;
}

/** The rules by which all replicas apply one entry. */
export interface EntryRules extends EntryLimits {
  /** The leader's cluster version when it proposed the entry. */
  readonly version: number;
  /** The step limit of one script. Applies from `STORED_SINCE.largerScripts`. */
  readonly scriptSteps: number;
  /** The factor that scales the shard's limits; 1 before `STORED_SINCE.scaledLimits`. @see limit-scale.ts */
  readonly limitScale: number;
}

/** The rules of cluster version `version` for a shard that may grow without limit. */
export function unlimitedRules(version: number, scriptSteps: number = SCRIPT_STEPS_MAX): EntryRules {
  const none = Number.POSITIVE_INFINITY;
  return { version, scriptSteps, limitScale: 1, bytesMax: none, keysMax: none, replyBytesMax: none };
}

/** The rules of an entry that carries none. Cluster versions 1 and 2 write such entries, and apply them alike. */
export const UNVERSIONED_RULES: EntryRules = unlimitedRules(STORED_SINCE.meteredEntries - 1);

/**
 * The rules between entries, under which queries and the leader's background work run. {@link CurrentEntry.allows} is false for every
 * later version, so code that runs there too asks {@link CurrentEntry.isApplying} or {@link CurrentEntry.allowsOption}.
 */
const BETWEEN_ENTRIES: EntryRules = unlimitedRules(2);

export class CurrentEntry implements VersionGate {
  /** Whether the running step repeats an operation of a cross-shard trial, and must have the same effect. */
  isReplaying = false;
  /** @see ShardState.costs */
  costs: MemoryCosts = ENGINE_COSTS;
  /** The rules of the current entry, or {@link BETWEEN_ENTRIES}. Only this class sets them. */
  rules = BETWEEN_ENTRIES;
  /** False while a query or the leader's background work uses the shard. Only this class sets it. */
  isApplying = false;

  /** Whether the entry has cluster version `needed`. The next entry may have a lower one, if a new leader has not seen the upgrade yet. */
  allows(needed: number): boolean {
    return needed <= this.rules.version;
  }

  /**
   * Whether an option of cluster version `needed` may be used. Any option is allowed outside the log, where only one replica runs
   * the command, and in a replayed step, whose trial saw the version before this leader did.
   */
  allowsOption(needed: number): boolean {
    return (
      !this.isApplying ||
      this.allows(needed) ||
      (this.isReplaying && this.allows(STORED_SINCE.crossShardExecution))
    );
  }

  begin(rules: EntryRules): void {
    this.rules = rules;
    this.isApplying = true;
    this.costs = costsAt(rules.version);
  }

  /** Runs `read` under the rules between entries. */
  aside<Result>(read: () => Result): Result {
    const { rules, isApplying, costs } = this;
    this.end();
    try {
      return read();
    } finally {
      this.rules = rules;
      this.isApplying = isApplying;
      this.costs = costs;
    }
  }

  end(): void {
    this.rules = BETWEEN_ENTRIES;
    this.isApplying = false;
    this.costs = ENGINE_COSTS;
  }
}
