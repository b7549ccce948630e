/**
 * The state of one replica, and the only ways to change it. The rules of the protocol are in the files beside
 * this one (`election`, `following`, `replication`, ...). All their changes go through here, where the
 * invariants are checked: term, vote and commit index never go back, there is one vote per term, and
 * `applied <= commit <= lastIndex`.
 * @see Raft Figure 2, State
 */
import { assert, brokenInvariant } from "../../foundation/base/assert.ts";
import {
  type LogIndex,
  logIndex,
  type NodeId,
  type Term,
  term as toTerm,
} from "../../foundation/base/ids.ts";
import type { Random } from "../../foundation/base/random.ts";
import { type Configuration, differInLeasesOnly, isVoter } from "./configuration.ts";
import { ConfigurationHistory } from "./configuration-history.ts";
import type { Entry } from "./entry.ts";
import { Leading } from "./leading.ts";
import { GrantedLeases } from "./leases/granted-leases.ts";
import { HeldLease } from "./leases/held-lease.ts";
import type { LeaseHost } from "./leases/lease-host.ts";
import { isAtLeast, RaftLog } from "./log.ts";
import type { CommitOffer, RaftMessage, SnapshotMetadata } from "./messages.ts";
import type { RaftOptions } from "./options.ts";
import { Outbox } from "./outbox.ts";
import { Persistence } from "./persistence.ts";
import type { HardState, ReadGrant, Role } from "./ready.ts";
import { startingVote, type Tombstone } from "./tombstone.ts";

/** The number of elections with a shorter timeout. */
const SHORT_ELECTIONS = 2;

/** What a replica starts from. */
export interface RaftStart {
  readonly self: NodeId;
  readonly options: RaftOptions;
  /** Used only for random election timeouts. */
  readonly random: Random;
  /** The state machine already holds everything up to `index`. */
  readonly base: {
    readonly index: LogIndex;
    readonly term: Term;
    readonly configuration: Configuration;
  };
  /** `{ term: 0, vote: null, commit: base.index }` for a fresh replica. */
  readonly hardState: HardState;
  /** The durable entries after the base. */
  readonly entries: readonly Entry[];
  /** The tombstone of an earlier replica of this group on this node. */
  readonly tombstone?: Tombstone | null;
  /** Required on every replica of a group in which any replica may grant read leases. */
  readonly leaseHost?: LeaseHost;
  /** Whether this replica may send commit offers while it leads. By default it never does. */
  readonly offersCommits?: () => boolean;
}

/** One replica. */
export class RaftState {
  readonly self: NodeId;
  readonly options: RaftOptions;
  readonly log: RaftLog;
  readonly configurations: ConfigurationHistory;
  readonly outbox = new Outbox();
  readonly persistence: Persistence;
  /** null in a group without read leases. */
  readonly lease: HeldLease | null;
  readonly offersCommits: () => boolean;

  readonly term: Term;
  readonly vote: NodeId | null;
  readonly role: Role = "follower";
  readonly leader: NodeId | null = null;
  /** The leader's records of its members; null unless this replica leads. */
  readonly leading: Leading | null = null;
  readonly commit: LogIndex;
  readonly applied: LogIndex;
  /** This object, for the methods that change the fields above. The rules of the protocol can only read those fields. */
  readonly #writable: { -readonly [Field in keyof RaftState]: RaftState[Field] } = this;
  readonly #random: Random;

  /** Committed entries up to here have been returned to the host. */
  handedOut: LogIndex;
  /** See `tombstone.ts`; null once our own log has reached it. */
  tombstone: Tombstone | null;
  /** Ticks counted by this replica; it stands still while quiesced. */
  tick = 0;
  /** Ticks since the last message of the leader, the last granted vote or the start of the last election. */
  electionElapsedTicks = 0;
  /** After this many ticks an election starts. */
  electionWaitTicks = 0;
  /** Elections that this replica has started since it last heard a leader, or voted for another candidate. */
  #electionsBegun = 0;
  /** Nothing is sent and no time passes until something happens. */
  quiesced = false;
  /** Answers to our (pre-)candidacy. */
  readonly votes = new Map<NodeId, boolean>();
  /** The receipt that makes our vote for ourselves durable; 0 if there is none to wait for. */
  ownVoteReceipt = 0;
  /** The leader asked for this candidacy, so voters that still hear it may vote, too. */
  handedOver = false;
  /** A transfer began the election that this replica is waiting for. Only health checks depend on it. */
  inTransferElection = false;
  /** The latest offer of a leader. @see follower-commit.ts */
  commitOffer: CommitOffer | null = null;

