/**
 * A linearizable read misses nothing that was committed when it was asked, at whichever replica that was known, in the
 * leader's own past or on the other side of a partition. Told by the index at which the core grants it. Replica reads leave no
 * trace in the core, so for them every deposed leader is asked what it would confirm once its successor has committed more.
 * Likewise, every holder of a valid read lease must have what any replica commits.
 * @see Raft §8, Raft dissertation §6.4
 */
import type { RaftGroup } from "../../consensus/host/raft-group.ts";
import type { Raft } from "../../consensus/raft/raft.ts";
import type { Ready } from "../../consensus/raft/ready.ts";
import type { Life } from "../life.ts";
import type { Checker, CheckerContext } from "./checker.ts";
import { PerGroup, PerReplica } from "./per-replica.ts";

/** All replicas of one group that live, and what the others knew. */
interface Knowledge {
  readonly replicas: Set<Raft>;
  /** The highest commit index of replicas that are gone. */
  committed: number;
}

interface Reads {
  readonly knowledge: Knowledge;
  readonly raft: Raft;
  /** By context: the index that the grant must reach. */
  readonly asked: Map<number, number>;
}

export class FreshReads implements Checker {
  readonly name = "fresh-reads";
  readonly #context: CheckerContext;
  readonly #knowledge = new PerGroup<Knowledge>(() => ({ replicas: new Set(), committed: 0 }));
  readonly #reads = new PerReplica<Reads>();

  constructor(context: CheckerContext) {
    this.#context = context;
  }

  opened(life: Life, { id, raft }: RaftGroup<unknown>): void {
    const knowledge = this.#knowledge.of(life, { id, raft });
    knowledge.replicas.add(raft);
    this.#reads.set(life, id, { knowledge, raft, asked: new Map() });
  }

  readAsked(life: Life, group: RaftGroup<unknown>, context: number): void {
    const reads = this.#reads.get(life, group.id);
    if (reads === undefined) return;
    const { knowledge } = reads;
    for (const { commit } of knowledge.replicas) {
      if (commit > knowledge.committed) knowledge.committed = commit;
    }
    reads.asked.set(context, knowledge.committed);
  }

  ready(life: Life, group: RaftGroup<unknown>, ready: Ready): void {
    if (group.raft.role === "leader") this.#checkDeposedLeaders(life, group);
    if (group.raft.role === "leader" || ready.committed.length > 0) this.#checkHolders(life, group);
    if (group.raft.role === "follower" && ready.committed.length > 0) this.#checkOwnLeader(life, group);
    if (ready.reads.length === 0 && ready.readsLost.length === 0) return;
    const asked = this.#reads.get(life, group.id)?.asked;
    if (asked === undefined) return;
    for (const { context, index } of ready.reads) {
      const needed = asked.get(context);
      if (needed !== undefined && index < needed) {
        const found = { group: group.id, grantedAt: index, committedWhenAsked: needed };
        this.#context.report("a linearizable read sees all that was committed before it", found, [life]);
      }
      asked.delete(context);
    }
    for (const context of ready.readsLost) asked.delete(context);
  }

  removed(life: Life, group: RaftGroup<unknown>): void {
    this.#gone(this.#reads.get(life, group.id));
    this.#reads.delete(life, group.id);
  }

  failed(life: Life, group: RaftGroup<unknown>): void {
    this.removed(life, group);
  }

  ended(life: Life): void {
    for (const reads of this.#reads.ofLife(life)) this.#gone(reads);
    this.#reads.dropLife(life);
  }

  #checkDeposedLeaders(life: Life, { id, raft: leader }: RaftGroup<unknown>): void {
    const replicas = this.#reads.get(life, id)?.knowledge.replicas ?? [];
    for (const deposed of replicas) {
      if (deposed.role !== "leader" || deposed.term >= leader.term) continue;
      for (const { self: voter, term } of replicas) {
        const index = deposed.readIndexWith(voter, term);
        if (index === null || index >= leader.commit) continue;
        const found = {
          group: id,
          deposed: deposed.self,
          voter,
          confirmedAt: index,
          committed: leader.commit,
        };
        this.#context.report("a deposed leader confirms no stale replica read", found, [life]);
      }
    }
  }

  /** A follower may commit before its leader does, so the leader's read index must cover that. */
  #checkOwnLeader(life: Life, { id, raft: follower }: RaftGroup<unknown>): void {
    for (const replica of this.#reads.get(life, id)?.knowledge.replicas ?? []) {
      const index = replica.readIndexWith(follower.self, follower.term);
      if (index === null || index >= follower.commit) continue;
      const found = { group: id, confirmedAt: index, committed: follower.commit };
      this.#context.report("a replica read sees what a follower has committed", found, [life]);
    }
  }

  #checkHolders(life: Life, { id, raft }: RaftGroup<unknown>): void {
    const { commit } = raft;
    for (const holder of this.#reads.get(life, id)?.knowledge.replicas ?? []) {
      if (holder.commit >= commit || !holder.hasLease) continue;
      if (holder.visibleIndex >= commit && holder.termAt(commit) === raft.termAt(commit)) continue;
      const found = { group: id, holder: holder.self, lastIndex: holder.lastIndex, committed: commit };
      this.#context.report("the holder of a read lease has every committed entry", found, [life]);
    }
  }

  #gone(reads: Reads | undefined): void {
    if (reads === undefined) return;
    const { knowledge, raft } = reads;
    knowledge.committed = Math.max(knowledge.committed, raft.commit);
    knowledge.replicas.delete(raft);
  }
}
