/**
 * What happens to the keys of each snapshot in a history. A span is one shard from its snapshot, or from a split, up to its next split or
 * snapshot. A key passes through one span for each split, so a flush or a new snapshot of one half leaves the other half alone.
 */
import type { ShardId } from "../../base/ids.ts";
import { childrenOf } from "../../placement/shard-tree.ts";
import type { ChangeRecord, SplitRecord } from "../../shard/changes/change-record.ts";

export class Span {
  /** The keys that commits change. */
  readonly keys = new Set<string>();
  /** null stands for all databases. */
  readonly cleared = new Set<number | null>();
  /** A later snapshot replaces all its keys. */
  isReplaced = false;
  /** The split that ends it, and the spans of the parent and its children after that. */
  split: { readonly record: SplitRecord; readonly heirs: ReadonlyMap<ShardId, Span> } | null = null;
}

export class ShardSpans {
  /** The span that each `snapshot-begin` opens, in the order of the history. */
  readonly snapshots: Span[] = [];
  /** By shard, its latest span. */
  readonly latest = new Map<ShardId, Span>();

  beginSnapshot(shard: ShardId): void {
    const replaced = this.latest.get(shard);
    if (replaced !== undefined) {
      replaced.isReplaced = true;
      replaced.keys.clear();
    }
    const span = new Span();
    this.snapshots.push(span);
    this.latest.set(shard, span);
  }

  /** `record` is from a commit. */
  note(record: ChangeRecord): void {
    const span = this.latest.get(record.shard);
    if (span === undefined) return;
    if (record.type === "clear") span.cleared.add(record.database);
    else if (record.type === "split") this.#split(span, record);
    else if ("key" in record) span.keys.add(record.key);
  }

  #split(span: Span, record: SplitRecord): void {
    const { shard, formerCount, placement } = record;
    const heirs = [shard, ...childrenOf(shard, formerCount, placement.shardCount)];
    span.split = { record, heirs: new Map(heirs.map((heir) => [heir, new Span()])) };
    for (const [heir, next] of span.split.heirs) this.latest.set(heir, next);
  }
}
