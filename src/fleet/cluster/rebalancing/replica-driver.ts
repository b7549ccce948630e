/**
 * Moves the replicas of every group led by this node towards what the cluster map wants, one step at a time:
 * learner -> caught up -> one joint change -> leave. What the next step is, `shard-steps.ts` decides; here it is asked
 * whenever something changed, and again every beat until there is nothing to do.
 */

import type { MultiRaft } from "../../../consensus/host/multi-raft.ts";
import type { RaftGroup } from "../../../consensus/host/raft-group.ts";
import { type BootNonce, type GroupId, type NodeId, SYSTEM_GROUP } from "../../../foundation/base/ids.ts";
import type { Clock } from "../../../foundation/ports/clock.ts";
import { SOON, type Tasks } from "../../../foundation/scheduler/tasks.ts";
import type { Rpc } from "../../../network/transport/rpc.ts";
import { ExitNotices } from "./exit-notices.ts";
import type { GroupGoal } from "./group-goal.ts";
import { LeadershipRamp } from "./leadership-ramp.ts";
import { nextShardStep } from "./shard-steps.ts";

/**
 * After a transfer that did not take, the next one waits this long: meanwhile the group could not be written to. Twice as long each
 * time that leadership came back from the same node at once, up to the maximum: that one reaches its leader, but no majority.
 */
const TRANSFER_PAUSE_MIN_MS = 3_000;
const TRANSFER_PAUSE_MAX_MS = 60_000;
interface Offer {
  readonly to: NodeId;
  readonly term: number;
  readonly atMs: number;
  readonly pauseMs: number;
}

/** How often every led group is looked at, whatever happened: nothing depends on an event being seen. */
const ROUND_MS = 2_000;

export interface ReplicaDriverParts {
  readonly self: NodeId;
  readonly groups: MultiRaft;
  readonly clock: Clock;
  readonly tasks: Tasks;
  readonly calls: Rpc;
  /** What the map wants of `group` and how its members are; null when the map of today is not known. */
  readonly situation: (group: GroupId) => GroupGoal | null;
  /** Of the process that gossip knows under this id. */
  readonly bootOf: (node: NodeId) => BootNonce | undefined;
  /** A step was taken or refused, for the log. */
  readonly onStep: (group: GroupId, text: string) => void;
}

export class ReplicaDriver {
  readonly #parts: ReplicaDriverParts;
  readonly #unsettled = new Set<GroupId>();
  /** How leadership of a group was last offered away. */
  readonly #offers = new Map<GroupId, Offer>();
  readonly #ramp: LeadershipRamp;
  #lastRoundMs = 0;
  readonly exits: ExitNotices;
  readonly counters = { steps: 0, transfers: 0, refused: 0 };

  constructor(parts: ReplicaDriverParts) {
    this.#parts = parts;
    this.#ramp = new LeadershipRamp(parts.bootOf);
    this.exits = new ExitNotices(parts.self, parts, () => this.lookAtAll());
    parts.tasks.add(() => this.#beat());
  }

  /** Something about `group` changed. */
  look(group: GroupId): void {
    this.#unsettled.add(group);
    this.#parts.tasks.wake();
  }

  lookAtAll(): void {
    this.#markLedGroups();
    this.#parts.tasks.wake();
  }

  #markLedGroups(): void {
    for (const group of this.#parts.groups.groups()) if (group.isLeader) this.#unsettled.add(group.id);
  }

  #beat(): number {
    const nowMs = this.#parts.clock.nowMs();
    if (nowMs - this.#lastRoundMs >= ROUND_MS) {
      this.#lastRoundMs = nowMs;
      this.#markLedGroups();
    }
    for (const id of this.#unsettled) {
      const group = this.#parts.groups.get(id);
      if (group === undefined || !group.isReadyLeader || this.#step(group)) this.#unsettled.delete(id);
    }
    return this.#unsettled.size > 0 ? SOON : this.#lastRoundMs + ROUND_MS - nowMs;
  }

  /** Takes the next step of one group; true when there is none. */
  #step(group: RaftGroup<unknown>): boolean {
    const wish = this.#parts.situation(group.id);
    if (wish === null || this.#parts.groups.splits.awaitsChild(group.id)) return false;
    // A reluctant node ignores timeout-now, so writes would be held until the transfer times out.
    if (group.raft.abortTransferIf((target) => wish.memberStates.get(target) === "reluctant"))
      this.#parts.groups.markDirty(group.id);
    const status = group.raft.status();
    const { self, clock } = this.#parts;
    this.#ramp.observe(group.id, status.lastIndex, clock.nowMs());
    const step = nextShardStep({
      self,
      configuration: status.configuration,
      progress: status.progress,
      lastIndex: status.lastIndex,
      commit: status.commit,
      transferee: status.transferee,
      exiting: this.exits,
      hasLongCopy: group.lagging.hasLongCopy,
      ...wish,
    });
    switch (step.type) {
      case "none":
        return true;
      case "wait":
        return false;
      case "propose": {
        const result = group.raft.proposeMembership(step.change);
        this.counters[result.type === "proposed" ? "steps" : "refused"]++;
        this.#parts.onStep(
          group.id,
          `${JSON.stringify(step.change)}: ${result.type === "refused" ? result.reason : result.type}`,
        );
        this.#parts.groups.markDirty(group.id);
        return false;
      }
      case "transfer": {
        const isFit = wish.memberStates.get(self) === "alive" && !wish.leaderRank?.(self);
        const isForBalance = wish.wanted.includes(self) && isFit;
        if (isForBalance && wish.keepsLeader === true && step.to === wish.wanted[0]) return true;
        if (isForBalance && this.#ramp.delays(group.id, step.to, clock.nowMs(), this.#isLoading(step.to)))
          return false;
        const offer = this.#nextOffer(group.id, step.to, status.term);
        if (offer === null) return false;
        this.#offers.set(group.id, offer);
        const result = group.raft.transferLeader(step.to);
        if (result.type === "started") this.counters.transfers++;
        this.#parts.onStep(group.id, `transfer to ${step.to}: ${result.type}`);
        this.#parts.groups.markDirty(group.id);
        return false;
      }
    }
  }

  /** Whether `node` is a learner in a shard of this node. The standby of a pair stays a learner, and does not count. */
  #isLoading(node: NodeId): boolean {
    for (const { id, raft } of this.#parts.groups.groups()) {
      const { voters, learners } = raft.configuration;
      if (id !== SYSTEM_GROUP && voters.length > 1 && learners.includes(node)) return true;
    }
    return false;
  }

  /** null while the last one is too recent. */
  #nextOffer(group: GroupId, to: NodeId, term: number): Offer | null {
    const nowMs = this.#parts.clock.nowMs();
    const last = this.#offers.get(group);
    if (last === undefined || (last.to !== to && last.term !== term))
      return { to, term, atMs: nowMs, pauseMs: TRANSFER_PAUSE_MIN_MS };
    const agoMs = nowMs - last.atMs;
    if (agoMs < last.pauseMs) return null;
    const cameBack = last.to === to && last.term !== term && agoMs < 2 * last.pauseMs;
    const pauseMs = cameBack ? Math.min(2 * last.pauseMs, TRANSFER_PAUSE_MAX_MS) : TRANSFER_PAUSE_MIN_MS;
    return { to, term, atMs: nowMs, pauseMs };
  }
}
