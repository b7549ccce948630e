/**
 * What only a leader knows. It is created at the election, never stored, and dropped when the leader steps
 * down.
 * @see Raft Figure 2, Volatile state on leaders
 */
import type { LogIndex, NodeId } from "../../foundation/base/ids.ts";
import { type Configuration, hasStandby, isMember } from "./configuration.ts";
import type { GrantedLeases } from "./leases/granted-leases.ts";
import type { RaftOptions } from "./options.ts";
import { Progress } from "./progress.ts";
import type { QuorumMeasure } from "./quorum.ts";
import { ReadRounds } from "./read-rounds.ts";

/** A running transfer of leadership. */
export interface Transfer {
  readonly to: NodeId;
  /** Given up at this tick. */
  readonly deadlineTick: number;
  /** The read leases are ended first, so that the successor need not wait for them. */
  awaitsLeases: boolean;
}

/** The leader's records of its members, with everything that is counted by majority. */
export class Leading {
  readonly self: NodeId;
  /** The no-op that opened the term. Once it is committed, so is everything before it. @see Raft §5.4.2, §8 */
  readonly termStart: LogIndex;
  readonly reads = new ReadRounds();
  /** All other nodes in the current configuration, and those that are leaving it. */
  readonly peers: Progress[] = [];
  /** Up to where this leader's own log is durable, which is what it may count for itself. */
  selfMatch: LogIndex;
  /** Followers may commit the entries up to here before this leader does. @see follower-commit.ts */
  offeredIndex = 0;
  transfer: Transfer | null = null;
  heartbeatElapsedTicks = 0;
  /** Heartbeats since something last happened. */
  idleHeartbeats = 0;
  /**
   * Something has to be sent at the next `ready()`: see {@link Progress.due}, {@link broadcastDue}, {@link
   * heartbeatDue}.
   */
  flushDue = true;
  /** Each peer gets what it lacks. */
  broadcastDue = true;
  heartbeatDue = false;
  /** The voter whose response completed the latest read round, unless a periodic heartbeat has been sent since. */
  confirmer: NodeId | null = null;
  /** This leader decides alone, and others hold the log, too. @see standby.ts */
  hasStandby = false;
  /** null until a read lease is requested or inherited. */
  leases: GrantedLeases | null = null;

  /** Log index up to which each voter is known to hold our log. */
  readonly matches: QuorumMeasure;
  /** The tick at which each voter last answered. */
  readonly contacts: QuorumMeasure;
  /** Latest read round each voter answered. */
  readonly rounds: QuorumMeasure;

  readonly #options: RaftOptions;
  readonly #byNode = new Map<NodeId, Progress>();
  #lastSession = 0;

  constructor(self: NodeId, options: RaftOptions, termStart: LogIndex, selfMatch: LogIndex) {
    this.self = self;
    this.termStart = termStart;
    this.selfMatch = selfMatch;
    this.#options = options;
    const byNode = this.#byNode;
    this.matches = {
      of: (node) => (node === self ? this.selfMatch : (byNode.get(node)?.match ?? 0)),
    };
    this.contacts = {
      of: (node) => (node === self ? Number.POSITIVE_INFINITY : (byNode.get(node)?.contactTick ?? 0)),
    };
    this.rounds = {
      of: (node) => (node === self ? Number.POSITIVE_INFINITY : (byNode.get(node)?.readRound ?? 0)),
    };
  }

  /** The peer's progress; undefined for this node and for non-members. */
  peer(node: NodeId): Progress | undefined {
    return this.#byNode.get(node);
  }

  /**
   * Adapts the records to `configuration`. New members are probed at `next`. Removed ones stay until they
   * know, so that they do not continue to campaign in a group that they have left.
   */
  reconfigure(configuration: Configuration, next: LogIndex, nowTick: number): void {
    this.#admit(configuration.voters, false, next, nowTick);
    this.#admit(configuration.votersOutgoing, false, next, nowTick);
    this.#admit(configuration.learners, true, next, nowTick);
    for (const peer of this.#byNode.values()) peer.departing = !isMember(configuration, peer.node);
    this.hasStandby = hasStandby(configuration);
    this.#listPeers();
  }

  /**
   * The member does not hold what it had acknowledged, because its disk lost it. Replication starts over at
   * `next`, with a new session. What was committed with its help stays committed: by its tombstone it votes
   * for nobody who lacks it.
   */
  reacquaint(peer: Progress, next: LogIndex): void {
    const { node, learner, contactTick, readRound } = peer;
    this.#lastSession++;
    const fresh = new Progress(node, this.#lastSession, next, contactTick, this.#options);
    fresh.learner = learner;
    fresh.readRound = readRound;
    this.#byNode.set(node, fresh);
    this.#listPeers();
    this.mark(fresh);
  }

  /** Forgets members that left. Their messages are ignored from now on. */
  dismiss(departed: (peer: Progress) => boolean): void {
    for (const peer of this.peers) if (peer.departing && departed(peer)) this.#byNode.delete(peer.node);
    if (this.#byNode.size < this.peers.length) this.#listPeers();
  }

  /** Every peer gets what it lacks at the next `ready()`. */
  markAll(): void {
    this.broadcastDue = true;
    this.flushDue = true;
  }

  mark(peer: Progress): void {
    peer.due = true;
    this.flushDue = true;
  }

  markHeartbeat(): void {
    this.heartbeatDue = true;
    this.flushDue = true;
  }

  #admit(nodes: readonly NodeId[], learner: boolean, next: LogIndex, nowTick: number): void {
    for (const node of nodes) {
      if (node === this.self) continue;
      let peer = this.#byNode.get(node);
      const isNew = peer === undefined || peer.departing;
      if (peer === undefined || peer.departing) {
        this.#lastSession++;
        peer = new Progress(node, this.#lastSession, next, nowTick, this.#options);
        this.#byNode.set(node, peer);
      }
      // A former voter counts as keeping up until its answers show otherwise.
      if (learner && !peer.learner && !isNew) peer.inStep = true;
      peer.learner = learner;
    }
  }

  #listPeers(): void {
    this.peers.length = 0;
    for (const peer of this.#byNode.values()) this.peers.push(peer);
  }
}
