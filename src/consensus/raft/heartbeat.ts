/**
 * The leader's pulse: signs of life for the members, and the count of those who answer. A leader that a quorum has
 * not answered for an election timeout steps down by itself (CheckQuorum), so that nobody goes on trusting it.
 * @see Raft §5.2, Raft dissertation §6.2
 */

import { logIndex } from "../../foundation/base/ids.ts";
import { visibleIndex } from "./follower-commit.ts";
import type { Leading } from "./leading.ts";
import type { HeartbeatResponse } from "./messages.ts";
import { quiesceIfIdle } from "./quiescence.ts";
import { jointIndex } from "./quorum.ts";
import { isQuorumWith } from "./reading.ts";
import { noteLife } from "./standby.ts";
import type { RaftState } from "./state.ts";
import { handOverIfCaughtUp, tickTransfer } from "./transfer.ts";

/** One tick of a leader. */
export function tickLeader(state: RaftState, leading: Leading): void {
  const { options } = state;
  tickTransfer(state, leading);
  const heardAtTick = jointIndex(state.configuration, leading.contacts);
  if (state.tick - heardAtTick >= options.electionTimeoutTicks) {
    state.becomeFollower(state.term, null);
    return;
  }
  leading.heartbeatElapsedTicks++;
  if (leading.heartbeatElapsedTicks < options.heartbeatTicks) return;
  leading.heartbeatElapsedTicks = 0;
  leading.dismiss((peer) => state.tick - peer.contactTick >= options.electionTimeoutTicks);
  if (quiesceIfIdle(state, leading)) sendHeartbeats(state, leading, true);
  else leading.markHeartbeat();
}

/**
 * Sends heartbeats. They begin a read round when reads wait, and carry the one under way otherwise.
 *
 * A round between two periodic heartbeats goes only to the voter that confirmed the last round, if the two are a quorum. The periodic
 * heartbeat goes to everybody, so a voter that has stopped responding delays reads by one interval at most. The round after it goes to
 * everybody too, and finds the voter that is quickest now.
 */
export function sendHeartbeats(state: RaftState, leading: Leading, quiesce: boolean): void {
  const { reads } = leading;
  if (leading.heartbeatDue || quiesce) leading.confirmer = null;
  const { confirmer } = leading;
  const only = confirmer !== null && isQuorumWith(state, confirmer) ? confirmer : null;
  leading.heartbeatDue = false;
  const readRound = reads.startDue ? reads.start(visibleIndex(state, leading)) : reads.underWayRound;
  for (const peer of leading.peers) {
    if (only !== null && peer.node !== only) continue;
    state.send({
      type: "heartbeat",
      from: state.self,
      to: peer.node,
      term: state.term,
      commit: logIndex(Math.min(peer.match, state.commit)),
      readRound,
      quiesce,
    });
  }
}

/** The heartbeat response is of our term. */
export function onHeartbeatResponse(state: RaftState, leading: Leading, response: HeartbeatResponse): void {
  const peer = leading.peer(response.from);
  if (peer === undefined) return;
  peer.contactTick = state.tick;
  // A lost append request or a snapshot nobody began: try once more.
  if (state.tick >= peer.probeDueTick) peer.probeSent = false;
  peer.snapshotAsked = false;
  if (leading.hasStandby) noteLife(state, peer);
  if (peer.match < state.log.lastIndex || peer.state === "probe") {
    peer.checkDue = true;
    leading.mark(peer);
  }
  if (response.readRound > peer.readRound && response.readRound <= leading.reads.lastRound) {
    peer.readRound = response.readRound;
    const awaited = leading.reads.underWayRound;
    confirmReads(state, leading);
    if (awaited !== leading.reads.underWayRound) leading.confirmer = peer.node;
  }
  handOverIfCaughtUp(state, leading, peer);
}

/** A quorum that answered a round proves that no newer leader had been elected when the round began. */
function confirmReads(state: RaftState, leading: Leading): void {
  const round = Math.min(jointIndex(state.configuration, leading.rounds), leading.reads.lastRound);
  leading.reads.confirm(round, state.readsGranted);
  if (leading.reads.startDue) leading.flushDue = true;
}
