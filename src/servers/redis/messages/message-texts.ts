/**
 * Messages as Redis clients read them. One that ten thousand clients hear is encoded once for each protocol, and all of them share the text.
 */

import { type RespVersion, RespWriter } from "../../../execution/resp/resp-writer.ts";
import type { Message } from "../../../requests/pubsub/listeners.ts";

interface Encoded {
  readonly message: Message;
  readonly pattern: string | null;
  readonly text: string;
}

export class MessageTexts {
  /** The latest of each protocol: who hears a message is told one after the other. */
  readonly #latest = new Map<RespVersion, Encoded>();

  /** `message` for those who hear it through `pattern`; null: by its channel. */
  of(message: Message, pattern: string | null, version: RespVersion): string {
    const latest = this.#latest.get(version);
    if (latest?.message === message && latest.pattern === pattern) return latest.text;
    const text = encode(message, pattern, version);
    this.#latest.set(version, { message, pattern, text });
    return text;
  }
}

function encode({ kind, channel, text }: Message, pattern: string | null, version: RespVersion): string {
  if (pattern !== null) return pushText(version, ["pmessage", pattern, channel, text]);
  return pushText(version, [kind === "channel" ? "message" : "smessage", channel, text]);
}

/** What is sent to a client that did not ask for it at that moment: a push in RESP3, an array in RESP2. */
export function pushText(version: RespVersion, items: readonly (string | number | null)[]): string {
  const writer = new RespWriter();
  writer.version = version;
  writer.push(items.length);
  for (const item of items) {
    if (item === null) writer.null();
    else if (typeof item === "number") writer.integer(item);
    else writer.bulk(item);
  }
  return writer.take().join("");
}
