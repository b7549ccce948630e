/**
 * The second machine of a group with one voter. With two voters both are needed for every decision, so the
 * loss of either stops the group. A sole voter continues without the other, but then what it commits is on
 * one machine only. So while a learner keeps up, the sole voter waits for it before it commits. That learner
 * is its *standby*, and holds everything that was acknowledged if the voter is lost for good. @see
 * decisions/0030
 *
 * This only delays commits, and a leader may always learn late what is committed, so Raft's guarantees hold.
 * The delay ends within an election timeout: a standby that is silent for that long, or acknowledges nothing
 * of what it lacks, is not waited for until it has nearly caught up again.
 */
import type { LogIndex } from "../../foundation/base/ids.ts";
import type { Leading } from "./leading.ts";
import type { Progress } from "./progress.ts";
import type { RaftState } from "./state.ts";

/**
 * How much of `agreed`, which the sole voter holds, may be committed now: up to what the furthest standby
 * has, if one keeps up.
 */
export function heldTwice(leading: Leading, agreed: number): number {
  let furthest = -1;
  for (const peer of leading.peers)
    if (peer.learner && peer.inStep && !peer.departing && peer.match > furthest) furthest = peer.match;
  return furthest < 0 ? agreed : Math.min(agreed, furthest);
}

/**
 * A learner acknowledged something, or nothing new. `met`: it had not answered this leader before, or not
 * since their link broke.
 */
export function noteStep(state: RaftState, peer: Progress, news: boolean, met: boolean): void {
  if (news) peer.pacedTick = state.tick;
  if (peer.inStep && !met) return;
  if (state.tick >= peer.excusedUntilTick) peer.inStep = isWithinReach(state, peer);
}

/** A learner answered a heartbeat. If it lacks nothing, this alone shows that it is back. */
export function noteLife(state: RaftState, peer: Progress): void {
  if (state.tick >= peer.excusedUntilTick && peer.match >= state.log.lastIndex) peer.inStep = true;
}

/** One tick of a sole voter. Returns true if it waits for fewer standbys than before. */
export function tickStandbys(state: RaftState, leading: Leading): boolean {
  const { tick, log, options } = state;
  let fewer = false;
  for (const peer of leading.peers) {
    if (peer.match >= log.lastIndex) peer.pacedTick = tick;
    if (!peer.learner || !peer.inStep) continue;
    if (tick - Math.min(peer.contactTick, peer.pacedTick) < options.electionTimeoutTicks) continue;
    peer.inStep = false;
    fewer = true;
  }
  return fewer;
}

/**
 * What it lacks is in the log and fits into the window of requests in flight, so it will soon have caught up.
 */
function isWithinReach({ log, options }: RaftState, { match }: Progress): boolean {
  const lacking = (from: LogIndex): number => log.bytesBetween(from, log.lastIndex);
  return match >= log.baseIndex && lacking(match) <= options.inflightBytesMax;
}
