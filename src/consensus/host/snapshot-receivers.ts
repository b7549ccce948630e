/**
 * The members for which a leader keeps more of its log than usual. The receiver of a snapshot needs every entry that was written during the
 * transfer, and fetches them only after it. If they were cut at that moment, it would need another snapshot, and so on without end.
 */
import type { LogIndex, NodeId } from "../../foundation/base/ids.ts";
import type { Raft } from "../raft/raft.ts";

export class SnapshotReceivers {
  /** The index after which each receiver needs the log. */
  readonly positions = new Map<NodeId, LogIndex>();
  readonly #catchingUp = new Set<NodeId>();

  started(node: NodeId, index: LogIndex): void {
    this.positions.set(node, index);
    this.#catchingUp.delete(node);
  }

  finished(node: NodeId, isDelivered: boolean): void {
    if (isDelivered && this.positions.has(node)) this.#catchingUp.add(node);
    else this.#remove(node);
  }

  /** Advances the receivers that have their snapshot. Removes those that have caught up or left, and those whose entries were cut anyway. */
  update(raft: Pick<Raft, "applied" | "firstIndex" | "matchOf">): void {
    if (this.#catchingUp.size === 0) return;
    for (const node of this.#catchingUp) {
      const match = raft.matchOf(node);
      const position = this.positions.get(node) as LogIndex;
      if (match === null || match >= raft.applied || Math.max(match, position) + 1 < raft.firstIndex)
        this.#remove(node);
      else if (match > position) this.positions.set(node, match);
    }
  }

  #remove(node: NodeId): void {
    this.positions.delete(node);
    this.#catchingUp.delete(node);
  }
}
