/** XPENDING: entries that were delivered and not acknowledged. */

import { integerArgument, SYNTAX_ERROR } from "../../../storage/shard/execution/arguments.ts";
import { affordableOnce } from "../../../storage/shard/metering/prices.ts";
import { ErrorReply, type Reply, refusal } from "../../../storage/shard/reply.ts";
import type { Stream } from "../../../storage/store/collections/stream.ts";
import { idText, type StreamId } from "../../../storage/store/collections/stream-id.ts";
import { streamKind } from "../../../storage/store/values/stream.ts";
import { defineCommand, oneKey } from "../define-command.ts";
import { endArgument, startArgument } from "./arguments.ts";
import { groupRecordSteps, summarySteps } from "./prices.ts";

export const XPENDING = defineCommand({
  name: "xpending",
  executes: "shard",
  arity: -3,
  flags: ["readonly"],
  keys: oneKey("RO access"),
  group: "stream",
  syntax: "key group [[IDLE min-idle-time:integer] start end count [consumer]]",
  summary: "Returns the information and entries from a stream consumer group's pending entries list.",
  form: (args) => (args.length === 3 ? "pending" : "plain"),
  isTimed: true,
  run(context) {
    const options = context.args.length === 3 ? null : pendingOptions(context.args);
    if (options instanceof ErrorReply) return options;
    const stream = context.find(context.arg(1), streamKind);
    if (stream instanceof ErrorReply) return stream;
    const group = context.arg(2);
    if (stream?.groups.find(group) === undefined) return noSuchGroup(context.arg(1), group);
    if (options === null) return context.spend(summarySteps(stream, group)) ?? summaryOf(stream, group);
    const { to, count, idleMs } = options;
    // With IDLE any number of entries may be passed over.
    const refused = context.spend(
      affordableOnce(groupRecordSteps(stream, idleMs > 0 ? stream.groups.pendingCount(group) : count)),
    );
    if (refused !== null) return refused;
    const found: Reply[] = [];
    if (count === 0) return found;
    stream.groups.visitPending(group, options, ({ id, consumer, deliveredMs, deliveries }) => {
      if (id > to) return false;
      const idle = Math.max(0, context.nowMs - deliveredMs);
      if (idle < idleMs) return true;
      return found.push([idText(id), consumer, idle, deliveries]) < count;
    });
    return found;
  },
});

/** `IDLE ms` may stand before the range. */
interface PendingOptions {
  readonly idleMs: number;
  readonly from: StreamId;
  readonly to: StreamId;
  readonly count: number;
  readonly consumer?: string;
}

export function noSuchGroup(key: string, group: string): ErrorReply {
  return refusal(`NOGROUP No such key '${key}' or consumer group '${group}'`);
}

function pendingOptions(args: readonly string[]): PendingOptions | ErrorReply {
  if (args.length < 6 || args.length > 9) return SYNTAX_ERROR;
  let idleMs = 0;
  let at = 3;
  if (args[3]?.toUpperCase() === "IDLE") {
    const given = integerArgument(args[4] as string);
    if (given instanceof ErrorReply) return given;
    if (args.length < 8) return SYNTAX_ERROR;
    idleMs = given;
    at = 5;
  }
  const [start, end, most, consumer] = args.slice(at) as [string, string, string, string | undefined];
  const count = integerArgument(most);
  if (count instanceof ErrorReply) return count;
  const from = startArgument(start);
  if (from instanceof ErrorReply) return from;
  const to = endArgument(end);
  if (to instanceof ErrorReply) return to;
  return { idleMs, from, to, count: Math.max(0, count), ...(consumer === undefined ? {} : { consumer }) };
}

/** How many there are, the first id and the last, and how many each consumer has. */
function summaryOf({ groups }: Stream, group: string): Reply {
  const count = groups.pendingCount(group);
  const first = groups.firstPending(group);
  const last = groups.lastPending(group);
  if (first === undefined || last === undefined) return [0, null, null, null];
  const consumers: Reply[] = [];
  for (const { name } of groups.consumersOf(group)) {
    const own = groups.pendingCount(group, name);
    if (own > 0) consumers.push([name, String(own)]);
  }
  return [count, idText(first.id), idText(last.id), consumers];
}
