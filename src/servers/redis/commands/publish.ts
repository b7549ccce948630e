/** PUBLISH and SPUBLISH: a message to everybody in the cluster who listens. */

import type { CommandSpec } from "../../../execution/commands/command-spec.ts";
import { defineCommand, NO_KEYS } from "../../../execution/commands/define-command.ts";
import { channelTooLong, valueTooLarge } from "../../../execution/commands/replies/error-text.ts";
import { integerForm } from "../../../execution/commands/replies/reply-forms.ts";
import { KEY_BYTES_MAX, VALUE_BYTES_MAX } from "../../../foundation/base/limits.ts";
import type { ChannelKind } from "../../../requests/pubsub/topic-table.ts";
import type { Request } from "../request.ts";

export const PUBLISH = publishingSpec("publish", "channel", "Posts a message to a channel.");
export const SPUBLISH = publishingSpec("spublish", "shard-channel", "Posts a message to a shard channel.");

function refusalOfSize([, channel = "", text = ""]: readonly string[]): string | null {
  if (channel.length > KEY_BYTES_MAX) return channelTooLong(channel.length);
  return text.length > VALUE_BYTES_MAX ? valueTooLarge(text.length) : null;
}

function publishingSpec(name: string, kind: ChannelKind, summary: string): CommandSpec<Request> {
  return defineCommand<Request>({
    name,
    executes: "node",
    arity: 3,
    flags: ["pubsub", "loading", "stale", "fast"],
    keys: NO_KEYS,
    family: "connection",
    // Who hears of it finds what was written before it.
    order: "alone",
    group: "pubsub",
    channels: { last: 1, arePatterns: false },
    needsCluster: true,
    syntax: "channel message",
    summary,
    differences: `Counts the [subscriptions of the whole cluster](../guides/messages.md#the-reply-to-publish). A channel name has at most 65,535 bytes, a message at most 16 MiB.${kind === "shard-channel" ? " Any node accepts any shard channel." : ""}`,
    refusedInMulti: refusalOfSize,
    run(request) {
      const [channel, text, refusal] = [request.arg(1), request.arg(2), refusalOfSize(request.args)];
      if (refusal !== null) return request.refuse(refusal);
      const { subscriber } = request.client;
      // What the client publishes to itself comes behind the answer; in a transaction, behind that of EXEC.
      const line = request.steps !== null ? undefined : subscriber?.line;
      line?.hold();
      request.answer(integerForm, request.client.publish({ kind, channel, text }));
      line?.releaseBehindAnswer();
    },
  });
}
