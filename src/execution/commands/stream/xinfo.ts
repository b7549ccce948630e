/** XINFO: what is known of a stream, its groups and their consumers. */

import { integerArgument } from "../../../storage/shard/execution/arguments.ts";
import type { ShardSubcommands } from "../../../storage/shard/execution/shard-command.ts";
import type { ShardContext } from "../../../storage/shard/execution/shard-context.ts";
import { ErrorReply, FAULTS, type Reply, refusal } from "../../../storage/shard/reply.ts";
import type { OrderedMember } from "../../../storage/store/collections/ordered-page.ts";
import type { Stream } from "../../../storage/store/collections/stream.ts";
import type { StreamGroup } from "../../../storage/store/collections/stream-groups.ts";
import { idText, LAST_ID } from "../../../storage/store/collections/stream-id.ts";
import { lagOf } from "../../../storage/store/collections/stream-progress.ts";
import { streamKind } from "../../../storage/store/values/stream.ts";
import { defineCommand } from "../define-command.ts";
import { unknownMember, withSubcommands } from "../shared/command-family.ts";
import { entryReply } from "./entries.ts";
import { entrySteps, groupRecordSteps, LAST_ENTRY_STEPS, summarySteps } from "./prices.ts";

/** Entries and pending entries that FULL tells if nothing else is said. */
const COUNT_DEFAULT = 10;

const XINFO_MEMBERS: ShardSubcommands = {
  consumers: {
    arity: 4,
    keyFlags: "RO access",
    usage: "CONSUMERS key group",
    summary: "Returns a list of the consumers in a consumer group.",
    form: "infos",
    run(context) {
      const [key, group] = [context.arg(2), context.arg(3)];
      const stream = existing(context);
      if (stream instanceof ErrorReply) return stream;
      const { groups } = stream;
      if (groups.find(group) === undefined)
        return refusal(`NOGROUP No such consumer group '${group}' for key name '${key}'`);
      const refused = context.spend(summarySteps(stream, group));
      if (refused !== null) return refused;
      return groups.consumersOf(group).map(({ name, seenMs, activeMs }) => {
        const idle = Math.max(0, context.nowMs - seenMs);
        const inactive = activeMs === null ? -1 : Math.max(0, context.nowMs - activeMs);
        return [
          "name",
          name,
          "pending",
          groups.pendingCount(group, name),
          "idle",
          idle,
          "inactive",
          inactive,
        ];
      });
    },
  },
  groups: {
    arity: 3,
    keyFlags: "RO access",
    usage: "GROUPS key",
    summary: "Returns a list of the consumer groups of a stream.",
    form: "infos",
    run(context) {
      const stream = existing(context);
      if (stream instanceof ErrorReply) return stream;
      const refused = context.spend(summarySteps(stream, null));
      if (refused !== null) return refused;
      return stream.groups
        .all()
        .map((group) => [
          "name",
          group.name,
          "consumers",
          stream.groups.consumerCount(group.name),
          "pending",
          stream.groups.pendingCount(group.name),
          "last-delivered-id",
          idText(group.lastId),
          "entries-read",
          group.entriesRead,
          "lag",
          lagOf(stream, group),
        ]);
    },
  },
  stream: {
    arity: -3,
    keyFlags: "RO access",
    usage: "STREAM key [FULL [COUNT count]]",
    summary: "Returns information about a stream.",
    form: "info",
    run(context) {
      const stream = existing(context);
      if (stream instanceof ErrorReply) return stream;
      if (context.args.length === 3)
        return (
          context.spend(LAST_ENTRY_STEPS + entrySteps(stream, 2) + stream.groups.table.pages.length) ?? [
            ...factsOf(stream),
            ...edgesOf(stream),
          ]
        );
      const count = fullCount(context.args);
      if (count instanceof ErrorReply) return count;
      return context.spend(fullSteps(stream, count)) ?? [...factsOf(stream), ...everythingOf(stream, count)];
    },
  },
};

