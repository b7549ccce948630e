/**
 * Keeps the machine time of the shards that this node leads in step with real time. A new leader advances its clock once, by the time that the
 * logged marks prove to have passed, and its first entries carry new marks.
 *
 * Invariant: the marks in a shard's state belong to the clock that made its newest stamp. A step taken later, or from older marks, would count
 * time twice for keys written in between.
 * @see docs/decisions/0007-machine-time.md
 */

import type { RaftGroup } from "../../../consensus/host/raft-group.ts";
import type { Configuration } from "../../../consensus/raft/configuration.ts";
import type { Member } from "../../../fleet/member/member.ts";
import { type NodeId, type ShardId, shardOfGroup } from "../../../foundation/base/ids.ts";
import { IDLE, SOON } from "../../../foundation/scheduler/tasks.ts";
import type { Rpc } from "../../../network/transport/rpc.ts";
import type { CacheMachine } from "../../../storage/shard/cache-machine.ts";
import type { Reply } from "../../../storage/shard/reply.ts";
import { CLOCK_MARKS_MAX, type ClockMarks } from "../../../storage/store/clock-marks.ts";
import type { ShardService } from "../shard-service.ts";
import { marksFrom, provenTime } from "./elapsed-time.ts";
import { PeerClocks, READING_FRESH_MS } from "./peer-clocks.ts";

/** A step stays this far behind the proven time, for the drift between two marks. */
const STEP_MARGIN_MS = 100;
/** The time for which a new leader waits for the clocks of other replicas, before it uses the readings that it has. */
const HOLD_MS_MAX = 2_000;
/** Marks that rest on an older reading are replaced as soon as a new one arrives. */
const READING_STALE_MS = 3 * READING_FRESH_MS;
/** Smaller clock steps are not logged. */
const LOGGED_STEP_MS_MIN = 5_000;
const IGNORE_OUTCOME = Object.freeze({ answered: () => {}, dropped: () => {} });

export interface ClockKeeper extends Pick<Member, "nodeId" | "boot" | "clock" | "tasks" | "log"> {
  readonly shards: ShardService;
}

/** One term in which this node leads a shard. */
interface Lead {
  readonly group: RaftGroup<Reply>;
  readonly term: number;
  /** The monotonic time at which the leader stops waiting for the clocks of other replicas. */
  readonly heldUntilMs: number;
  configuration: Configuration | null;
  /** The other replicas in `configuration` whose clocks are read for the marks. */
  witnesses: readonly NodeId[];
  /** Entries carry marks until the shard has applied some that were taken after this machine time. */
  outdatedAtMs: number;
  /** Witnesses of which the last marks had no recent reading. */
  missing: readonly NodeId[];
}

export class ShardClocks {
  readonly #node: ClockKeeper;
  readonly #peers: PeerClocks;
  readonly #leads = new Map<ShardId, Lead>();

  constructor(node: ClockKeeper, calls: Rpc) {
    this.#node = node;
    this.#peers = new PeerClocks(node.nodeId, node.boot, node.clock, calls);
    this.#peers.onReading = (peer) => this.#readingArrived(peer);
    node.shards.suspectedMs = (cache) => this.#suspectedMs(cache);
    node.tasks.add(() => this.#reconcile());
  }

  /** Starts a term in which this node leads `shard`. Must be called before the node stamps an entry. */
  beginLeading(shard: ShardId): void {
    const group = this.#node.shards.group(shard);
    if (group === undefined) return;
    const heldUntilMs = this.#node.clock.nowMs() + HOLD_MS_MAX;
    const lead: Lead = {
      group,
      term: group.raft.term,
      heldUntilMs,
      configuration: null,
      witnesses: [],
      outdatedAtMs: 0,
      missing: [],
    };
    this.#leads.set(shard, lead);
    this.#followConfiguration(lead);
    this.#settle(lead);
  }

  /** Returns the marks for the entries that this node proposes to `shard` now, or null if the logged marks suffice. */
  marksFor(shard: ShardId): ClockMarks | null {
    const lead = this.#leads.get(shard);
    if (lead === undefined) return null;
    this.#followConfiguration(lead);
    const logged = this.#cacheOf(lead)?.clockMarks ?? null;
    const machineMs = lead.group.machineClock.nowMs();
    if (logged !== null && logged.atMs > lead.outdatedAtMs && machineMs - logged.atMs < READING_FRESH_MS)
      return null;
    this.#peers.refresh(lead.witnesses);
    const readings = this.#peers.readings(lead.witnesses);
    const nowMs = this.#node.clock.nowMs();
    const recent = readings.filter(({ askedMs }) => nowMs - askedMs < READING_STALE_MS);
    lead.missing = lead.witnesses.filter((witness) => !recent.some(({ node }) => node === witness));
    return marksFrom(readings, machineMs, nowMs);
  }

  /**
   * Returns the machine time by this node's wall clock, if `cache` has no marks of this process; otherwise null. One wall clock proves nothing,
   * but a key that has expired by it should not be served without asking the leader.
   */
  #suspectedMs(cache: CacheMachine): number | null {
    const { nodeId, boot, clock } = this.#node;
    for (const mark of cache.clockMarks?.nodes ?? [])
      if (mark.node === nodeId && mark.boot !== boot) return clock.wallMs() + mark.wallOffsetMs;
    return null;
  }

