/** Watchers of releases before 0.5.0 cannot follow a merge, and those before 0.3.0 no split either. Their watches end as compacted. */
import { SINCE } from "../../../foundation/base/cluster-version.ts";
import type { CacheMachine } from "../../../storage/shard/cache-machine.ts";
import type { SourceState } from "../watch-frames.ts";

/** Whether a watcher that speaks `protocol` can continue after the split or merge that has led to `state`. */
export function followsLayout(protocol: number, { halvings }: SourceState): boolean {
  return protocol >= (halvings > 0 ? SINCE.shardMerges : SINCE.shardSplits);
}

/** Whether a watcher that resumes at revision `next`, or starts anew if it is 0, would meet a split or merge that it cannot follow. */
export function missesLayout(protocol: number, next: number, { splitter, merger }: CacheMachine): boolean {
  if (protocol >= SINCE.shardMerges) return false;
  const isAhead = ({ revision }: { readonly revision: number }): boolean =>
    next !== 0 && revision >= next - 1;
  if (merger.state.isRetired || merger.state.past.some(isAhead)) return true;
  return protocol < SINCE.shardSplits && splitter.state.past.some(isAhead);
}

/** Returns `state` without what a watcher that speaks `protocol` cannot read. */
export function readableState(protocol: number, state: SourceState): SourceState {
  if (protocol >= SINCE.shardMerges) return state;
  const splits = protocol >= SINCE.shardSplits ? state.splits : [];
  return { revision: state.revision, splits, halvings: 0, merges: [] };
}
