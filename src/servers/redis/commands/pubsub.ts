/** PUBSUB: who listens to what, in the whole cluster. */

import type { Subcommands } from "../../../execution/commands/command-spec.ts";
import { defineCommand, NO_KEYS } from "../../../execution/commands/define-command.ts";
import { integerForm, plainForm } from "../../../execution/commands/replies/reply-forms.ts";
import { runSubcommand } from "../../../execution/commands/subcommands.ts";
import type { TopicKind } from "../../../requests/pubsub/topic-table.ts";
import type { Request } from "../request.ts";

export const PUBSUB = defineCommand<Request>({
  name: "pubsub",
  executes: "node",
  arity: -2,
  flags: ["pubsub", "loading", "stale"],
  keys: NO_KEYS,
  family: "server",
  order: "alone",
  group: "pubsub",
  needsCluster: true,
  syntax: "",
  summary: "A container for Pub/Sub commands.",
  differences: "Covers the whole cluster.",
  subcommands: () => SUBCOMMANDS,
  run: (request) => runSubcommand(request, SUBCOMMANDS),
});

const SUBCOMMANDS: Subcommands<Request> = {
  channels: {
    arity: -2,
    usage: "CHANNELS [<pattern>]",
    summary: "Return the channels that have subscribers in the whole cluster (default pattern: '*').",
    run: (request) => answerNames(request, "channel"),
  },
  numpat: {
    arity: 2,
    usage: "NUMPAT",
    summary: "Return the number of pattern subscriptions.",
    run: (request) =>
      request.answer(integerForm, request.client.services.messages.names("pattern", null).size),
  },
  numsub: {
    arity: -2,
    usage: "NUMSUB [<channel> ...]",
    summary: "Return the number of subscribers of the channels, in the whole cluster.",
    run: (request) => answerCounts(request, "channel"),
  },
  shardchannels: {
    arity: -2,
    usage: "SHARDCHANNELS [<pattern>]",
    summary: "Return the shard channels that have subscribers in the whole cluster (default pattern: '*').",
    run: (request) => answerNames(request, "shard-channel"),
  },
  shardnumsub: {
    arity: -2,
    usage: "SHARDNUMSUB [<shardchannel> ...]",
    summary: "Return the number of subscribers of the shard channels, in the whole cluster.",
    run: (request) => answerCounts(request, "shard-channel"),
  },
};

function answerNames(request: Request, kind: TopicKind): void {
  const { args, client } = request;
  if (args.length > 3) {
    request.refuseArity(`pubsub|${args[1]?.toLowerCase()}`);
    return;
  }
  request.answer(plainForm, [...client.services.messages.names(kind, args[2] ?? null)]);
}

function answerCounts(request: Request, kind: TopicKind): void {
  const { messages } = request.client.services;
  request.answer(
    plainForm,
    request.args.slice(2).flatMap((name) => [name, messages.count({ kind, name })]),
  );
}