  /** Forgets ended terms, ends overdue holds and follows configurations. Returns the delay until its next run. */
  #reconcile(): number {
    let delayMs = IDLE;
    for (const [shard, lead] of this.#leads) {
      if (!isCurrent(lead)) this.#leads.delete(shard);
      else if (lead.group.machineClock.isHeld) this.#settle(lead);
      else this.#followConfiguration(lead);
      if (lead.group.machineClock.isHeld) delayMs = SOON;
    }
    return delayMs;
  }

  /** Steps the clock of a new leader, or holds the shard while further readings may change the step. */
  #settle(lead: Lead): void {
    const { group } = lead;
    const cache = this.#cacheOf(lead);
    const marks = cache?.clockMarks ?? null;
    if (marks !== null && hasDeadlines(cache)) {
      const marked = marks.nodes.map(({ node }) => node);
      const nowMs = this.#node.clock.nowMs();
      const readings = this.#peers.readings(marked);
      const { machineMs, isFinal } = provenTime(
        marks,
        readings,
        nowMs,
        group.raft.configuration.voters.length,
      );
      // Marked nodes that have left the group may be gone for good.
      const awaited = marked.filter(
        (node) => lead.witnesses.includes(node) && !readings.some((each) => each.node === node),
      );
      const needsNobody = group.raft.configuration.voters.length === 1;
      if (!isFinal && !needsNobody && awaited.length > 0 && nowMs < lead.heldUntilMs) {
        group.machineClock.isHeld = true;
        this.#peers.refresh(awaited);
        return;
      }
      if (machineMs !== null)
        this.#step(lead, Math.floor(machineMs - STEP_MARGIN_MS - group.machineClock.nowMs()));
    }
    lead.outdatedAtMs = group.machineClock.nowMs();
    if (group.machineClock.isHeld) group.releaseClock();
    this.#node.tasks.wake();
  }

  #step(lead: Lead, byMs: number): void {
    if (byMs <= 0) return;
    lead.group.machineClock.step(byMs);
    this.#publish(lead);
    if (byMs < LOGGED_STEP_MS_MIN) return;
    const shard = shardOfGroup(lead.group.id);
    this.#node.log(
      "info",
      `clock of shard ${shard} advanced by ${(byMs / 1_000).toFixed(1)} s to cover the time without a leader`,
    );
  }

  #readingArrived(peer: NodeId): void {
    for (const lead of this.#leads.values()) {
      if (!isCurrent(lead) || !lead.witnesses.includes(peer)) continue;
      if (lead.group.machineClock.isHeld) {
        this.#settle(lead);
      } else if (lead.missing.includes(peer)) {
        lead.missing = [];
        this.#renewMarks(lead);
      }
    }
  }

  #followConfiguration(lead: Lead): void {
    const { configuration } = lead.group.raft;
    if (configuration === lead.configuration) return;
    const isUnmarked = this.#cacheOf(lead)?.clockMarks === null;
    const before = lead.witnesses;
    const { voters, votersOutgoing, learners } = configuration;
    const others = [...new Set([...voters, ...votersOutgoing, ...learners])].filter(
      (node) => node !== this.#node.nodeId,
    );
    const isFirst = lead.configuration === null;
    lead.configuration = configuration;
    lead.witnesses = others.slice(0, CLOCK_MARKS_MAX - 1);
    this.#peers.refresh(lead.witnesses);
    if (isUnmarked || (!isFirst && lead.witnesses.some((node) => !before.includes(node))))
      this.#renewMarks(lead);
  }

  #renewMarks(lead: Lead): void {
    lead.outdatedAtMs = lead.group.machineClock.nowMs();
    if (hasDeadlines(this.#cacheOf(lead))) this.#publish(lead);
  }

  /** Proposes an entry that changes no key, so that the replicas learn the leader's time and marks. If it is lost, so is the leadership. */
  #publish({ group }: Lead): void {
    this.#node.shards.removeExpired(group, [], IGNORE_OUTCOME);
  }

  #cacheOf({ group }: Lead): CacheMachine | undefined {
    return this.#node.shards.machine(shardOfGroup(group.id))?.cache;
  }
}

/** Whether time without a leader matters to the shard. The TTLs of a prepared part already run, although its keys do not exist yet. */
function hasDeadlines(cache: CacheMachine | undefined): boolean {
  return cache?.nextExpiryMs() !== null || cache.transactions.heldSince(Number.POSITIVE_INFINITY).length > 0;
}

function isCurrent({ group, term }: Lead): boolean {
  return group.isLeader && group.raft.term === term && !group.isHalted;
}
