/**
 * A leader announces a new commit index with an empty append request, and the follower acknowledges what it has just acknowledged. Such a
 * repetition is not sent, which saves a quarter of the messages of a round.
 *
 * Raft tolerates any lost message. If the first acknowledgement was lost, the leader asks again after a heartbeat, and by then a tick has passed.
 */
import type { AppendResponse, RaftMessage } from "../raft/messages.ts";

export class RepeatedAcks {
  /** The latest acknowledgement that one replica has sent since the last tick. */
  #latest: AppendResponse | null = null;

  /** Whether `message`, which the replica is about to send, tells its leader nothing new. */
  isRepeated(message: RaftMessage): boolean {
    if (message.type !== "append-response") return false;
    const latest = this.#latest;
    const isAck = !message.rejected && message.session !== 0;
    if (
      isAck &&
      latest?.index === message.index &&
      latest.term === message.term &&
      latest.session === message.session
    )
      return true;
    this.#latest = isAck ? message : null;
    return false;
  }

  tick(): void {
    this.#latest = null;
  }
}
