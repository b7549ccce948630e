/**
 * One consistent cut into a file. The node's response is spooled, because snapshots and the changes after them can only be merged in
 * two passes. @see docs/decisions/0013-backups.md
 */

import { CremaError } from "../../src/foundation/base/errors.ts";
import { loadKeyHash } from "../../src/foundation/sharding/key-hash.ts";
import { decodeItem, isBatchFrame } from "../../src/streams/backup/history/history-item.ts";
import { findRestorePoint, type History } from "../../src/streams/backup/history/restore-point.ts";
import { stateFile } from "../../src/streams/backup/history/state-file.ts";
import { HistorySpool } from "../../src/streams/buckets/history-spool.ts";
import { FrameSplitter } from "../../src/streams/changes/format/change-frame.ts";
import { CommandFailed } from "../command-failed.ts";
import { AnswerRefused, NodeUnreachable } from "../operator/answer-refused.ts";
import type { ClusterContents, ClusterHttp } from "../operator/cluster-http.ts";
import type { BackupSink } from "./backup-sink.ts";
import { retried } from "./retries.ts";

export interface BackupTotals {
  readonly shards: number;
  readonly keys: number;
  readonly bytes: number;
}

/** One backup in progress; its fields show its progress. */
export class BackupRun {
  shardsDone = 0;
  keys = 0;
  readonly #cluster: ClusterHttp;
  readonly #contents: ClusterContents;
  readonly #file: BackupSink;
  readonly #onRetry: (reason: string) => void;
  #spool = new HistorySpool(null);

  constructor(
    cluster: ClusterHttp,
    contents: ClusterContents,
    file: BackupSink,
    onRetry: (reason: string) => void,
  ) {
    this.#cluster = cluster;
    this.#contents = contents;
    this.#file = file;
    this.#onRetry = onRetry;
  }

  async run(): Promise<BackupTotals> {
    try {
      await retried(
        () => this.#download(),
        mayPass,
        (error) => this.#onRetry(reasonOf(error)),
      ).catch((error: unknown) => {
        if (error instanceof CommandFailed && !mayPass(error)) throw error;
        throw new CommandFailed(`the cluster cannot be read: ${reasonOf(error)}`, { cause: error });
      });
      return await this.#write(() => this.#spool.read());
    } finally {
      await this.#spool.close();
    }
  }

  async #download(): Promise<void> {
    const splitter = new FrameSplitter();
    await this.#spool.close();
    this.#spool = new HistorySpool(null);
    for await (const chunk of this.#cluster.backupCut()) {
      for (const frame of splitter.push(chunk)) {
        const item = isBatchFrame(frame) ? null : decodeItem(frame);
        if (item?.type === "failed") throw item.error;
        if (item?.type === "end") return;
        await this.#spool.add(frame).catch((cause: unknown) => {
          throw new CommandFailed(reasonOf(cause), { cause });
        });
      }
    }
    throw new NodeUnreachable(`${this.#cluster.address} ended the backup early`);
  }

  async #write(history: History): Promise<BackupTotals> {
    const { point } = await findRestorePoint(history);
    if (point === null) throw new CommandFailed(`${this.#cluster.address} sent no consistent state`);
    if (point.clusterId !== this.#contents.clusterId)
      throw new CommandFailed(
        `the backup started in cluster ${this.#contents.clusterId}, but ${this.#cluster.address} now belongs to ${point.clusterId}`,
      );
    const totals = { entries: 0, bytes: 0 };
    for await (const part of stateFile(history, point, (await loadKeyHash()).modulo, totals)) {
      await this.#file.write(part);
      this.keys = totals.entries;
      this.shardsDone = Math.floor(point.shardCount * Math.min(1, this.keys / (this.#contents.keys + 1)));
    }
    await this.#file.commit();
    this.shardsDone = point.shardCount;
    return { shards: point.shardCount, keys: totals.entries, bytes: totals.bytes };
  }
}

/** A failure that another try may not meet: of the way, or of the moment. */
function mayPass(error: unknown): boolean {
  if (error instanceof AnswerRefused) return error.retryable;
  if (error instanceof CremaError) {
    return error.retryable || error.code === "CREMA_CLOSED" || error.code === "CREMA_ABORTED";
  }
  return error instanceof NodeUnreachable;
}

/** What went wrong, for people. */
export function reasonOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}
