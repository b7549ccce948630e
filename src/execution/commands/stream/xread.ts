/** XREAD: what has come to several streams since an id. */

import { STORED_SINCE } from "../../../foundation/base/stored-versions.ts";
import { asWholeRead } from "../../../storage/shard/execution/stream-reads.ts";
import { ErrorReply, type Reply, refusal } from "../../../storage/shard/reply.ts";
import type { OrderedMember } from "../../../storage/store/collections/ordered-page.ts";
import type { Stream } from "../../../storage/store/collections/stream.ts";
import {
  FIRST_ID,
  idAfter,
  idBefore,
  idText,
  LAST_ID,
  type StreamId,
} from "../../../storage/store/collections/stream-id.ts";
import { streamKind } from "../../../storage/store/values/stream.ts";
import { defineCommand } from "../define-command.ts";
import { idArgument } from "./arguments.ts";
import { entryReply } from "./entries.ts";
import { LAST_ENTRY_STEPS, STEPS_PER_FIELD, STEPS_PER_RECORD } from "./prices.ts";
import { ReadBudget } from "./read-budget.ts";
import {
  argumentsOfStream,
  argumentsOfStreams,
  blockedMs,
  readEachStream,
  readOptions,
  streamPositions,
} from "./read-options.ts";

export const XREAD = defineCommand({
  name: "xread",
  executes: "shard",
  arity: -4,
  flags: ["readonly", "blocking"],
  keys: { find: streamPositions, flags: "RO access" },
  group: "stream",
  categories: ["stream", "blocking"],
  syntax: "[COUNT count] [BLOCK milliseconds] STREAMS key [key ...] id [id ...]",
  summary: "Returns messages from multiple streams with IDs greater than the ones requested.",
  resolve: asWholeRead,
  form: "streams",
  keysInReply: "every-other",
  ofKeys: argumentsOfStreams,
  split: readEachStream,
  waits: {
    forMs: blockedMs,
    ofKey: argumentsOfStream,
    isServed(context, key) {
      const stream = context.find(key, streamKind);
      const after = idArgument(context.args.at(-1) ?? "");
      if (stream === undefined || stream instanceof ErrorReply || after instanceof ErrorReply) return false;
      return hasEntriesAfter(stream, after);
    },
    /** `$` and `+` refer to the moment at which the call came. */
    kept(context) {
      const keys = streamPositions(context.args);
      return context.args.map((arg, at) => {
        if (
          !(arg === "$" || (arg === "+" && context.allows(STORED_SINCE.commandsOfVersion3))) ||
          at < (keys[0] ?? 0) + keys.length
        )
          return arg;
        const stream = context.find(context.arg(at - keys.length), streamKind);
        return idText(positionOf(stream instanceof ErrorReply ? undefined : stream, arg));
      });
    },
  },
  run(context) {
    const options = readOptions(context.args);
    if (options instanceof ErrorReply) return options;
    const allowance = new ReadBudget(context);
    const found: Reply[] = [];
    for (const { key, id } of options.streams) {
      const stream = context.find(key, streamKind);
      if (stream instanceof ErrorReply) return stream;
      if (id === ">")
        return refusal(
          "ERR The > ID can be specified only when calling XREADGROUP using the GROUP <group> <consumer> option.",
        );
      const wantsLast = id === "+" && context.allows(STORED_SINCE.commandsOfVersion3);
      const tooMuch = wantsLast ? context.spend(LAST_ENTRY_STEPS) : null;
      const after = tooMuch ?? (id === "$" || wantsLast ? positionOf(stream, id) : idArgument(id));
      if (after instanceof ErrorReply) return after;
      const entries = stream === undefined ? [] : entriesAfter(stream, after, options.count, allowance);
      // The allowance has limited the search; the reply is not built yet.
      const refused = allowance.refusal ?? context.spend(readSteps(entries));
      if (refused !== null) return refused;
      if (entries.length > 0) found.push(key, entries.map(entryReply));
    }
    return found.length === 0 ? null : found;
  },
});

/** The id behind which `$` reads new entries, and `+` also the last one. */
function positionOf(stream: Stream | undefined, id: string): StreamId {
  const last = id === "+" ? stream?.entries.lastUpTo(LAST_ID) : undefined;
  return (last === undefined ? stream?.lastId : idBefore(last.key)) ?? FIRST_ID;
}

/** Up to `count` entries behind `after`, as far as `allowance` goes. */
export function entriesAfter(
  stream: Stream,
  after: StreamId,
  count: number,
  allowance: ReadBudget,
): readonly OrderedMember[] {
  const found: OrderedMember[] = [];
  const from = idAfter(after);
  if (from !== null)
    stream.entries.ascend(from, (entry) => allowance.takes(entry.fields) && found.push(entry) < count);
  return found;
}

/** The price of decoding `entries` and returning them. */
export function readSteps(entries: readonly OrderedMember[]): number {
  let fields = 0;
  for (const entry of entries) fields += entry.fields.length;
  return entries.length * STEPS_PER_RECORD + fields * STEPS_PER_FIELD;
}

export function hasEntriesAfter(stream: Stream, after: StreamId): boolean {
  return entriesAfter(stream, after, 1, new ReadBudget()).length > 0;
}
