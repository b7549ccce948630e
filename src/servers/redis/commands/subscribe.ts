/**
 * SUBSCRIBE and its kin. The answer comes once the whole cluster knows of it, so that a message that is published afterwards, through
 * whichever node, arrives.
 */

import { KEYS_AT_ONCE_MAX } from "../../../execution/commands/command-facts.ts";
import type { CommandSpec } from "../../../execution/commands/command-spec.ts";
import { defineCommand, NO_KEYS } from "../../../execution/commands/define-command.ts";
import { channelTooLong } from "../../../execution/commands/replies/error-text.ts";
import { type ReplyForm, replyArray } from "../../../execution/commands/replies/reply-forms.ts";
import { KEY_BYTES_MAX } from "../../../foundation/base/limits.ts";
import type { TopicKind } from "../../../requests/pubsub/topic-table.ts";
import type { Request } from "../request.ts";

const COMMON = Object.freeze({
  allowedWhileSubscribed: true,
  flags: ["pubsub", "noscript", "loading", "stale"],
  family: "connection",
  // What comes after it finds a client that listens, or does not any more.
  order: "alone",
  group: "pubsub",
  needsCluster: true,
} as const);

export const SUBSCRIBE = comingSpec("subscribe", "channel", "Listens for messages published to channels.");
export const PSUBSCRIBE = comingSpec(
  "psubscribe",
  "pattern",
  "Listens for messages published to channels that match one or more patterns.",
);
export const SSUBSCRIBE = comingSpec(
  "ssubscribe",
  "shard-channel",
  "Listens for messages published to shard channels.",
);
export const UNSUBSCRIBE = goingSpec(
  "unsubscribe",
  "channel",
  "Stops listening to messages posted to channels.",
);
export const PUNSUBSCRIBE = goingSpec(
  "punsubscribe",
  "pattern",
  "Stops listening to messages published to channels that match one or more patterns.",
);
export const SUNSUBSCRIBE = goingSpec(
  "sunsubscribe",
  "shard-channel",
  "Stops listening to messages posted to shard channels.",
);

/** As it is told outside of a transaction, but for the mark of a message. */
const goneForm: ReplyForm = (writer, value) => {
  const [word, name, left] = replyArray(value);
  writer.array(3);
  writer.bulk(String(word));
  writer.bulk(String(name));
  writer.integer(Number(left));
};

function comingSpec(name: string, kind: TopicKind, summary: string): CommandSpec<Request> {
  const noun = kind === "pattern" ? "pattern" : "channel";
  return defineCommand<Request>({
    ...COMMON,
    name,
    executes: "node",
    keys: NO_KEYS,
    arity: -2,
    // It is answered when the whole cluster knows, which EXEC does not wait for.
    refusedInMulti: () => "ERR subscribing is not allowed inside a transaction",
    channels: { last: -1, arePatterns: kind === "pattern" },
    syntax: `${noun} [${noun} ...]`,
    summary,
    differences: `Receives [messages](../guides/messages.md) published through any node, and replies once all members know of the subscription.${kind === "shard-channel" ? " Channels need not share a slot." : ""}`,
    run: (request) => come(request, kind),
  });
}

function goingSpec(name: string, kind: TopicKind, summary: string): CommandSpec<Request> {
  const noun = kind === "pattern" ? "pattern" : "channel";
  return defineCommand<Request>({
    ...COMMON,
    name,
    executes: "node",
    keys: NO_KEYS,
    arity: -1,
    // Each name has an answer of its own, and there is room for one.
    refusedInMulti: (args) =>
      args.length === 2 ? null : `ERR inside a transaction, unsubscribe from one ${noun} at a time`,
    syntax: `[${noun} [${noun} ...]]`,
    summary,
    run: (request) => go(request, kind),
  });
}

function come(request: Request, kind: TopicKind): void {
  const { client, args } = request;
  const tooLong = args.find((name, at) => at > 0 && name.length > KEY_BYTES_MAX);
  if (tooLong !== undefined) {
    request.refuse(channelTooLong(tooLong.length));
    return;
  }
  const subscriber = client.listening();
  subscriber.line.hold();
  inSteps(
    request,
    args.slice(1),
    (name) => subscriber.come({ kind, name }),
    (told) => {
      client.connection.awaitSubscriptions();
      subscriber.line.release(told);
      answered(request);
    },
  );
}

function go(request: Request, kind: TopicKind): void {
  const { client, args } = request;
  const subscriber = client.listening();
  if (request.steps !== null) {
    const name = request.arg(1);
    request.answer(goneForm, [request.spec.name, name, subscriber.leave({ kind, name })]);
    return;
  }
  const names = args.length > 1 ? args.slice(1) : [...subscriber.names(kind)];
  subscriber.line.hold();
  inSteps(
    request,
    names,
    (name) => subscriber.go({ kind, name }),
    (told) => {
      subscriber.line.release(told === "" ? subscriber.goneFromNone(kind) : told);
      answered(request);
    },
  );
}

/** Takes as many of `names` in one turn as others can wait for; `done` gets the text of all steps. */
function inSteps(
  request: Request,
  names: readonly string[],
  take: (name: string) => string,
  done: (told: string) => void,
): void {
  let told = "";
  const goOn = (from: number): void => {
    const end = Math.min(names.length, from + KEYS_AT_ONCE_MAX);
    for (let at = from; at < end; at++) told += take(names[at] as string);
    if (end < names.length) request.later(() => goOn(end));
    else done(told);
  };
  goOn(0);
}

/** The client was told already, also one that wants no answers. */
function answered(request: Request): void {
  request.silent = true;
  request.ok();
}
