/**
 * Consensus for one group: a pure, synchronous state machine. The host passes in ticks, messages and
 * requests, and then takes from `ready()` what to persist, send, apply and answer. It uses no clock, no I/O
 * and no randomness of its own, so equal inputs give equal outputs. Read leases are given a clock. This class is the interface; the rules
 * are in the files beside it.
 * @see Raft: Ongaro and Ousterhout, "In Search of an Understandable Consensus Algorithm" (extended version)
 */

import { assert, unreachable } from "../../foundation/base/assert.ts";
import type { LogIndex, NodeId, Term } from "../../foundation/base/ids.ts";
import type { Configuration } from "./configuration.ts";
import type { MembershipChange } from "./configuration-change.ts";
import {
  countOwnVote,
  forgetLeader,
  onPreVoteRequest,
  onPreVoteResponse,
  onTimeoutNow,
  onVoteRequest,
  onVoteResponse,
  preCampaign,
  tickElection,
} from "./election.ts";
import type { Entry } from "./entry.ts";
import { commitOffered, onCommitOffer, visibleIndex } from "./follower-commit.ts";
import { onAppendRequest, onHeartbeat, onInstallSnapshot } from "./following.ts";
import { type ForceResult, forceAlone } from "./forced.ts";
import { onHeartbeatResponse, tickLeader } from "./heartbeat.ts";
import { expireLeases, onLeaseRequest, reviewLease, serveLeases, useLease } from "./leases/leasing.ts";
import { proposeConfiguration } from "./membership.ts";
import type { RaftMessage, SnapshotMetadata } from "./messages.ts";
import type { MembershipResult, ProposeResult, ReadResult, TransferResult } from "./outcomes.ts";
import { proposeData } from "./proposing.ts";
import { doubtContact, wake, wakeOn } from "./quiescence.ts";
import { askForRead, isQuorumWith, readIndexWith } from "./reading.ts";
import type { HardState, Ready, Role } from "./ready.ts";
import { advanceCommit, flush, onAppendResponse, onOwnLogDurable } from "./replication.ts";
import { tickStandbys } from "./standby.ts";
import { type RaftStart, RaftState } from "./state.ts";
import { type RaftStatus, statusOf } from "./status.ts";
import { answerLowerTerm, meetHigherTerm } from "./terms.ts";
import { startTransfer } from "./transfer.ts";

export type { RaftStart } from "./state.ts";

/** Not frozen: where V8 has met a frozen array it walks every array slowly, and makes an object for each step. */
const NOTHING: readonly never[] = [];

/** One replica of one group. A broken invariant throws `InvariantError`; the host must then stop using this replica. */
export class Raft {
  readonly #state: RaftState;
  readonly #hardState: () => HardState;

  constructor(start: RaftStart) {
    const state = new RaftState(start);
    this.#state = state;
    this.#hardState = () => ({ term: state.term, vote: state.vote, commit: state.commit });
  }

  get self(): NodeId {
    return this.#state.self;
  }

  get role(): Role {
    return this.#state.role;
  }

  get term(): Term {
    return this.#state.term;
  }

  /** The leader of this term, as far as this replica knows. */
  get leader(): NodeId | null {
    return this.#state.leader;
  }

  get commit(): LogIndex {
    return this.#state.commit;
  }

  /**
   * The highest index in this log whose entry may be visible on some replica. A follower must assume its last index, because only the
   * leader knows which entries are uncommitted.
   */
  get visibleIndex(): LogIndex {
    const state = this.#state;
    return state.leading === null ? state.log.lastIndex : visibleIndex(state, state.leading);
  }

  get applied(): LogIndex {
    return this.#state.applied;
  }

  /** Bytes of the entries behind the applied one. */
  get unappliedBytes(): number {
    const { log, applied } = this.#state;
    return log.bytesBetween(applied, log.lastIndex);
  }

  get lastIndex(): LogIndex {
    return this.#state.log.lastIndex;
  }

