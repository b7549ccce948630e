/**
 * The protocol of read leases. A lease is a ReadIndex confirmation that stays valid for a while, because leaders delay their commits
 * for it. Elections do not change.
 *
 * A leader grants leases only under a committed configuration with the mark `leases`. Every later leader finds that mark in its log, also
 * after a restart. Any following configuration entry ends the leases, so a transfer or a change of voters need not wait for them to expire.
 * @see docs/decisions/0076-read-leases.md
 */

import { type LogIndex, logIndex } from "../../../foundation/base/ids.ts";
import { type Configuration, isJoint, withoutLeases } from "../configuration.ts";
import { visibleIndex } from "../follower-commit.ts";
import { sendHeartbeats } from "../heartbeat.ts";
import type { Leading } from "../leading.ts";
import type { LeaseGrant, LeaseRequest } from "../messages.ts";
import { wake } from "../quiescence.ts";
import { jointIndex } from "../quorum.ts";
import { isQuorumWith } from "../reading.ts";
import { advanceCommit, appendConfiguration } from "../replication.ts";
import type { RaftState } from "../state.ts";
import { handOverIfCaughtUp } from "../transfer.ts";
import { GrantedLeases, type ReceivedRequest } from "./granted-leases.ts";
import { LEASE_MS } from "./lease-host.ts";

/** A request that cannot be granted within this time is dropped. */
const WAIT_MS_MAX = LEASE_MS / 2;
/**
 * After a change of members, the configuration entry that enables leases is not appended for this long. It would delay the next
 * step of that change.
 */
const CALM_MS = 500;

/** Returns whether a lease covers the reads that have arrived by now. Requests or renews the lease if that is due. */
export function useLease(state: RaftState): boolean {
  const { lease } = state;
  if (lease === null || !lease.host.isEnabled()) return false;
  const nowMs = lease.host.clock.nowMs();
  requestLease(state, nowMs);
  return lease.use(nowMs);
}

/** Renews the lease while the replica serves reads. Gives it back to the leader if the replica is idle or may no longer hold one. */
export function reviewLease(state: RaftState): void {
  const { lease, self, leader, term } = state;
  if (lease === null || !lease.isRequested) return;
  const nowMs = lease.host.clock.nowMs();
  if (lease.host.isEnabled() && !lease.isIdle(nowMs)) {
    requestLease(state, nowMs);
    return;
  }
  const returned = lease.drop();
  if (leader === null || leader === self) return;
  for (const askedMs of returned)
    state.send({ type: "lease-request", from: self, to: leader, term, askedMs, returns: true });
}

function requestLease(state: RaftState, askedMs: number): void {
  const { self, leader, leading, term } = state;
  if (leader === null || state.lease?.beginRequest(askedMs) !== true) return;
  const request: LeaseRequest = {
    type: "lease-request",
    from: self,
    to: leader,
    term,
    askedMs,
    returns: false,
  };
  if (leading === null) {
    state.send(request);
    return;
  }
  wake(state);
  onLeaseRequest(state, leading, request);
  serveLeases(state);
}

/** Handles a request of the leader's term. {@link serveLeases} grants it. */
export function onLeaseRequest(state: RaftState, leading: Leading, request: LeaseRequest): void {
  const { from: node, askedMs } = request;
  if (request.returns) {
    leading.leases?.remove(node, askedMs);
    advanceCommit(state, leading);
    return;
  }
  const host = state.lease?.host;
  if (host === undefined || !host.isEnabled() || !isSettled(state, leading) || leading.transfer !== null)
    return;
  const machineMs = host.machineMs();
  if (machineMs === null || (node !== state.self && leading.peer(node)?.departing !== false)) return;
  leading.leases ??= new GrantedLeases(host.clock, leading.matches, false);
  const { leases } = leading;
  const receivedMs = host.clock.nowMs();
  leading.idleHeartbeats = 0;
  if (state.configuration.leases !== true) {
    if (receivedMs - leases.disturbedAtMs >= CALM_MS)
      append(state, leading, { ...state.configuration, leases: true });
  } else if (!leases.isBarred(node)) {
    const round = isQuorumWith(state, node) ? 0 : leading.reads.wantRound();
    if (leading.reads.startDue) leading.flushDue = true;
    leases.waiting.push({ node, askedMs, receivedMs, machineMs, lastIndex: state.log.lastIndex, round });
  }
}

