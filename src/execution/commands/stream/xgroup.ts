/** Groups that read a stream together: XGROUP, XACK. */

import { UNTOLD } from "../../../storage/shard/change.ts";
import { events, NO_EVENTS } from "../../../storage/shard/effects/key-events.ts";
import { VERBATIM } from "../../../storage/shard/effects/replication.ts";
import { integerArgument } from "../../../storage/shard/execution/arguments.ts";
import type { ShardSubcommands } from "../../../storage/shard/execution/shard-command.ts";
import type { OpenCollection, ShardContext } from "../../../storage/shard/execution/shard-context.ts";
import { affordableOnce } from "../../../storage/shard/metering/prices.ts";
import { ErrorReply, type Reply, refusal } from "../../../storage/shard/reply.ts";
import type { Stream } from "../../../storage/store/collections/stream.ts";
import type { StreamConsumer } from "../../../storage/store/collections/stream-groups.ts";
import { streamKind } from "../../../storage/store/values/stream.ts";
import { defineCommand, oneKey } from "../define-command.ts";
import { unknownMember, withSubcommands } from "../shared/command-family.ts";
import { edgeArgument, idArgument, idArguments } from "./arguments.ts";
import { groupRecordSteps, pendingSteps } from "./prices.ts";

const NEEDS_KEY = refusal(
  "ERR The XGROUP subcommand requires the key to exist. Note that for CREATE you may want to use the MKSTREAM option to create an empty stream automatically.",
);

const CONSUMER_MADE = "xgroup-createconsumer";

const XGROUP_MEMBERS: ShardSubcommands = {
  create: {
    arity: -5,
    keyFlags: "RW insert",
    usage: "CREATE key group (id|$) [MKSTREAM] [ENTRIESREAD entries-read:integer]",
    summary: "Creates a consumer group.",
    form: "status",
    run: createGroup,
  },
  createconsumer: {
    arity: 5,
    keyFlags: "RW insert",
    usage: "CREATECONSUMER key group consumer",
    summary: "Creates a consumer in a consumer group.",
    run(context) {
      const stream = openWithGroup(context);
      if (stream instanceof ErrorReply) return stream;
      const { groups } = stream.value;
      if (groups.findConsumer(context.arg(3), context.arg(4)) !== undefined) return 0;
      groups.saveConsumer(
        context.arg(3),
        openConsumer(stream.value, context.arg(3), context.arg(4), context.nowMs),
      );
      stream.save(CONSUMER_MADE);
      return 1;
    },
  },
  delconsumer: {
    arity: 5,
    keyFlags: "RW delete",
    usage: "DELCONSUMER key group consumer",
    summary: "Deletes a consumer from a consumer group.",
    run(context) {
      const stream = openWithGroup(context);
      if (stream instanceof ErrorReply) return stream;
      const refused = context.spend(
        affordableOnce(
          groupRecordSteps(
            stream.value,
            2 * stream.value.groups.pendingCount(context.arg(3), context.arg(4)),
          ),
        ),
      );
      if (refused !== null) return refused;
      const isThere = stream.value.groups.findConsumer(context.arg(3), context.arg(4)) !== undefined;
      const removed = stream.value.groups.deleteConsumer(context.arg(3), context.arg(4));
      stream.save(isThere ? "xgroup-delconsumer" : UNTOLD);
      return removed;
    },
  },
  destroy: {
    arity: 4,
    keyFlags: "RW delete",
    usage: "DESTROY key group",
    summary: "Destroys a consumer group.",
    run(context) {
      const stream = context.open(context.arg(2), streamKind);
      if (stream === undefined) return NEEDS_KEY;
      if (stream instanceof ErrorReply) return stream;
      if (!stream.value.groups.delete(context.arg(3))) return 0;
      stream.save("xgroup-destroy");
      return 1;
    },
  },
  setid: {
    arity: -5,
    keyFlags: "RW update",
    usage: "SETID key group (id|$) [ENTRIESREAD entries-read:integer]",
    summary: "Sets the last-delivered ID of a consumer group.",
    form: "status",
    run(context) {
      const options = groupOptions(context, false);
      if (options instanceof ErrorReply) return options;
      const stream = openWithGroup(context);
      if (stream instanceof ErrorReply) return stream;
      const id = context.arg(4) === "$" ? stream.value.lastId : edgeArgument(context.arg(4));
      if (id instanceof ErrorReply) return id;
      stream.value.groups.save({ name: context.arg(3), lastId: id, entriesRead: options.entriesRead });
      stream.save("xgroup-setid");
      return "OK";
    },
  },
};