  /** The first index that is not compacted, whether or not its entry exists yet. */
  get firstIndex(): number {
    return this.#state.log.baseIndex + 1;
  }

  /** Bytes of all entries held; compaction reduces them. */
  get logBytes(): number {
    return this.#state.log.bytes;
  }

  /**
   * The last index that every other member is known to hold, learners included. A replica that does not lead
   * knows of no member that lacks anything.
   */
  get heldByAll(): number {
    const { leading } = this.#state;
    let held = Number.POSITIVE_INFINITY;
    if (leading !== null) {
      for (const peer of leading.peers) if (!peer.departing && peer.match < held) held = peer.match;
    }
    return held;
  }

  /**
   * Returns the index after which each other member needs the log, without the members for which it is too short already. A member that
   * is still being probed may need all of it. The list is empty unless this replica leads.
   */
  memberPositions(): readonly number[] {
    const { leading, log } = this.#state;
    if (leading === null) return NOTHING;
    return leading.peers
      .filter(({ departing, state, next }) => !departing && state !== "snapshot" && next > log.baseIndex)
      .map(({ match }) => Math.max(match, log.baseIndex));
  }

  /** @see RaftLog.bytesThrough */
  bytesThrough(index: number): number {
    return this.#state.log.bytesThrough(index);
  }

  /** Returns the committed entries above `index`: at least one, and otherwise up to `bytesMax`. */
  committedAfter(index: LogIndex, bytesMax: number): readonly Entry[] {
    return this.#state.log.slice(index + 1, this.#state.commit, bytesMax);
  }

  /** Leadership is being handed over, so nothing can be proposed. */
  get transferring(): boolean {
    const { leading } = this.#state;
    return leading !== null && leading.transfer !== null;
  }

  /** Whether the group lacks a leader only because of a transfer. An election timeout without a successor ends this. */
  get awaitsTransferee(): boolean {
    const { inTransferElection, electionElapsedTicks, options } = this.#state;
    return inTransferElection && electionElapsedTicks < options.electionTimeoutTicks;
  }

  get quiesced(): boolean {
    return this.#state.quiesced;
  }

  /** The current configuration: the latest one in the log, committed or not. @see Raft §6 */
  get configuration(): Configuration {
    return this.#state.configuration;
  }

  /** Counts a tick. Nearly free while quiesced. */
  tick(): void {
    const state = this.#state;
    if (state.quiesced) return;
    state.tick++;
    state.persistence.commitIsDue();
    reviewLease(state);
    expireLeases(state);
    if (state.leading === null) {
      tickElection(state);
      return;
    }
    tickLeader(state, state.leading);
    const { leading } = state;
    if (leading?.hasStandby === true && tickStandbys(state, leading)) advanceCommit(state, leading);
  }

  /**
   * Processes a message of another replica. Never throws for a well-formed message; ignores outdated ones and
   * those for others.
   */
  step(message: RaftMessage): void {
    const state = this.#state;
    if (message.to !== state.self || message.from === state.self) return;
    if (state.quiesced) wakeOn(state, message);
    const { term } = state;
    if (message.term < term) {
      answerLowerTerm(state, message);
      return;
    }
    if (message.term > term && !meetHigherTerm(state, message)) return;
    this.#dispatch(message);
    if (state.leading?.leases != null) serveLeases(state);
  }

