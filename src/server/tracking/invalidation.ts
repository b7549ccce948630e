/** How a client, or the one that listens for it, is told to forget keys. As in Redis it is not told in which database. */
import { keyOf } from "../../base/databases.ts";
import { RespWriter } from "../../wire/resp/resp-writer.ts";
import type { Client } from "../client.ts";
import type { RespServices } from "../resp-services.ts";
import { otherWorkerOf } from "../workers/local-clients.ts";
import type { TellForget } from "./client-tracking.ts";

/** Where a RESP2 client that listens for another one finds these messages. */
const CHANNEL = "__redis__:invalidate";
/** Keys that wait for another worker. */
const RELAYED_KEYS_MAX = 10_000;

/** Tells `client`, or the one with the id `redirect` unless that is 0. */
export function tellerOf(client: Client, redirect: number): TellForget {
  const worker = otherWorkerOf(client.services, redirect);
  if (worker !== null) return relayedTeller(client, redirect, worker);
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

/** For a client of another worker that redirects to `id` here. Returns whether that client exists. */
export function tellRedirected(
  { clients }: RespServices,
  id: number,
  keys: readonly string[] | null,
): boolean {
  const target = clients.get(id);
  if (target?.hasLeft !== false) return false;
  if (keys === null || keys.length > 0) tell(target, true, keys);
  return true;
}

/** One message to the other worker is under way at a time. It takes what has changed meanwhile, or the order to forget everything. */
function relayedTeller(client: Client, id: number, worker: number): TellForget {
  let waiting: string[] | null = [];
  let isSending = false;
  let exists = true;
  const send = async (): Promise<void> => {
    isSending = true;
    while (waiting === null || waiting.length > 0) {
      const keys = waiting;
      waiting = [];
      const [answer] = (await client.services.workers?.ask("invalidate", { id, keys }, worker)) ?? [];
      exists = answer?.[1] === true;
      if (!exists && !client.hasLeft) tellBroken(client, id);
    }
    isSending = false;
  };
  return (keys) => {
    if (keys === null || waiting === null || waiting.length + keys.length > RELAYED_KEYS_MAX) waiting = null;
    else waiting.push(...keys);
    if (!isSending) void send();
    return exists;
  };
}

function tellBroken(client: Client, redirect: number): void {
  if (client.version !== 3) return;
  const writer = new RespWriter();
  writer.version = 3;
  writer.push(2);
  writer.bulk("tracking-redir-broken");
  writer.integer(redirect);
  client.listening().line.push(writer.take().join(""));
}

function tell(target: Client, isRedirected: boolean, keys: readonly string[] | null): void {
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
