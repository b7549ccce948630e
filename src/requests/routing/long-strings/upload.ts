/**
 * Commits a transaction that writes strings of more than 16 MiB. The strings are staged first, which locks no key. The steps then run on their
 * shards like any others, so this needs no copies of keys and works on clients too.
 */
import { CremaError } from "../../../foundation/base/errors.ts";
import { COMMAND_BYTES_MAX } from "../../../foundation/base/limits.ts";
import { Restart } from "../../../storage/shard/cross-shard/task.ts";
import type { Job } from "../../../storage/shard/cross-shard/trial.ts";
import { LimitExceeded } from "../../../storage/shard/metering/limit-replies.ts";
import type { Reply } from "../../../storage/shard/reply.ts";
import type { PartOptions } from "../../../storage/shard/transactions/part-options.ts";
import { Staging, type StagingDeps } from "../cross-shard/staging.ts";
import { misplacedError } from "../pending-request.ts";
import type { ShardPart } from "../transactions/shard-parts.ts";
import type { ShardWrites } from "../transactions/shard-writes.ts";
import { TwoPhaseCoordinator } from "../transactions/two-phase-coordinator.ts";

export interface UploadDeps extends Pick<StagingDeps, "commands" | "random"> {
  readonly writes: ShardWrites;
}

export interface Upload extends Job {
  readonly parts: readonly ShardPart[];
  readonly options: Partial<PartOptions>;
  /** The timeout applies to each piece, and to the commit. */
  readonly timeoutMs: number;
  /** The deadline for staging all pieces. */
  readonly deadlineMs: number;
}

/** Resolves with the reply of the transaction. Rejects with a `CremaError`, which is CREMA_MISPLACED after a split or a merge. */
export async function upload(
  { writes, commands, random }: UploadDeps,
  { steps, conditions, parts, options, timeoutMs, deadlineMs }: Upload,
): Promise<Reply> {
  const { version } = writes.shardMap;
  const staging = new Staging(writes, { commands, random, partBytesMax: COMMAND_BYTES_MAX });
  try {
    const staged: ShardPart[] = [];
    for (const part of parts) {
      staged.push(await staging.stageValues(part, deadlineMs, timeoutMs));
      if (writes.shardMap.version !== version) throw misplacedError(part.shard);
    }
    const replies = await new Promise<Reply>((reply, fail) =>
      new TwoPhaseCoordinator(
        writes,
        steps,
        staged,
        writes.nowMs + timeoutMs,
        { reply, fail },
        null,
        options,
      ).begin(),
    );
    // A shard reports missing pieces like a failed condition.
    if (replies === null && conditions.length === 0) throw piecesLost();
    return replies;
  } catch (cause) {
    if (cause instanceof LimitExceeded) return cause.reply;
    if (cause instanceof Restart) throw piecesLost();
    throw cause instanceof CremaError ? cause : new CremaError("CREMA_INTERNAL", String(cause), { cause });
  } finally {
    staging.discard();
  }
}

function piecesLost(): CremaError {
  return new CremaError(
    "CREMA_BUSY",
    "the shard dropped the value before it was complete; nothing was changed",
    {
      retryable: true,
    },
  );
}
