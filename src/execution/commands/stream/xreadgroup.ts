/** XREADGROUP: entries for one consumer of a group. */

import { events } from "../../../storage/shard/effects/key-events.ts";
import type { ShardContext } from "../../../storage/shard/execution/shard-context.ts";
import { asWholeRead, STREAM_PAGE } from "../../../storage/shard/execution/stream-reads.ts";
import { ErrorReply, type Reply, refusal } from "../../../storage/shard/reply.ts";
import type { Fields, OrderedMember } from "../../../storage/store/collections/ordered-page.ts";
import type { Stream } from "../../../storage/store/collections/stream.ts";
import {
  incremented,
  type PendingEntry,
  type StreamConsumer,
  type StreamGroup,
} from "../../../storage/store/collections/stream-groups.ts";
import {
  FIRST_ID,
  idAfter,
  idText,
  LAST_ID,
  type StreamId,
} from "../../../storage/store/collections/stream-id.ts";
import { advance } from "../../../storage/store/collections/stream-progress.ts";
import { streamKind } from "../../../storage/store/values/stream.ts";
import { defineCommand } from "../define-command.ts";
import { idArgument } from "./arguments.ts";
import { entryReply } from "./entries.ts";
import { chargeDeliveries, pendingSteps } from "./prices.ts";
import { ReadBudget } from "./read-budget.ts";
import {
  argumentsOfStream,
  argumentsOfStreams,
  blockedMs,
  type ReadOptions,
  readEachStream,
  readOptions,
  streamPositions,
} from "./read-options.ts";
import { replicateXreadgroup } from "./replication.ts";
import { consumerEvent, openConsumer } from "./xgroup.ts";
import { entriesAfter, hasEntriesAfter, readSteps } from "./xread.ts";

const NEW = ">";

export const XREADGROUP = defineCommand({
  name: "xreadgroup",
  executes: "shard",
  arity: -7,
  flags: ["write", "blocking"],
  keys: { find: streamPositions, flags: "RO access" },
  group: "stream",
  categories: ["stream", "blocking"],
  syntax: "GROUP group consumer [COUNT count] [BLOCK milliseconds] [NOACK] STREAMS key [key ...] id [id ...]",
  summary: "Returns new or historical messages from a stream for a consumer in a group.",
  notifies: events("stream", "xgroup-createconsumer"),
  replicates: replicateXreadgroup,
  resolve: asWholeRead,
  form: "streams",
  keysInReply: "every-other",
  isTimed: true,
  *split(args) {
    const options = readOptions(args);
    if (options instanceof ErrorReply) return options;
    const positions = streamPositions(args);
    for (const [at, { key, id }] of options.streams.entries()) {
      const pending = yield ["xpending", key, options.group, "-", "+", "0"];
      const isValid =
        !(pending instanceof ErrorReply) && (id === NEW || !(idArgument(id) instanceof ErrorReply));
      // The command words the error itself.
      if (!isValid) return yield argumentsOfStreams(args, [positions[at] as number]);
    }
    return yield* readEachStream(args);
  },
  waits: {
    forMs: blockedMs,
    ofKey: argumentsOfStream,
    condition(args) {
      const options = readOptions(args);
      return options instanceof ErrorReply ? "" : options.group;
    },
    /** That the stream or the group is gone is an answer, too. */
    isServed(context, key) {
      const stream = context.find(key, streamKind);
      const options = readOptions(context.args);
      if (stream === undefined || stream instanceof ErrorReply || options instanceof ErrorReply) return true;
      const group = stream.groups.find(options.group);
      return group === undefined || hasEntriesAfter(stream, group.lastId);
    },
  },
  run(context) {
    const options = readOptions(context.args);
    if (options instanceof ErrorReply) return options;
    const refused = refusalOfStreams(context, options) ?? chargeReads(context, options);
    if (refused !== null) return refused;
    const allowance = new ReadBudget(context);
    const found: Reply[] = [];
    for (const { key, id } of options.streams) {
      const entries = readAsConsumer(context, key, id, options, allowance);
      if (entries instanceof ErrorReply) return entries;
      if (entries.length > 0 || !isForNew(id)) found.push(key, entries);
    }
    return found.length === 0 ? null : found;
  },
});

/** Why not all streams can be read, before any of them is. */
function refusalOfStreams(context: ShardContext, { group, streams }: ReadOptions): ErrorReply | null {
  for (const { key, id } of streams) {
    const stream = context.find(key, streamKind);
    if (stream instanceof ErrorReply) return stream;
    if (stream?.groups.find(group) === undefined)
      return refusal(
        `NOGROUP No such key '${key}' or consumer group '${group}' in XREADGROUP with GROUP option`,
      );
    if (id === "$")
      return refusal(
        "ERR The $ ID is meaningless in the context of XREADGROUP: you want to read the history of this consumer by specifying a proper ID, or use the > ID to get new messages. The $ ID would just return an empty result set.",
      );
    const after = id === NEW ? FIRST_ID : idArgument(id);
    if (after instanceof ErrorReply) return after;
  }
  return null;
}