  /**
   * Appends `data`, one entry each, to the leader's log. The bytes are kept by reference: do not change them
   * afterwards. `limitScale` multiplies the limit on uncommitted bytes.
   */
  propose(data: readonly Uint8Array[], limitScale = 1): ProposeResult {
    const { leading } = this.#state;
    if (leading === null) return this.#notLeader();
    wake(this.#state);
    return proposeData(this.#state, leading, data, limitScale);
  }

  /** Appends a new configuration, which applies at once and is committed later. */
  proposeMembership(change: MembershipChange): MembershipResult {
    const { leading } = this.#state;
    if (leading === null) return this.#notLeader();
    wake(this.#state);
    return proposeConfiguration(this.#state, leading, change);
  }

  /** Asks for a linearizable read. `context` is the host's number for it, unique and rising. */
  readIndex(context: number): ReadResult {
    const { leading } = this.#state;
    if (leading === null) return "not-leader";
    wake(this.#state);
    const result = askForRead(this.#state, leading, context);
    if (!leading.reads.empty && useLease(this.#state))
      leading.reads.grantAll(this.visibleIndex, this.#state.readsGranted);
    return result;
  }

  /** Returns whether a lease covers the reads that have arrived by now. It may queue a request for one. */
  useLease(): boolean {
    return useLease(this.#state);
  }

  /** Whether this replica has a valid read lease. Unlike {@link useLease}, this changes nothing. */
  get hasLease(): boolean {
    const { lease } = this.#state;
    return lease?.isValid(lease.host.clock.nowMs()) === true;
  }

  /** A bound for the leader's machine time at the last {@link useLease}. @see HeldLease.machineMsAtMost */
  leaderMsAtMost(ratio: number): number {
    return this.#state.lease?.machineMsAtMost(ratio) ?? Number.POSITIVE_INFINITY;
  }

  /** Returns the read lease without waiting for a tick, if the host has disabled leases. */
  reviewLease(): void {
    reviewLease(this.#state);
  }

  /** Confirms a read without a heartbeat round. @see readIndexWith */
  readIndexWith(voter: NodeId, term: number): LogIndex | null {
    return readIndexWith(this.#state, voter, term);
  }

  /** Whether this replica and `other` together are a quorum of the current configuration. */
  isQuorumWith(other: NodeId): boolean {
    return isQuorumWith(this.#state, other);
  }

  /** Starts to hand leadership to `to`. Gives up after an election timeout. */
  transferLeader(to: NodeId): TransferResult {
    const { leading } = this.#state;
    if (leading === null) return this.#notLeader();
    wake(this.#state);
    const result = startTransfer(this.#state, leading, to);
    serveLeases(this.#state);
    return result;
  }

  /**
   * Ends a running transfer as its timeout would, if `declines` is true of its target. Returns whether it did. The target may still
   * campaign, so read leases that the transfer has ended return only with a new committed configuration entry.
   */
  abortTransferIf(declines: (target: NodeId) => boolean): boolean {
    const { leading } = this.#state;
    if (leading?.transfer == null || !declines(leading.transfer.to)) return false;
    leading.transfer = null;
    return true;
  }

  /**
   * Starts an election without waiting for silence, beginning with a pre-vote. No effect on a leader or a
   * non-voter.
   */
  campaign(): void {
    wake(this.#state);
    preCampaign(this.#state);
  }

  /**
   * The host believes that the leader is gone. A follower forgets it, may vote for others, and campaigns
   * within half an election timeout.
   */
  forgetLeader(): void {
    wake(this.#state);
    forgetLeader(this.#state);
  }

  /**
   * Makes this replica the only voter, because the others are lost for good. It will lead with the log that
   * it has. This breaks Raft's guarantees and is only for disasters. @see forced.ts
   */
  forceAlone(stepsMin = 1, first?: Uint8Array): ForceResult {
    wake(this.#state);
    return forceAlone(this.#state, stepsMin, first);
  }

  /** Ends quiescence. */
  wake(): void {
    wake(this.#state);
  }

  /** Whether `ready()` has something to return. */
  hasReady(): boolean {
    const state = this.#state;
    return (
      state.outbox.hasOpen ||
      state.persistence.due ||
      state.leading?.flushDue === true ||
      state.handedOut < Math.min(state.commit, state.persistence.stableIndex) ||
      state.readsGranted.length > 0 ||
      state.readsLost.length > 0 ||
      state.snapshotsWanted.length > 0 ||
      state.leadershipChanged ||
      state.configurationChanged
    );
  }

  /** Returns everything there is to do, each item exactly once. */
  ready(): Ready {
    const state = this.#state;
    const { leading } = state;
    if (leading?.flushDue === true) flush(state, leading);
    const { leadershipChanged, configurationChanged, readsGranted, readsLost, snapshotsWanted } = state;
    state.leadershipChanged = false;
    state.configurationChanged = false;
    const hasAnswers = readsGranted.length + readsLost.length + snapshotsWanted.length > 0;
    if (hasAnswers) {
      state.readsGranted = [];
      state.readsLost = [];
      state.snapshotsWanted = [];
    }
    return {
      persist: state.persistence.request(this.#hardState),
      messages: state.outbox.take(),
      committed: state.handedOut < state.commit ? this.#takeCommitted() : NOTHING,
      reads: hasAnswers ? readsGranted : NOTHING,
      readsLost: hasAnswers ? readsLost : NOTHING,
      snapshotsWanted: hasAnswers ? snapshotsWanted : NOTHING,
      leadership: leadershipChanged ? { role: state.role, term: state.term, leader: state.leader } : null,
      configuration: configurationChanged ? state.configuration : null,
    };
  }

  /** The log store has made the write with `receipt`, and all before it, durable. */
  persisted(receipt: number): void {
    const state = this.#state;
    state.persistence.confirm(receipt);
    state.outbox.release(receipt);
    countOwnVote(state, receipt);
    const { leading } = state;
    if (leading === null) commitOffered(state);
    else {
      onOwnLogDurable(state, leading);
      if (leading.leases !== null) serveLeases(state);
    }
  }

  /** The state machine has applied everything up to `index`. */
  appliedTo(index: LogIndex): void {
    this.#state.appliedTo(index);
  }

  /** The link to `node` broke, so messages may be lost. */
  reportUnreachable(node: NodeId): void {
    const peer = this.#state.leading?.peer(node);
    if (peer?.state === "replicate") peer.becomeProbe();
  }

  /**
   * Nothing came from `node` for an election timeout or longer. A leader that depends on it wakes and asks
   * it, and counts it as lost unless it answers within a quarter of an election timeout. Nothing else
   * changes.
   */
  reportSilent(node: NodeId): void {
    this.reportUnreachable(node);
    doubtContact(this.#state, node);
  }

  /** `node` is alive but cannot answer now. Restarts the election timer if it leads, and counts it for CheckQuorum. Confirms no read. */
  reportBusy(node: NodeId): void {
    const state = this.#state;
    const peer = state.leading?.peer(node);
    if (peer !== undefined) peer.contactTick = state.tick;
    else if (this.leader === node) state.electionElapsedTicks = 0;
  }

  /**
   * `node` is about to stop. A sole voter ignores its answers for an election timeout, and waits for it again once it answers after
   * that. The limit is needed because a graceful restart breaks no link.
   */
  excuse(node: NodeId): void {
    const { leading } = this.#state;
    const peer = leading?.peer(node);
    if (leading === null || peer === undefined || !peer.learner) return;
    peer.excusedUntilTick = this.#state.tick + this.#state.options.electionTimeoutTicks;
    peer.inStep = false;
    wake(this.#state);
    if (leading.hasStandby) advanceCommit(this.#state, leading);
  }

  /** The host begins to stream `snapshot` to `node`. */
  snapshotStarted(node: NodeId, snapshot: SnapshotMetadata): void {
    this.#state.leading?.peer(node)?.becomeSnapshot(snapshot.index);
  }

  /**
   * The stream to `node` ended; `index` is the last entry that it has brought. After a failure it starts again with
   * the node's next message.
   */
  snapshotFinished(node: NodeId, delivered: boolean, index: LogIndex): void {
    const { leading } = this.#state;
    const peer = leading?.peer(node);
    if (leading === null || peer === undefined) return;
    // A member that has answered for a part of the stream is in another state already, and need not be sent the rest again.
    if (peer.state !== "snapshot" && (!delivered || peer.next > index)) return;
    if (delivered) {
      peer.becomeProbe(index);
      leading.mark(peer);
    } else {
      peer.becomeProbe();
      peer.probeSent = true;
    }
  }

  /**
   * Drops entries up to `to`, which must be applied. The state machine's checkpoint contains them. Returns those to which this replica
   * will never refer again, so that the host can reuse their memory.
   */
  compact(to: LogIndex): readonly Entry[] {
    const dropped = this.#state.compactTo(to);
    return this.#state.outbox.hasEntries ? NOTHING : dropped;
  }

  /** The metadata of a snapshot at `at`, an index from the base of the log up to the applied one. */
  snapshotMetadata(at: LogIndex): SnapshotMetadata {
    const { log, configurations, applied } = this.#state;
    const term = log.termAt(at);
    assert(term !== null && at <= applied, "a snapshot stands between base and applied index", { at });
    return { index: at, term, configuration: configurations.at(at) };
  }

  /** As {@link snapshotMetadata} for a committed entry, such as the one that is being applied. */
  committedMetadata(at: LogIndex): SnapshotMetadata {
    const { log, configurations, commit } = this.#state;
    const term = log.termAt(at);
    assert(term !== null && at <= commit, "the entry is committed and in the log", { at });
    return { index: at, term, configuration: configurations.at(at) };
  }

  /** The term of the entry at `index`, or of the base of the log if that entry is compacted; null beyond the end. */
  termAt(index: number): Term | null {
    const { log } = this.#state;
    return log.termAt(Math.max(index, log.baseIndex));
  }

  /** The entries above `index` that are not compacted, committed or not. */
  entriesAfter(index: number): readonly Entry[] {
    const { log } = this.#state;
    return log.slice(Math.max(index, log.baseIndex) + 1, log.lastIndex, Number.POSITIVE_INFINITY);
  }

  status(): RaftStatus {
    return statusOf(this.#state);
  }

  /** The message has our term (or is a pre-vote, which has none). */
  #dispatch(message: RaftMessage): void {
    const state = this.#state;
    switch (message.type) {
      case "pre-vote-request":
        onPreVoteRequest(state, message);
        return;
      case "pre-vote-response":
        onPreVoteResponse(state, message);
        return;
      case "vote-request":
        onVoteRequest(state, message);
        return;
      case "vote-response":
        onVoteResponse(state, message);
        return;
      case "append-request":
        onAppendRequest(state, message);
        return;
      case "append-response":
        if (state.leading !== null) onAppendResponse(state, state.leading, message);
        return;
      case "heartbeat":
        onHeartbeat(state, message);
        return;
      case "heartbeat-response":
        if (state.leading !== null) onHeartbeatResponse(state, state.leading, message);
        return;
      case "install-snapshot":
        onInstallSnapshot(state, message);
        return;
      case "timeout-now":
        onTimeoutNow(state, message);
        return;
      case "commit-offer":
        onCommitOffer(state, message);
        return;
      case "lease-request":
        if (state.leading !== null) onLeaseRequest(state, state.leading, message);
        return;
      case "lease-grant":
        state.lease?.accept(message);
        return;
      default:
        unreachable(message);
    }
  }

  #notLeader(): { readonly type: "not-leader"; readonly leader: NodeId | null } {
    return { type: "not-leader", leader: this.#state.leader };
  }

  /** Returns the next entries that are committed and durable here. */
  #takeCommitted(): readonly Entry[] {
    const state = this.#state;
    const upTo = Math.min(state.commit, state.persistence.stableIndex);
    if (state.handedOut >= upTo) return NOTHING;
    const entries = state.log.slice(state.handedOut + 1, upTo, state.options.committedBytesPerReadyMax);
    state.handedOut = (entries[entries.length - 1] as Entry).index;
    return entries;
  }
}
