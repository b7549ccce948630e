/** How a client, or the one that listens for it, is told to forget keys. As in Redis it is not told in which database. */

import { RespWriter } from "../../../execution/resp/resp-writer.ts";
import { keyOf } from "../../../foundation/base/databases.ts";
import type { Client } from "../client.ts";
import type { TellForget } from "./client-tracking.ts";

/** Where a RESP2 client that listens for another one finds these messages. */
const CHANNEL = "__redis__:invalidate";

/** Tells `client`, or the one of this process with the id `redirect` unless that is 0. */
export function tellerOf(client: Client, redirect: number): TellForget {
  return (keys) => {
    const target = redirect === 0 ? client : client.services.clients.get(redirect);
    if (target?.hasLeft === false) {
      tell(target, redirect !== 0, keys);
      return true;
    }
    tellBroken(client, redirect);
    return false;
  };
}

export function tellBroken(client: Client, redirect: number): void {
  if (client.version !== 3) return;
  const writer = new RespWriter();
  writer.version = 3;
  writer.push(2);
  writer.bulk("tracking-redir-broken");
  writer.integer(redirect);
  client.listening().line.push(writer.take().join(""));
}

export function tell(target: Client, isRedirected: boolean, keys: readonly string[] | null): void {
  const writer = new RespWriter();
  writer.version = target.version;
  if (target.version === 3) {
    writer.push(2);
    writer.bulk("invalidate");
  } else {
    // Where messages cannot be told from answers, only who listens gets any.
    if (!isRedirected || target.subscriber?.isListening !== true) return;
    writer.push(3);
    writer.bulk("message");
    writer.bulk(CHANNEL);
  }
  if (keys === null) writer.null();
  else {
    writer.array(keys.length);
    for (const key of keys) writer.bulk(keyOf(key));
  }
  target.listening().line.push(writer.take().join(""));
}
