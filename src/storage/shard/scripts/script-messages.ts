/**
 * Moves the messages of a script from its result into the log of a shard. Messages that stay in the result are published by the node that
 * received the script. @see commands/replies/script-reply.ts
 */

import type { Message } from "../../../foundation/base/message.ts";
import { STORED_SINCE } from "../../../foundation/base/stored-versions.ts";
import type { Reply } from "../reply.ts";
import type { ShardState } from "../shard-state.ts";

const MESSAGE = ">";
/** The tags of the parts that may precede the messages in a script's result. */
const PRECEDING = "!?&@";

export function hasMessages(result: Reply): result is readonly Reply[] {
  return Array.isArray(result) && result[startOfMessages(result)] === MESSAGE;
}

/** Passes each message of `result` to `log`. Returns a result whose messages name `shard` and have no text. */
export function moveMessages(
  result: readonly Reply[],
  shard: number,
  log: (message: Message) => void,
): Reply {
  const parts = [...result];
  for (let at = startOfMessages(parts); parts[at] === MESSAGE; at += 2) {
    const [command, channel, text] = parts[at + 1] as readonly [string, string, string];
    log({ kind: command === "publish" ? "channel" : "shard-channel", channel, text });
    parts[at + 1] = [command, channel, "", shard];
  }
  return parts;
}

/** Publishes the messages of a script that has just run on `state`, which is shard number `shard`. Returns the script's reply. */
export function publishMessages(state: ShardState, shard: number, result: Reply): Reply {
  if (!hasMessages(result) || !state.entry.allows(STORED_SINCE.loggedMessages)) return result;
  return moveMessages(result, shard, (message) => state.observers.published(message));
}

function startOfMessages(parts: readonly Reply[]): number {
  let at = 0;
  while (at < parts.length && PRECEDING.includes(parts[at] as string)) at += 2;
  return at;
}
