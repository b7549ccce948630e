/** The cross-shard transactions of which a consumer has received, and not delivered, at least one piece. */
import type { ShardId } from "../../../foundation/base/ids.ts";
import { nameOfTransaction, type TransactionId } from "../../../storage/shard/transactions/transaction-id.ts";
import type { EntryFrame, RecordGroup, TransactionTag } from "../format/entry-frame.ts";
import type { ShardQueue } from "./shard-queue.ts";

export interface Part {
  readonly entry: EntryFrame;
  readonly group: RecordGroup;
  /** The part may be delivered once its shard has been delivered up to this sequence. */
  readonly after: number;
}

export interface OpenTransaction {
  readonly name: string;
  readonly decider: ShardId;
  /** The newest round of barriers that had begun when the first piece arrived. */
  readonly round: number;
  commit: { readonly sequence: number; readonly participants: readonly ShardId[] } | null;
  readonly parts: Map<ShardId, Part>;
}

export class OpenTransactions {
  readonly #byName = new Map<string, OpenTransaction>();

  get(tag: TransactionTag | null): OpenTransaction | undefined {
    return tag === null || tag.role === "prepare" ? undefined : this.#byName.get(nameOfTransaction(tag.id));
  }

  delete({ name }: OpenTransaction): void {
    this.#byName.delete(name);
  }

  /** Notes the pieces in the entry at position `at` of `queue`. */
  index(queue: ShardQueue, at: number, round: number): void {
    const entry = queue.entries[at] as EntryFrame;
    for (let place = at === 0 ? queue.offset : 0; place < entry.groups.length; place++) {
      const group = entry.groups[place] as RecordGroup;
      const { tag } = group;
      if (tag === null || tag.role === "prepare") continue;
      const name = nameOfTransaction(tag.id);
      if (tag.role === "part" && queue.early.has(name)) continue;
      const open = this.#byName.get(name) ?? {
        name,
        decider: tag.id.shard,
        round,
        commit: null,
        parts: new Map(),
      };
      this.#byName.set(name, open);
      if (tag.role === "commit") open.commit = { sequence: entry.sequence, participants: tag.participants };
      else open.parts.set(queue.shard, { entry, group, after: lastConflict(queue, at, place, tag.id) });
    }
  }
}

/**
 * The sequence of the newest queued group that the part at `place` of the entry at `at` must not overtake; 0 if there is none. That is
 * normally its own `prepare`, because its keys were locked from then on.
 */
function lastConflict({ entries }: ShardQueue, at: number, place: number, id: TransactionId): number {
  const { records } = (entries[at] as EntryFrame).groups[place] as RecordGroup;
  const keys = new Set<string>();
  let isShardWide = false;
  for (const record of records) {
    if ("key" in record) keys.add(record.key);
    else isShardWide ||= record.type !== "redis";
  }
  const conflicts = ({ tag, records }: RecordGroup): boolean =>
    (tag?.role === "prepare" && isSame(tag.id, id)) ||
    records.some(
      (record) => isShardWide || ("key" in record ? keys.has(record.key) : record.type !== "redis"),
    );
  for (let index = at; index >= 0; index--) {
    const { groups, sequence } = entries[index] as EntryFrame;
    for (let before = (index === at ? place : groups.length) - 1; before >= 0; before--)
      if (conflicts(groups[before] as RecordGroup)) return sequence;
  }
  return 0;
}

function isSame(one: TransactionId, other: TransactionId): boolean {
  return one.sequence === other.sequence && one.session === other.session && one.shard === other.shard;
}
