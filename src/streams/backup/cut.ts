/** Reads the history of a running cluster up to its first consistent state. */

import { replyArray } from "../../execution/commands/replies/reply-forms.ts";
import { BACKUPS_EXPECTED } from "../../fleet/cluster/settings/backups-expected.ts";
import { BACKUP_LOCATION } from "../../fleet/cluster/settings/cluster-options.ts";
import { DURABILITY } from "../../fleet/cluster/settings/durability.ts";
import { isShardSetting } from "../../fleet/cluster/settings/shard-mode.ts";
import {
  entriesOf,
  NO_SHARED_SETTINGS,
  type SettingChange,
  type SettingKind,
} from "../../fleet/cluster/settings/shared-settings.ts";
import { CremaError } from "../../foundation/base/errors.ts";
import { promisedReply } from "../../requests/contracts/promised-reply.ts";
import type { Router } from "../../requests/routing/router.ts";
import type { ChangeStream } from "../changes/stream/change-stream.ts";
import type { Changes } from "../changes/stream/changes.ts";
import type { StreamBatch } from "../changes/stream/stream-batch.ts";
import { type EventualPagesNode, readEventual } from "./eventual-pages.ts";
import type { HistoryItem, SettingsItem } from "./history/history-item.ts";

export interface BackupNode extends EventualPagesNode {
  readonly changes: Changes;
  readonly router: Router;
}

/** A stream that delivers nothing for this long, not even a heartbeat, has a shard without a leader. */
const STALL_MS = 15_000;
/** A manual backup fails when a shard needs more snapshots than this, because each adds to its temporary file. */
const SNAPSHOTS_MAX = 5;
/** The heartbeat interval of a backup's stream. Consistency takes two rounds of barriers after the last snapshot. */
export const HEARTBEAT_MS = 250;

/** One cut: every write acknowledged before the call, and each transaction wholly or not at all. `kinds`: the settings to include. */
export async function* readCut(node: BackupNode, kinds: readonly SettingKind[]): AsyncGenerator<HistoryItem> {
  // Fails early if a shard has no majority.
  await highestRevision(node);
  yield settingsOf(node, kinds);
  yield* readEventual(node);
  yield* readShards(node, { pacesWriters: true });
}

/** Yields the history of all shards, from their snapshots to the first consistent batch. `pacesWriters` is as in `StreamOptions`. */
export async function* readShards(
  node: BackupNode,
  { pacesWriters }: { readonly pacesWriters: boolean },
): AsyncGenerator<HistoryItem> {
  const stream = node.changes.open({ heartbeatMs: HEARTBEAT_MS, pacesWriters });
  const counts: number[] = [];
  try {
    for await (const item of readUntilConsistent(node, stream)) {
      for (const event of item.type === "batch" ? item.batch.events : []) {
        if (event.type !== "snapshot-begin") continue;
        const count = (counts[event.shard] ?? 0) + 1;
        counts[event.shard] = count;
        if (count > SNAPSHOTS_MAX)
          throw new CremaError(
            "CREMA_WATCH_LAGGED",
            `${SNAPSHOTS_MAX} copies of shard ${event.shard} were interrupted or fell behind its writes; see the log of its leader`,
          );
      }
      yield item;
    }
  } finally {
    stream.close();
  }
}

/** Yields the stream's history up to and including its first consistent batch. */
export async function* readUntilConsistent(
  node: BackupNode,
  stream: ChangeStream,
): AsyncGenerator<HistoryItem> {
  for (;;) {
    const batch = await nextBatch(node, stream);
    if (batch.position.isConsistent) yield { type: "revision", revision: await highestRevision(node) };
    yield { type: "batch", batch };
    if (batch.position.isConsistent) return;
  }
}

/** Returns the next batch. Rejects if the stream stalls or is closed. */
export async function nextBatch({ clock }: BackupNode, stream: ChangeStream): Promise<StreamBatch> {
  const onStall = (): void => {
    if (clock.nowMs() - stream.largeFrameAtMs < STALL_MS) {
      timer = clock.setTimer(STALL_MS, onStall);
      return;
    }
    const reason = stream.lastFailure?.message ?? "a shard has no leader";
    stream.close(new CremaError("CREMA_TIMEOUT", `the backup made no progress: ${reason}`));
  };
  let timer = clock.setTimer(STALL_MS, onStall);
  const batch = await stream.next().finally(() => timer.cancel());
  if (batch === null) throw new CremaError("CREMA_CLOSED", "the backup was stopped");
  return batch;
}

/** The settings that describe where and how the machines of one cluster store its data. A restored cluster has its own. */
const OF_THE_MACHINES = [BACKUPS_EXPECTED, ...BACKUP_LOCATION, DURABILITY, "fsync"];

/** Returns the settings of `kinds` that a backup keeps. Of the kind `restore`, those are the shard mode and its limits. */
export function settingsOf({ control }: BackupNode, kinds: readonly SettingKind[]): SettingsItem {
  const entries = entriesOf(control.map?.shared ?? NO_SHARED_SETTINGS);
  const isKept = (entry: SettingChange): boolean =>
    entry.kind === "restore"
      ? isShardSetting(entry)
      : entry.kind !== "config" || !OF_THE_MACHINES.includes(entry.name);
  return {
    type: "settings",
    entries: entries.filter((entry) => kinds.includes(entry.kind) && isKept(entry)),
  };
}

async function highestRevision(node: BackupNode): Promise<number> {
  const { router, options } = node;
  const { ids, version } = router.shardMap;
  const replies = await Promise.all(
    ids.map((shard) =>
      promisedReply((sink) =>
        router.read(shard, { type: "stats" }, "linearizable", options.requestTimeoutMs, sink, "backup"),
      ),
    ),
  );
  if (router.shardMap.version !== version) return highestRevision(node);
  return Math.max(...replies.map((reply) => Number(replyArray(reply)[2])));
}
