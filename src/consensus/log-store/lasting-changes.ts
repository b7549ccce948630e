/**
 * What a store keeps for good before it confirms it, whatever it does with the rest: votes and terms, who is a member, the system group
 * with its map of the cluster, what a node remembers of itself. With `--fsync interval` or `never` a loss of power may cost the last writes
 * to shards; it must not cost the order in which leaders follow each other, or two of them could lead in one term.
 */
import { type GroupId, type NodeId, SYSTEM_GROUP, type Term } from "../../foundation/base/ids.ts";
import type { GroupChange, StoreChange } from "./store-record.ts";

/** What a replica has promised to candidates. */
export interface Vote {
  readonly term: Term;
  readonly vote: NodeId | null;
}

export type Votes = ReadonlyMap<GroupId, Vote>;

/** Whether one of `changes` must be synced, with all before it. Rare: a node starts, a configuration or the map changes. */
export function mustLast(changes: readonly StoreChange[]): boolean {
  return changes.some((change) => {
    // Without its newest checkpoint a group has the one before, with a longer log.
    if (change.type === "checkpoint") return false;
    return change.type !== "group" || change.base !== null || hasLastingEntries(change);
  });
}

function hasLastingEntries({ group, entries }: GroupChange): boolean {
  if (group === SYSTEM_GROUP) return entries.length > 0;
  return entries.some(({ kind }) => kind === "membership");
}

/** Finds terms and votes among changes that mostly have none: a hard state comes with every commit index. */
export class NewVotes {
  readonly #known = new Map<GroupId, Vote>();

  /** Those of `changes`, which are given to the store now; null when there are none. */
  among(changes: readonly StoreChange[]): Votes | null {
    let found: Map<GroupId, Vote> | null = null;
    for (const change of changes) {
      if (change.type !== "group" || change.hardState === null) continue;
      const { term, vote } = change.hardState;
      const known = this.#known.get(change.group);
      if (known?.term === term && known.vote === vote) continue;
      found ??= new Map();
      found.set(change.group, { term, vote });
      this.#known.set(change.group, { term, vote });
    }
    return found;
  }
}