  readsGranted: ReadGrant[] = [];
  readsLost: number[] = [];
  snapshotsWanted: NodeId[] = [];
  leadershipChanged = false;
  configurationChanged = false;

  constructor(start: RaftStart) {
    this.self = start.self;
    this.options = start.options;
    this.#random = start.random;
    this.log = new RaftLog(start.base.index, start.base.term);
    this.configurations = new ConfigurationHistory(start.base.index, start.base.configuration);
    for (const entry of start.entries) {
      this.log.append(entry);
      if (entry.kind === "membership") this.configurations.append(entry.index, entry.configuration);
    }
    this.persistence = new Persistence(this.log);
    this.lease = start.leaseHost === undefined ? null : new HeldLease(start.leaseHost, this);
    this.offersCommits = start.offersCommits ?? (() => false);
    this.tombstone = start.tombstone ?? null;
    const { term, vote } = startingVote(start.hardState, this.tombstone);
    this.settleTombstone();
    this.term = term;
    this.vote = vote;
    if (term !== start.hardState.term || vote !== start.hardState.vote) this.persistence.voteChanged();
    this.commit = logIndex(Math.max(start.hardState.commit, start.base.index));
    this.applied = start.base.index;
    this.handedOut = start.base.index;
    assert(this.commit <= this.log.lastIndex, "the log reaches the stored commit index", {
      commit: this.commit,
      lastIndex: this.log.lastIndex,
    });
    assert(this.log.lastTerm <= this.term, "no entry is of a later term than the stored one", {
      lastTerm: this.log.lastTerm,
      term: this.term,
    });
    this.restartElectionTimer();
  }

  get configuration(): Configuration {
    return this.configurations.current;
  }

  /**
   * Whether this replica may campaign. It must be a voter of the current configuration, or of the committed
   * one while the current one is not known to be committed. The latter matters for a removed replica: it may
   * be the only one that holds the removing entry, and so refuse its vote to all others. Then it must lead
   * once more, without counting itself, to finish its own removal. Learners, strangers, replicas without a
   * configuration, and those that have not reached their tombstone never campaign. @see Raft dissertation
   * §4.2.2
   */
  get promotable(): boolean {
    const { configurations } = this;
    if (this.tombstone !== null) return false;
    if (isVoter(configurations.current, this.self)) return true;
    return configurations.currentIndex > this.commit && isVoter(configurations.at(this.commit), this.self);
  }

  /**
   * A live leader is known, so votes are refused. Otherwise a node that merely lost its own link could depose
   * the leader.
   * @see Raft §6, Raft dissertation §4.2.3
   */
  get hasLiveLeader(): boolean {
    if (this.role === "leader") return true;
    return this.leader !== null && this.electionElapsedTicks < this.options.electionTimeoutTicks;
  }

  /** Whether some replica may hold a read lease: the log has allowed leases, and their end is not known to be committed. */
  get mayHaveLeases(): boolean {
    return this.configurations.hasLeasesFrom(this.commit);
  }

  /** Queues a message that promises nothing. */
  send(message: RaftMessage): void {
    this.outbox.send(message);
  }

  /** Queues a message that promises the current term, vote and log. It leaves once they are durable. */
  promise(message: RaftMessage): void {
    this.outbox.hold(message, this.persistence.receiptToAwait);
  }

