/**
 * Hands leadership over: stops taking proposals, brings the successor's log up to date, and tells it to
 * campaign at once. Gives up after an election timeout and continues to lead. @see Raft dissertation §3.10
 */
import type { NodeId } from "../../foundation/base/ids.ts";
import type { Leading } from "./leading.ts";
import type { TransferResult } from "./outcomes.ts";
import type { Progress } from "./progress.ts";
import type { RaftState } from "./state.ts";

/** Starts to hand over to `to`, and replaces a running transfer. */
export function startTransfer(state: RaftState, leading: Leading, to: NodeId): TransferResult {
  if (to === state.self) return { type: "refused", reason: "this node is already the leader" };
  const peer = leading.peer(to);
  if (peer === undefined || !state.configuration.voters.includes(to)) {
    return { type: "refused", reason: `${to} is not a voter` };
  }
  leading.transfer = {
    to,
    deadlineTick: state.tick + state.options.electionTimeoutTicks,
    awaitsLeases: leading.leases !== null,
  };
  // If its last requests were lost, nobody would notice before the next heartbeat.
  peer.checkDue = true;
  leading.mark(peer);
  handOverIfCaughtUp(state, leading, peer);
  return { type: "started" };
}

/**
 * Tells the successor to campaign once it holds the whole log. Repeats this at its answers, in case the
 * message was lost.
 */
export function handOverIfCaughtUp(state: RaftState, leading: Leading, peer: Progress): void {
  if (leading.transfer?.to !== peer.node || peer.match !== state.log.lastIndex) return;
  if (leading.transfer.awaitsLeases) return;
  state.send({ type: "timeout-now", from: state.self, to: peer.node, term: state.term });
}

/** One tick of a leader that is handing over. */
export function tickTransfer(state: RaftState, leading: Leading): void {
  if (leading.transfer !== null && state.tick >= leading.transfer.deadlineTick) leading.transfer = null;
}