/** Charges all streams before the first one is changed. The entries are counted by reading them, which the allowance limits. */
function chargeReads(context: ShardContext, options: ReadOptions): ErrorReply | null {
  const { group, consumer, count, streams } = options;
  const allowance = new ReadBudget(context);
  let deliveries = 0;
  // A stream that is named twice delivers further entries the second time, and its history then includes those of the first.
  const delivered = new Map<string, readonly OrderedMember[]>();
  for (const { key, id } of streams) {
    const stream = context.find(key, streamKind) as Stream;
    const earlier = delivered.get(key) ?? [];
    const lastId = earlier.at(-1)?.key ?? (stream.groups.find(group) as StreamGroup).lastId;
    const entries = isForNew(id)
      ? entriesAfter(stream, lastId, count, allowance)
      : [
          ...pendingAfter(stream, idArgument(id) as StreamId, options, allowance).map(
            ({ pending, fields = [] }) => ({ key: pending.id, fields }),
          ),
          ...earlier.filter(({ fields }) => allowance.takes(fields)),
        ];
    const refused =
      allowance.refusal ??
      context.spend(2 * readSteps(entries) + pendingSteps(1, group.length + consumer.length));
    if (refused !== null) return refused;
    if (allowance.isWhole && isForNew(id) && entries.length > 0) delivered.set(key, [...earlier, ...entries]);
    deliveries += entries.length;
  }
  const isRepeated = streams.length > 1 && new Set(streams.map(({ key }) => key)).size < streams.length;
  const deliveriesMax = isRepeated && !allowance.isWhole ? STREAM_PAGE.entriesMax : deliveries;
  return chargeDeliveries(context, deliveriesMax, group.length + consumer.length);
}

function readAsConsumer(
  context: ShardContext,
  key: string,
  id: string,
  options: ReadOptions,
  allowance: ReadBudget,
): readonly Reply[] | ErrorReply {
  const open = context.open(key, streamKind);
  if (open === undefined || open instanceof ErrorReply) return open ?? [];
  const stream = open.value;
  const consumer = openConsumer(stream, options.group, options.consumer, context.nowMs);
  const found = isForNew(id)
    ? deliver(stream, consumer, options, allowance, context.nowMs)
    : deliverAgain(stream, idArgument(id) as StreamId, options, allowance, context.nowMs);
  const event = consumerEvent(stream, options.group, consumer);
  stream.groups.saveConsumer(options.group, consumer);
  open.save(event);
  return found;
}

/** Whether what no consumer has got yet is asked for. Redis takes the last id of all for that, too. */
function isForNew(id: string): boolean {
  return id === NEW || idArgument(id) === LAST_ID;
}

function deliver(
  stream: Stream,
  consumer: StreamConsumer,
  { group: name, count, isAcknowledged }: ReadOptions,
  allowance: ReadBudget,
  nowMs: number,
): readonly Reply[] {
  const group = stream.groups.find(name) as StreamGroup;
  const entries = entriesAfter(stream, group.lastId, count, allowance);
  if (entries.length === 0) return [];
  for (const { key } of entries) {
    advance(stream, group, key);
    if (isAcknowledged) continue;
    const pending = { id: key, consumer: consumer.name, deliveredMs: nowMs, deliveries: 1 };
    stream.groups.savePending(name, pending);
  }
  stream.groups.save(group);
  // As in Redis, who acknowledges at once does not count as active.
  if (!isAcknowledged) consumer.activeMs = nowMs;
  return entries.map(entryReply);
}

/** What the consumer was given before: without fields where they are gone. */
function deliverAgain(
  stream: Stream,
  after: StreamId,
  options: ReadOptions,
  allowance: ReadBudget,
  nowMs: number,
): readonly Reply[] {
  const found = pendingAfter(stream, after, options, allowance);
  for (const { pending, fields } of found) {
    const deliveries = incremented(pending.deliveries);
    if (fields !== undefined)
      stream.groups.savePending(options.group, { ...pending, deliveredMs: nowMs, deliveries });
  }
  return found.map(({ pending, fields }) => [idText(pending.id), fields ?? null]);
}

/** The pending entries of the consumer behind `after`. Changes nothing. */
function pendingAfter(
  { entries, groups }: Stream,
  after: StreamId,
  { group, consumer, count }: ReadOptions,
  allowance: ReadBudget,
): readonly { readonly pending: PendingEntry; readonly fields: Fields | undefined }[] {
  const found: { readonly pending: PendingEntry; readonly fields: Fields | undefined }[] = [];
  const from = idAfter(after);
  if (from === null) return [];
  groups.visitPending(group, { consumer, from }, (pending) => {
    const fields = entries.get(pending.id);
    return allowance.takes(fields) && found.push({ pending, fields }) < count;
  });
  return found;
}