  /** Follows `leader` (or nobody yet) in `term`. Also how a leader or candidate steps down. */
  becomeFollower(term: Term, leader: NodeId | null): void {
    assert(term >= this.term, "a term never goes back", { from: this.term, to: term });
    if (term > this.term) this.#enterTerm(term, null);
    this.#take("follower", leader);
    this.restartElectionTimer();
  }

  /** Asks whether an election could be won. Changes neither term nor vote. @see Raft dissertation §9.6 */
  becomePreCandidate(): void {
    assert(this.role !== "leader", "a leader does not campaign");
    this.#take("pre-candidate", null);
    this.#electionsBegun++;
    this.waitForElection();
  }

  /** Enters a new term and votes for itself. @see Raft §5.2 */
  becomeCandidate(): void {
    assert(this.role !== "leader", "a leader does not campaign");
    this.#enterTerm(toTerm(this.term + 1), this.self);
    this.#take("candidate", null);
    this.waitForElection();
  }

  /**
   * Becomes a candidate by an operator's order, `steps` terms later, whatever the configuration says. @see
   * forced.ts
   */
  standByForce(steps: number): void {
    assert(this.role !== "leader", "a leader does not campaign");
    this.#enterTerm(toTerm(this.term + steps), this.self);
    this.#take("candidate", null);
    this.restartElectionTimer();
  }

  /** The election is won. The no-op entry that opens the term is not appended yet. */
  becomeLeader(): Leading {
    assert(this.role === "candidate", "only a candidate becomes leader", { role: this.role });
    const termStart = logIndex(this.log.lastIndex + 1);
    const leading = new Leading(this.self, this.options, termStart, this.persistence.stableIndex);
    leading.reconfigure(this.configuration, termStart, this.tick);
    if (this.lease !== null && this.mayHaveLeases)
      leading.leases = new GrantedLeases(this.lease.host.clock, leading.matches, true);
    // Their first answers will show whether they keep up.
    for (const peer of leading.peers) peer.inStep = peer.learner;
    this.#take("leader", this.self);
    this.#writable.leading = leading;
    this.#electionsBegun = 0;
    this.restartElectionTimer();
    return leading;
  }

  /** A message of the leader arrived, the first or a later one. */
  hearLeader(leader: NodeId): void {
    if (this.role !== "follower" || this.leader !== leader) this.#take("follower", leader);
    this.#electionsBegun = 0;
    this.restartElectionTimer();
  }

  /** A follower treats its leader as unknown. */
  loseLeader(): void {
    assert(this.role === "follower", "only a follower loses its leader", { role: this.role });
    this.#take("follower", null);
  }

  /** Gives the vote of this term to `candidate`. @see Raft Figure 2, RequestVote */
  grantVote(candidate: NodeId): void {
    assert(this.vote === null || this.vote === candidate, "one vote per term", {
      term: this.term,
      vote: this.vote,
      candidate,
    });
    if (this.vote === null) this.persistence.voteChanged();
    this.#writable.vote = candidate;
    this.#electionsBegun = 0;
    this.restartElectionTimer();
  }

  /** Draws a new timeout from [n, 2n), so that two candidates rarely collide twice. @see Raft §5.2 */
  restartElectionTimer(): void {
    const timeout = this.options.electionTimeoutTicks;
    this.electionElapsedTicks = 0;
    this.electionWaitTicks = timeout + this.#random.nextBelow(timeout);
  }

  /**
   * Sets the timeout of an election that has started. The first two since a leader was heard end after [n/2,
   * n) ticks, later ones after [n, 2n). After a tie nobody needs to wait for a leader's silence, only for
   * votes, which take a few round trips and two disk writes. If they take longer, the third election has the
   * usual time, so slow networks still elect. A leader that was elected meanwhile is safe, because each
   * election starts with a pre-vote.
   */
  waitForElection(): void {
    if (this.#electionsBegun > SHORT_ELECTIONS) {
      this.restartElectionTimer();
      return;
    }
    const timeout = this.options.electionTimeoutTicks;
    const least = (timeout + 1) >> 1;
    this.electionElapsedTicks = 0;
    this.electionWaitTicks = least + this.#random.nextBelow(Math.max(1, timeout - least));
  }