/** Removes the leases that have ended, and commits the entries that were waiting for them. */
export function expireLeases(state: RaftState): void {
  const { leading } = state;
  if (leading?.leases == null) return;
  leading.leases.expire(jointIndex(state.configuration, leading.matches));
  advanceCommit(state, leading);
  serveLeases(state);
}

/** Grants the requests that are due, or ends all leases if the leader hands over or has them disabled. Runs after each input. */
export function serveLeases(state: RaftState): void {
  const { leading } = state;
  if (leading?.leases == null) return;
  const { leases, transfer } = leading;
  if (state.configuration.leases !== true) {
    leases.waiting.length = 0;
    if (transfer !== null || !isSettled(state, leading)) leases.disturbedAtMs = leases.clock.nowMs();
  } else if (transfer !== null || state.lease?.host.isEnabled() !== true) {
    if (isSettled(state, leading)) append(state, leading, withoutLeases(state.configuration));
  } else if (leases.waiting.length > 0) grantWaiting(state, leading, leases);
  if (transfer?.awaitsLeases !== true) return;
  // If the end of the leases cannot be committed, the transfer goes on, and the successor waits for them.
  const isLate = 2 * (transfer.deadlineTick - state.tick) <= state.options.electionTimeoutTicks;
  if (state.mayHaveLeases && !isLate) return;
  transfer.awaitsLeases = false;
  // The successor must learn of the commit before its election.
  sendHeartbeats(state, leading, false);
  const successor = leading.peer(transfer.to);
  if (successor !== undefined) handOverIfCaughtUp(state, leading, successor);
}

/**
 * Grants the waiting requests that a quorum has confirmed. A node must first have stored the log as it was at its request, so a
 * holder that stalls cannot renew its lease.
 */
function grantWaiting(state: RaftState, leading: Leading, leases: GrantedLeases): void {
  const nowMs = leases.clock.nowMs();
  const confirmedRound = jointIndex(state.configuration, leading.rounds);
  for (const request of leases.waiting.splice(0)) {
    if (nowMs - request.receivedMs > WAIT_MS_MAX) continue;
    const hasLog = request.node === state.self || leading.matches.of(request.node) >= request.lastIndex;
    if (hasLog && request.round <= confirmedRound)
      grant(state, leases, request, visibleIndex(state, leading));
    else leases.waiting.push(request);
  }
}

function grant(state: RaftState, leases: GrantedLeases, request: ReceivedRequest, commit: LogIndex): void {
  const { self, term } = state;
  const { node, askedMs, receivedMs, machineMs } = request;
  const message: LeaseGrant = {
    type: "lease-grant",
    from: self,
    to: node,
    term,
    askedMs,
    receivedMs,
    machineMs,
    commit,
  };
  if (node === self) {
    state.lease?.accept(message);
    return;
  }
  leases.add(request);
  state.send(message);
}

/** Whether the leader has committed an entry of its term, and no change of the configuration is in progress. */
function isSettled({ commit, configurations }: RaftState, leading: Leading): boolean {
  return (
    commit >= leading.termStart && commit >= configurations.currentIndex && !isJoint(configurations.current)
  );
}

function append(state: RaftState, leading: Leading, configuration: Configuration): void {
  const index = logIndex(state.log.lastIndex + 1);
  appendConfiguration(state, leading, { kind: "membership", index, term: state.term, configuration });
}
