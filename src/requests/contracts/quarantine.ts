import { CremaError } from "../../foundation/base/errors.ts";
import type { NodeId, ShardId } from "../../foundation/base/ids.ts";

/** A replica that cannot apply a log entry. */
export interface QuarantinedReplica {
  readonly nodeId: NodeId;
  /** The log index of the entry. */
  readonly index: number;
  readonly reason: string;
}

/** One command of a log entry. */
export interface EntryCommand {
  /** The zero-based position in the entry. */
  readonly position: number;
  readonly name: string;
  /** The first 10 keys, each truncated to 100 bytes. */
  readonly keys: readonly string[];
  readonly keyCount: number;
  readonly isSkipped: boolean;
}

/**
 * Identifies the command to skip. It is taken from a {@link SkipPlan}, so that nothing else is skipped if the shard has
 * moved on.
 */
export interface SkipOrder {
  readonly shard: ShardId;
  readonly index: number;
  readonly step: number;
}

/** The effects that a skip would have on one quarantined shard. */
export interface SkipPlan extends SkipOrder {
  readonly reason: string;
  /**
   * What is skipped: one command of the entry, a command of an earlier entry that waited for a transaction, or the
   * whole entry.
   */
  readonly scope: "command" | "waiting-command" | "entry";
  readonly commandCount: number;
  /** The first 20 commands of the entry, and the failing one. */
  readonly commands: readonly EntryCommand[];
  /**
   * The first 10 keys that will be removed. Without a disk the failed command cannot be undone, so the keys that it
   * touched are removed.
   */
  readonly removedKeys: readonly string[];
  readonly removedKeyCount: number;
  /** Unresponsive replicas. If one of them applied and acknowledged the entry, skipping loses that write. */
  readonly silent: readonly NodeId[];
  /** The reason why the skip cannot run now, or null if it can. */
  readonly obstacle: string | null;
}

/** Creates CREMA_QUARANTINED. `ambiguous` says that an earlier attempt may be in the log, to be applied when the shard resumes. */
export function quarantinedError(shard: ShardId, ambiguous: boolean): CremaError {
  return new CremaError(
    "CREMA_QUARANTINED",
    `shard ${shard} is quarantined, because a log entry cannot be applied; see 'crema status' and 'crema recover', or node.skipPlan()`,
    ambiguous ? { ambiguous } : { retryable: true, retryAfterMs: 5_000 },
  );
}