export const XGROUP = defineCommand({
  name: "xgroup",
  executes: "shard",
  flags: ["write"],
  group: "stream",
  summary: "A container for consumer groups commands.",
  notifies: events("stream", ...Object.keys(XGROUP_MEMBERS).map((name) => `xgroup-${name}`)),
  replicates: VERBATIM,
  ...withSubcommands("xgroup", XGROUP_MEMBERS, "RW update"),
  isTimed: true,
});

export const XACK = defineCommand({
  name: "xack",
  executes: "shard",
  arity: -4,
  flags: ["write", "fast"],
  keys: oneKey("RW update"),
  group: "stream",
  syntax: "key group id [id ...]",
  summary:
    "Returns the number of messages that were successfully acknowledged by the consumer group member of a stream.",
  notifies: NO_EVENTS,
  replicates: VERBATIM,
  run(context) {
    const stream = context.open(context.arg(1), streamKind);
    if (stream instanceof ErrorReply) return stream;
    const groups = stream?.value.groups;
    if (stream === undefined || groups?.find(context.arg(2)) === undefined) return 0;
    const ids = idArguments(context.args.slice(3));
    if (ids instanceof ErrorReply) return ids;
    const refused = context.spend(Math.ceil(pendingSteps(ids.length, context.arg(2).length) / 3));
    if (refused !== null) return refused;
    let removed = 0;
    for (const id of ids) if (groups.deletePending(context.arg(2), id)) removed++;
    if (removed > 0) stream.save(UNTOLD);
    return removed;
  },
});

/** The event of a stream when `consumer` of `group` is saved: none, unless it is new. */
export function consumerEvent({ groups }: Stream, group: string, { name }: StreamConsumer): string {
  return groups.findConsumer(group, name) === undefined ? CONSUMER_MADE : UNTOLD;
}

/** A consumer that is seen now; one that is missing is made. To be saved by the caller. */
export function openConsumer({ groups }: Stream, group: string, name: string, nowMs: number): StreamConsumer {
  const consumer = groups.findConsumer(group, name) ?? { name, seenMs: nowMs, activeMs: null };
  consumer.seenMs = nowMs;
  return consumer;
}

function createGroup(context: ShardContext): Reply {
  const options = groupOptions(context, true);
  if (options instanceof ErrorReply) return options;
  const [key, name, text] = [context.arg(2), context.arg(3), context.arg(4)];
  const found = options.makesStream ? context.openOrCreate(key, streamKind) : context.open(key, streamKind);
  if (found === undefined) return NEEDS_KEY;
  if (found instanceof ErrorReply) return found;
  const id = text === "$" ? found.value.lastId : idArgument(text);
  if (id instanceof ErrorReply) return id;
  if (found.value.groups.find(name) !== undefined)
    return refusal("BUSYGROUP Consumer Group name already exists");
  found.value.groups.save({ name, lastId: id, entriesRead: options.entriesRead });
  found.save("xgroup-create");
  return "OK";
}

interface GroupOptions {
  readonly makesStream: boolean;
  readonly entriesRead: number | null;
}

function groupOptions({ args }: ShardContext, creates: boolean): GroupOptions | ErrorReply {
  let makesStream = false;
  let entriesRead: number | null = null;
  for (let at = 5; at < args.length; at++) {
    const option = (args[at] as string).toUpperCase();
    if (creates && option === "MKSTREAM") {
      makesStream = true;
    } else if (option === "ENTRIESREAD" && at + 1 < args.length) {
      const given = integerArgument(args[++at] as string);
      if (given instanceof ErrorReply) return given;
      if (given < -1) return refusal("ERR value for ENTRIESREAD must be positive or -1");
      entriesRead = given < 0 ? null : given;
    } else {
      return unknownMember("xgroup", args[1] as string);
    }
  }
  return { makesStream, entriesRead };
}

/** The stream of a member that needs its group. */
function openWithGroup(context: ShardContext): OpenCollection<Stream> | ErrorReply {
  const [key, name] = [context.arg(2), context.arg(3)];
  const stream = context.open(key, streamKind);
  if (stream === undefined) return NEEDS_KEY;
  if (stream instanceof ErrorReply || stream.value.groups.find(name) !== undefined) return stream;
  return refusal(`NOGROUP No such consumer group '${name}' for key name '${key}'`);
}
