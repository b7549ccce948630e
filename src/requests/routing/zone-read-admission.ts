/** The replica's side of a read that stays in its zone. @see zone-reads.ts */
import { logIndex, type ShardId } from "../../foundation/base/ids.ts";
import type { AttemptSink } from "../contracts/attempt.ts";
import type { Replicas } from "../replica/shard-service.ts";

/**
 * Calls `answer` once the entry at `floor` is applied, or else refuses through `sink`. A replica without a leader
 * refuses, because it may be cut off from the writes.
 */
export function admitZoneRead(
  shards: Replicas,
  { shard, floor, layoutVersion }: { shard: ShardId; floor: number; layoutVersion: number },
  sink: AttemptSink,
  answer: () => void,
): void {
  const group = shards.group(shard);
  const hasLayout = layoutVersion === 0 || shards.machine(shard)?.cache.layoutVersion === layoutVersion;
  if (group === undefined || group.raft.leader === null || group.raft.lastIndex < floor || !hasLayout)
    sink.dropped("not-leader");
  else if (shards.appliedIndex(shard) >= floor) answer();
  else group.readAfter(logIndex(floor), { granted: answer, dropped: (why) => sink.dropped(why) });
}
