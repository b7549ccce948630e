/**
 * Quiescence. An idle group whose replicas all hold everything stops sending and stops counting time, so a
 * thousand idle groups cost nothing. Meanwhile the host watches whole nodes, and wakes the groups that depend
 * on a silent one. Waking is always safe: timers start again, and a group that was woken without need goes
 * back to sleep.
 */
import type { NodeId } from "../../foundation/base/ids.ts";
import { isMember } from "./configuration.ts";
import type { Leading } from "./leading.ts";
import type { RaftMessage } from "./messages.ts";
import type { RaftState } from "./state.ts";

/**
 * Counts an idle heartbeat interval. Returns true once the group was idle for long enough; then the leader
 * sleeps.
 */
export function quiesceIfIdle(state: RaftState, leading: Leading): boolean {
  const { quiesceAfterHeartbeats } = state.options;
  if (quiesceAfterHeartbeats === 0 || !isIdle(state, leading)) {
    leading.idleHeartbeats = 0;
    return false;
  }
  leading.idleHeartbeats++;
  if (leading.idleHeartbeats < quiesceAfterHeartbeats) return false;
  state.quiesced = true;
  state.persistence.commitIsDue();
  return true;
}

/** Ends quiescence; no effect on a replica that is awake. */
export function wake(state: RaftState): void {
  if (!state.quiesced) return;
  state.quiesced = false;
  state.restartElectionTimer();
  const { leading } = state;
  if (leading === null) return;
  leading.idleHeartbeats = 0;
  leading.heartbeatElapsedTicks = 0;
  for (const peer of leading.peers) peer.contactTick = state.tick;
  leading.markHeartbeat();
}

/**
 * Wakes a leader because `node` was silent for an election timeout, and sets the age of the last contact to
 * the real one. While the group slept no tick was counted, so the contact looks newer. The node keeps a
 * quarter of an election timeout to answer the heartbeat that is sent now. Only CheckQuorum reads this age,
 * so an isolated leader steps down sooner.
 */
export function doubtContact(state: RaftState, node: NodeId): void {
  const peer = state.leading?.peer(node);
  if (peer === undefined) return;
  wake(state);
  const { electionTimeoutTicks } = state.options;
  const graceTicks = Math.ceil(electionTimeoutTicks / 4);
  peer.contactTick = Math.min(peer.contactTick, state.tick - electionTimeoutTicks + graceTicks);
}

/** Wakes a quiesced replica on a message which shows that another replica is awake for a reason. */
export function wakeOn(state: RaftState, message: RaftMessage): void {
  if (!isTrivial(state, message)) wake(state);
}

function isIdle(state: RaftState, leading: Leading): boolean {
  const { lastIndex } = state.log;
  if (state.commit !== lastIndex || state.applied !== lastIndex) return false;
  if (state.persistence.stableIndex !== lastIndex) return false;
  if (!leading.reads.empty || leading.transfer !== null) return false;
  for (const peer of leading.peers) {
    if (peer.state !== "replicate" || peer.match !== lastIndex) return false;
    // A standby is counted again only by an answer, and a sleeping group gets none.
    if (leading.hasStandby && peer.learner && !peer.inStep) return false;
    if (state.tick - peer.contactTick >= state.options.electionTimeoutTicks) return false;
  }
  return true;
}

/** Late answers, repeated requests to sleep, and elections by nodes that are no members any more. */
function isTrivial(state: RaftState, message: RaftMessage): boolean {
  switch (message.type) {
    case "pre-vote-request":
    case "vote-request":
      return !isMember(state.configuration, message.from);
    case "heartbeat":
      return message.quiesce && message.term === state.term;
    case "heartbeat-response":
    case "pre-vote-response":
    case "vote-response":
      return state.role === "leader" && message.term <= state.term;
    case "append-response":
      return state.role === "leader" && message.term <= state.term && !message.rejected;
    default:
      return false;
  }
}
