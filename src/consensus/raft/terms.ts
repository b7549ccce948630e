/**
 * How to treat a message with another term. A replica that sees a later term knows that it is behind. It
 * answers an earlier term with its own. @see Raft §5.1
 */
import { unreachable } from "../../foundation/base/assert.ts";
import { refuseStaleLeader } from "./following.ts";
import type { RaftMessage } from "./messages.ts";
import type { RaftState } from "./state.ts";

/**
 * Adopts a later term, except where a lone or removed node would depose a working leader. Returns false if
 * the message must be ignored. @see Raft §5.1
 */
export function meetHigherTerm(state: RaftState, message: RaftMessage): boolean {
  switch (message.type) {
    case "pre-vote-request":
      return true;
    case "pre-vote-response":
      if (message.granted) return true;
      state.becomeFollower(message.term, null);
      return false;
    case "vote-request":
      if (state.hasLiveLeader && !message.transfer) return false;
      state.becomeFollower(message.term, null);
      state.inTransferElection = message.transfer;
      return true;
    case "append-request":
    case "heartbeat":
    case "install-snapshot":
      state.becomeFollower(message.term, message.from);
      return true;
    case "append-response":
    case "heartbeat-response":
    case "vote-response":
    case "commit-offer":
    case "lease-request":
    case "lease-grant":
    case "timeout-now": {
      // A successor's answer can overtake its vote request, which waits for the disk.
      const isSuccessor = state.leading?.transfer?.to === message.from;
      state.becomeFollower(message.term, null);
      state.inTransferElection = isSuccessor;
      return false;
    }
    default:
      return unreachable(message);
  }
}

/** Tells senders with an earlier term about ours; late answers are ignored. @see Raft §5.1 */
export function answerLowerTerm(state: RaftState, message: RaftMessage): void {
  switch (message.type) {
    case "append-request":
    case "heartbeat":
    case "install-snapshot":
      refuseStaleLeader(state, message.from);
      return;
    case "pre-vote-request":
      state.send({
        type: "pre-vote-response",
        from: state.self,
        to: message.from,
        term: state.term,
        granted: false,
      });
      return;
    case "vote-request":
      state.send({
        type: "vote-response",
        from: state.self,
        to: message.from,
        term: state.term,
        granted: false,
      });
      return;
    case "pre-vote-response":
    case "vote-response":
    case "append-response":
    case "heartbeat-response":
    case "commit-offer":
    case "lease-request":
    case "lease-grant":
    case "timeout-now":
      return;
    default:
      unreachable(message);
  }
}
