/** The parts of backup and restore that the HTTP routes cannot do with data requests. */

import type { ClusterNode } from "../../control/node/cluster-node.ts";
import { CremaError } from "../../foundation/base/errors.ts";
import { WireError } from "../../foundation/encoding/wire-error.ts";
import type { BackupApi } from "../../streams/backup/backup-api.ts";
import { readCut } from "../../streams/backup/cut.ts";
import { restoreEventual } from "../../streams/backup/eventual-restore.ts";
import { decodeItem, encodeItem } from "../../streams/backup/history/history-item.ts";
import type { Feed, FeedOptions } from "../../streams/changes/redis-feed/feed.ts";
import { FEEDS_MAX } from "../../streams/changes/redis-feed/feed.ts";
import type { ClusterSettings } from "./cluster-settings.ts";
import { CutFeed } from "./cut-feed.ts";

/** The maximum number of backups that a node serves at once. Each holds snapshots open on other nodes. */
const CUTS_MAX = 2;

const cutFeeds = new WeakMap<ClusterNode, readonly Feed[]>();

/** Opens a feed for a Redis client or replica. Throws CREMA_BUSY if too many are open. */
export function openFeed(node: ClusterNode, options: FeedOptions): Feed {
  if (options.content !== "keys") return node.feeds.open(options);
  const open = cutFeeds.get(node)?.filter(({ isOpen }) => isOpen) ?? [];
  if (open.length >= FEEDS_MAX)
    throw new CremaError("CREMA_BUSY", `this node is already sending ${FEEDS_MAX} RDB files`, {
      retryable: true,
    });
  const feed = new CutFeed(node, options);
  cutFeeds.set(node, [...open, feed]);
  return feed;
}

export function backupApi(current: () => ClusterNode, settings: ClusterSettings): BackupApi {
  let cuts = 0;
  return {
    writeFull: (takesOver) => current().automaticBackups.writeFull(takesOver),
    async sendCut(kinds, sink) {
      if (cuts >= CUTS_MAX) {
        const message = `this node is already serving ${cuts} backups`;
        throw new CremaError("CREMA_BUSY", message, { retryable: true, retryAfterMs: 1_000 });
      }
      const node = current();
      let hasBegun = false;
      cuts++;
      try {
        for await (const item of readCut(node, kinds)) {
          hasBegun = true;
          await sink.write(encodeItem(item));
        }
        node.backupCounters.sent++;
        return encodeItem({ type: "end", name: "" });
      } catch (error) {
        node.backupCounters.failed++;
        if (!hasBegun || !(error instanceof CremaError)) throw error;
        node.log("warn", `a backup was interrupted: ${error.message}`);
        return encodeItem({ type: "failed", error });
      } finally {
        cuts--;
      }
    },
    async restoreEventual(packed) {
      const item = decodeItem(packed);
      if (item.type !== "eventual") throw new WireError("expected records of eventual keyspaces", 0);
      await restoreEventual(current(), item.records);
      return item.records.length;
    },
    async restoreSettings(packed, options, by) {
      const item = decodeItem(packed);
      if (item.type !== "settings") throw new WireError("expected users and settings", 0);
      // `crema restore` adds placement rules through their own route, which checks the existing keys.
      const entries = item.entries.filter(({ kind }) => kind !== "placement");
      return await settings.restore(entries, options, by);
    },
  };
}
