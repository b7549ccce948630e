/** The feed of `redis-cli --rdb`. No changes follow its file, so the file itself has to be one consistent cut. */
import { setImmediate as nextTurn } from "node:timers/promises";
import { assert } from "../../foundation/base/assert.ts";
import { type BackupNode, readShards } from "../../streams/backup/cut.ts";
import { encodeItem } from "../../streams/backup/history/history-item.ts";
import { rdbState } from "../../streams/backup/history/rdb-state.ts";
import { findRestorePoint } from "../../streams/backup/history/restore-point.ts";
import type { Feed, FeedOptions } from "../../streams/changes/redis-feed/feed.ts";

export class CutFeed implements Feed {
  isOpen = true;
  readonly #node: BackupNode;
  readonly #options: FeedOptions;

  constructor(node: BackupNode, options: FeedOptions) {
    this.#node = node;
    this.#options = options;
  }

  async *file(): AsyncGenerator<string, void> {
    try {
      for await (const text of this.#pieces()) {
        // An incomplete file must not get its end marker.
        if (!this.isOpen) return;
        if (text !== "") yield await nextTurn(text);
      }
    } catch (error) {
      if (!this.isOpen) return;
      this.close();
      this.#options.onFailed(error instanceof Error ? error : new Error(String(error)));
    }
  }

  async *effects(): AsyncGenerator<Uint8Array, void> {}

  close(): void {
    this.isOpen = false;
  }

  async *#pieces(): AsyncGenerator<string, void> {
    const node = this.#node;
    const spool = new (await import("../../streams/buckets/history-spool.ts")).HistorySpool();
    try {
      // The rights of a replica do not include slowing the writers.
      for await (const item of readShards(node, { pacesWriters: false })) {
        await spool.add(encodeItem(item));
        yield "";
      }
      const { point } = await findRestorePoint(() => spool.read());
      assert(point !== null, "a cut ends with a consistent batch");
      yield* rdbState(() => spool.read(), point, node.changes.hashModulo);
    } finally {
      await spool.close();
    }
  }
}