export const XINFO = defineCommand({
  name: "xinfo",
  executes: "shard",
  flags: ["readonly"],
  group: "stream",
  summary: "A container for stream introspection commands.",
  differences: "`radix-tree-keys` counts pages of entries.",
  ...withSubcommands("xinfo", XINFO_MEMBERS, "RO access"),
  isTimed: true,
});

function existing(context: ShardContext): Stream | ErrorReply {
  return context.find(context.arg(2), streamKind) ?? FAULTS["no-such-key"];
}

function factsOf(stream: Stream): Reply[] {
  const pages = stream.entries.pages.length;
  return [
    "length",
    stream.length,
    "radix-tree-keys",
    pages,
    "radix-tree-nodes",
    pages + 1,
    "last-generated-id",
    idText(stream.lastId),
    "max-deleted-entry-id",
    idText(stream.maxDeletedId),
    "entries-added",
    stream.entriesAdded,
    "recorded-first-entry-id",
    idText(stream.firstId),
  ];
}

function edgesOf({ groups, entries }: Stream): Reply[] {
  const [first, last] = [entries.firstFrom(""), entries.lastUpTo(LAST_ID)];
  return [
    "groups",
    groups.count,
    "first-entry",
    first === undefined ? null : entryReply(first),
    "last-entry",
    last === undefined ? null : entryReply(last),
  ];
}

/** Up to `count` entries, and as many pending ones for each group and each consumer. */
function fullSteps(stream: Stream, count: number): number {
  const { groups } = stream;
  const lists = groups.count + groups.allConsumerCount;
  return (
    entrySteps(stream, count) +
    2 * groupRecordSteps(stream, lists === 0 ? 0 : lists * (count + 1)) +
    groups.table.pages.length
  );
}

function everythingOf(stream: Stream, count: number): Reply[] {
  const entries: OrderedMember[] = [];
  stream.entries.ascend("", (entry) => entries.push(entry) < count);
  const groups = stream.groups.all().map((group) => groupReply(stream, group, count));
  return ["entries", entries.map(entryReply), "groups", groups];
}

function groupReply(stream: Stream, group: StreamGroup, count: number): Reply {
  const { groups } = stream;
  const { name } = group;
  const pending = groups
    .pending(name, {}, count)
    .map(({ id, consumer, deliveredMs, deliveries }) => [idText(id), consumer, deliveredMs, deliveries]);
  const consumers = groups
    .consumersOf(name)
    .map((consumer) => [
      "name",
      consumer.name,
      "seen-time",
      consumer.seenMs,
      "active-time",
      consumer.activeMs ?? -1,
      "pel-count",
      groups.pendingCount(name, consumer.name),
      "pending",
      groups
        .pending(name, { consumer: consumer.name }, count)
        .map(({ id, deliveredMs, deliveries }) => [idText(id), deliveredMs, deliveries]),
    ]);
  return [
    "name",
    name,
    "last-delivered-id",
    idText(group.lastId),
    "entries-read",
    group.entriesRead,
    "lag",
    lagOf(stream, group),
    "pel-count",
    groups.pendingCount(name),
    "pending",
    pending,
    "consumers",
    consumers,
  ];
}

/** `FULL [COUNT count]`: infinite for 0. */
function fullCount(args: readonly string[]): number | ErrorReply {
  const [, , , full, option, value] = args;
  const isKnown =
    full?.toUpperCase() === "FULL" &&
    (args.length === 4 || (args.length === 6 && option?.toUpperCase() === "COUNT"));
  if (!isKnown) return unknownMember("xinfo", args[1] as string);
  const count = value === undefined ? COUNT_DEFAULT : integerArgument(value);
  if (count instanceof ErrorReply) return count;
  if (count === 0) return Number.POSITIVE_INFINITY;
  return count < 0 ? COUNT_DEFAULT : count;
}
