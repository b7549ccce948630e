/**
 * A backup section holds one founding shard, with the keys of all its descendants. The sections of a backup therefore hold each
 * key once, whenever shards split, also for a client that knows nothing of splits.
 */

import { replyArray } from "../../execution/commands/replies/reply-forms.ts";
import { allShards } from "../../execution/commands/shared/scatter-gather.ts";
import type { AbortSignalLike } from "../../foundation/base/abort-signal.ts";
import type { ShardId } from "../../foundation/base/ids.ts";
import { childrenOf, countAtBirth } from "../../foundation/sharding/shard-tree.ts";
import { promisedReply } from "../../requests/contracts/promised-reply.ts";
import {
  type BackupBegin,
  encodeBackupBegin,
  encodeBackupBlock,
  encodeBackupShardEnd,
} from "../../streams/backup/format/backup-codec.ts";
import { BackupReader } from "../../streams/backup/format/backup-reader.ts";
import type { BackupSink } from "../admin/admin-api.ts";
import type { HttpServices } from "./http-services.ts";

/** An upper bound on the revisions that descendants use between the start of a section and their own backup. */
const LATER_REVISIONS_MAX = 2 ** 32;

/** The number of sections in a backup. Only a merge below the fewest shards so far changes it. */
export function sectionCount({ shardApi }: HttpServices): number {
  const { foundingShards, shardCount } = shardApi.shardMap.layout;
  return foundingShards ?? shardCount;
}

export class BackupSection {
  readonly #services: HttpServices;
  readonly #shard: ShardId;
  readonly #sink: BackupSink;
  readonly #totals = { blocks: 0, entries: 0, bytes: 0 };
  /** The shards of this section. The list grows during iteration, as each shard reports its children. */
  readonly #parts: ShardId[];
  #takenAtMs: number | null = null;

  constructor(services: HttpServices, shard: ShardId, sink: BackupSink) {
    this.#services = services;
    this.#shard = shard;
    this.#sink = sink;
    this.#parts = [shard];
  }

  /** Rejects as `AdminApi.backupShard` does. */
  async send(signal: AbortSignalLike): Promise<void> {
    for (const part of this.#parts) await this.#sendPart(part, signal);
    if (this.#parts.length > 1)
      await this.#sink.write(encodeBackupShardEnd({ shard: this.#shard, ...this.#totals }));
  }

  async #sendPart(part: ShardId, signal: AbortSignalLike): Promise<void> {
    const reader = new BackupReader({ of: { shard: part }, deep: false });
    const bornAt = countAtBirth(part, sectionCount(this.#services));
    let splitCount = 0;
    const sink: BackupSink = {
      takenAtMs: this.#takenAtMs,
      onSplitCount: (count) => {
        splitCount = count;
      },
      // The backup of a shard that has never split is passed on unchanged.
      write: (chunk) => (splitCount === 0 ? this.#sink.write(chunk) : this.#merge(reader, chunk)),
    };
    await this.#services.admin.backupShard(part, sink, signal);
    if (splitCount === 0) return;
    reader.finish();
    this.#parts.push(...childrenOf(part, bornAt, splitCount));
  }

  async #merge(reader: BackupReader, chunk: Uint8Array): Promise<void> {
    const [shard, totals] = [this.#shard, this.#totals];
    for (const { frame } of reader.push(chunk)) {
      if (frame?.type === "begin" && frame.shard === shard) await this.#begin(frame);
      if (frame?.type === "block")
        await this.#sink.write(encodeBackupBlock({ ...frame, shard, sequence: totals.blocks++ }));
      if (frame?.type !== "shard-end") continue;
      totals.entries += frame.entries;
      totals.bytes += frame.bytes;
    }
  }

  /** Writes the section's first frame. A restore continues above its revision, which must therefore cover the descendants too. */
  async #begin(begin: BackupBegin): Promise<void> {
    const { shardApi, requestTimeoutMs } = this.#services;
    const replies = await Promise.all(
      allShards(shardApi).map((shard) =>
        promisedReply((sink) => shardApi.readStats(shard, requestTimeoutMs, sink)),
      ),
    );
    const highest = Math.max(begin.revision, ...replies.map((reply) => Number(replyArray(reply)[2])));
    this.#takenAtMs = begin.takenAtMs;
    await this.#sink.write(encodeBackupBegin({ ...begin, revision: highest + LATER_REVISIONS_MAX }));
  }
}
