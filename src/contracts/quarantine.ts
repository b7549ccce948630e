import { CremaError } from "../base/errors.ts";
import type { NodeId, ShardId } from "../base/ids.ts";

/** A replica that cannot apply a log entry. */
export interface QuarantinedReplica {
  readonly nodeId: NodeId;
  /** Of the entry. */
  readonly index: number;
  readonly reason: string;
}

/** One command of a log entry. */
export interface EntryCommand {
  /** In the entry, from 0. */
  readonly position: number;
  readonly name: string;
  /** The first 10, each cut to 100 bytes. */
  readonly keys: readonly string[];
  readonly keyCount: number;
  readonly isSkipped: boolean;
}

/** Names what is skipped. Taken from a {@link SkipPlan}, so that nothing else is skipped if the shard has moved on since. */
export interface SkipOrder {
  readonly shard: ShardId;
  readonly index: number;
  readonly step: number;
}

/** What skipping would do to one quarantined shard. */
export interface SkipPlan extends SkipOrder {
  readonly reason: string;
  /** One command of the entry; a command of an earlier entry that waited for a transaction; or all of the entry. */
  readonly scope: "command" | "waiting-command" | "entry";
  readonly commandCount: number;
  /** The first 20 of the entry, and the failing one. */
  readonly commands: readonly EntryCommand[];
  /** Without a disk the failed command cannot be undone, so the keys that it touched are removed. The first 10 of them. */
  readonly removedKeys: readonly string[];
  readonly removedKeyCount: number;
  /** Replicas that do not answer. If one of them applied the entry and acknowledged it, the skipped write is lost. */
  readonly silent: readonly NodeId[];
  /** Why it cannot be done now; null when it can. */
  readonly obstacle: string | null;
}

/** `ambiguous`: an earlier attempt of the write may be in the log, and is applied when the shard resumes. */
export function quarantinedError(shard: ShardId, ambiguous: boolean): CremaError {
  return new CremaError(
    "CREMA_QUARANTINED",
    `shard ${shard} is quarantined, because a log entry cannot be applied; see 'crema status' and 'crema recover'`,
    ambiguous ? { ambiguous } : { retryable: true, retryAfterMs: 5_000 },
  );
}
