/**
 * The differences between cluster versions that every run of a script has to know. Consecutive entries nearly always have the same
 * version, so the answers are worked out once for all of them.
 */
import { STORED_SINCE } from "../../foundation/base/stored-versions.ts";
import { limitsMembers } from "../../storage/shard/execution/effort.ts";
import type { ShardState } from "../../storage/shard/shard-state.ts";

/** The abilities and charges of scripts at one cluster version. */
export interface ScriptFeatures {
  readonly version: number;
  /** Whether a script pays the prices of the meter, and the entry limits its growth. */
  readonly isMetered: boolean;
  /** Whether the number of members in one command is limited. */
  readonly limitsMembers: boolean;
  /** Whether each command raises the memory limit of its script. */
  readonly earnsMemory: boolean;
  /** Whether a script sees the current version of Redis. */
  readonly reportsCurrentVersion: boolean;
  /** Whether a script needs an `OlderScriptRun`. */
  readonly isOlder: boolean;
  /** Whether a script that exceeds a limit is rolled back. */
  readonly isAtomic: boolean;
  /** Whether a script that meets a key of another shard is rolled back, and runs again across shards. */
  readonly mayLeaveShard: boolean;
}

/** Returns the features of the entry that `shard` is applying. */
export function scriptFeaturesOf(shard: ShardState): ScriptFeatures {
  const { entry } = shard;
  return {
    version: entry.rules.version,
    isMetered: entry.allows(STORED_SINCE.meteredEntries),
    limitsMembers: limitsMembers(shard),
    earnsMemory: entry.allows(STORED_SINCE.longScripts),
    reportsCurrentVersion: entry.allows(STORED_SINCE.scriptInspection),
    isOlder: !entry.allows(STORED_SINCE.removalsAtLimit),
    isAtomic: entry.allows(STORED_SINCE.atomicLimits),
    mayLeaveShard: entry.allows(STORED_SINCE.crossShardExecution),
  };
}
