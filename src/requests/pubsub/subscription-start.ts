/**
 * The place in the shards' logs at which a subscription begins. A node may still be reading messages that were published before it, for
 * other subscribers or after a failover, and the new subscriber must not get those.
 */
import type { ShardId } from "../../foundation/base/ids.ts";
import type { Message } from "../../foundation/base/message.ts";
import type { LogHeads } from "../cursor/log-heads.ts";

/** A message of a script or transaction, with its place in the log. */
export interface LoggedMessage extends Message {
  readonly shard: ShardId;
  readonly sequence: number;
}

/** All subscriptions of one turn share a start. */
export class SubscriptionStart {
  /** Whether the heads are still being confirmed. */
  isPending = true;
  /** The heads of the shards. They are null again when no earlier message can arrive any more. */
  heads: LogHeads | null = null;

  /** Returns whether `message` was published before this start. */
  excludes(message: Message | LoggedMessage): boolean {
    if (this.heads === null || !("sequence" in message)) return false;
    return message.sequence <= (this.heads.holderOf(message.shard)?.sequence ?? 0);
  }
}