  /** Campaigns soon: after 1 tick to half an election timeout. */
  hastenElection(): void {
    const most = Math.max(1, this.options.electionTimeoutTicks >> 1);
    this.electionElapsedTicks = 0;
    this.electionWaitTicks = 1 + this.#random.nextBelow(most);
  }

  /** Everything up to `index` is committed. */
  commitTo(index: LogIndex): void {
    if (index <= this.commit) return;
    if (index > this.log.lastIndex)
      throw brokenInvariant("what is committed is in the log", {
        index,
        lastIndex: this.log.lastIndex,
      });
    this.#writable.commit = index;
    this.persistence.commitChanged();
  }

  appliedTo(index: LogIndex): void {
    if (index > this.handedOut)
      throw brokenInvariant("only what was handed out is applied", {
        index,
        handedOut: this.handedOut,
      });
    if (index > this.applied) this.#writable.applied = index;
  }

  /** Adds an entry to the log. A configuration applies from here on. @see Raft §6 */
  appendEntry(entry: Entry): void {
    this.log.append(entry);
    if (entry.kind !== "membership") return;
    if (!differInLeasesOnly(this.configuration, entry.configuration)) this.configurationChanged = true;
    this.configurations.append(entry.index, entry.configuration);
  }

  /** Removes the entries at and above `index`, together with their configurations. */
  truncateFrom(index: LogIndex): void {
    assert(index > this.commit, "what is committed is never overwritten", { index, commit: this.commit });
    assert(this.leading === null, "a leader never overwrites its log", { index });
    this.log.truncateFrom(index);
    this.persistence.truncatedFrom(index, this.log.lastIndex);
    if (this.configurations.truncateFrom(index)) this.configurationChanged = true;
  }

  /** Replaces everything by `snapshot`, which is ahead of our commit index. @see Raft §7 */
  installSnapshot(snapshot: SnapshotMetadata): void {
    assert(snapshot.index > this.commit, "a snapshot never takes the commit index back", {
      index: snapshot.index,
      commit: this.commit,
    });
    this.log.reset(snapshot.index, snapshot.term);
    this.persistence.snapshotInstalled(snapshot, logIndex(0));
    this.configurations.reset(snapshot.index, snapshot.configuration);
    this.configurationChanged = true;
    this.#writable.commit = snapshot.index;
    this.#writable.applied = snapshot.index;
    this.handedOut = snapshot.index;
    this.persistence.commitChanged();
  }

  /** Drops the log up to `index`, which is applied, and returns the dropped entries. */
  compactTo(index: LogIndex): readonly Entry[] {
    assert(index <= this.applied, "only what is applied is compacted", { index, applied: this.applied });
    if (index <= this.log.baseIndex) return [];
    this.configurations.compactTo(index);
    return this.log.compactTo(index);
  }

  /**
   * Drops the tombstone once our own log contains everything that the former replica could have acknowledged.
   */
  settleTombstone(): void {
    const { tombstone, log } = this;
    if (tombstone === null) return;
    if (isAtLeast(log.lastTerm, log.lastIndex, tombstone.lastTerm, tombstone.lastIndex))
      this.tombstone = null;
  }

  #enterTerm(term: Term, vote: NodeId | null): void {
    assert(term > this.term, "a term never goes back", { from: this.term, to: term });
    this.#writable.term = term;
    this.#writable.vote = vote;
    this.leadershipChanged = true;
    this.persistence.voteChanged();
  }

  #take(role: Role, leader: NodeId | null): void {
    if (this.leading !== null) {
      this.leading.reads.drop(this.readsLost);
      this.snapshotsWanted.length = 0;
      this.#writable.leading = null;
    }
    if (this.role !== role || this.leader !== leader) this.leadershipChanged = true;
    this.#writable.role = role;
    this.#writable.leader = leader;
    this.quiesced = false;
    this.ownVoteReceipt = 0;
    this.inTransferElection = false;
    this.votes.clear();
  }
}
