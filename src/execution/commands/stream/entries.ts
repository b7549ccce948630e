/** Entries of streams: XADD, XRANGE, XDEL and their like. */

import { STORED_SINCE } from "../../../foundation/base/stored-versions.ts";
import { events } from "../../../storage/shard/effects/key-events.ts";
import { VERBATIM } from "../../../storage/shard/effects/replication.ts";
import { integerArgument, SYNTAX_ERROR, wrongArguments } from "../../../storage/shard/execution/arguments.ts";
import { inSteps } from "../../../storage/shard/execution/incremental.ts";
import type { ShardContext } from "../../../storage/shard/execution/shard-context.ts";
import { STEPS_PER_RETURNED } from "../../../storage/shard/metering/prices.ts";
import { ErrorReply, FAULTS, type Reply, refusal } from "../../../storage/shard/reply.ts";
import type { OrderedMember } from "../../../storage/store/collections/ordered-page.ts";
import type { Stream, Trimming } from "../../../storage/store/collections/stream.ts";
import {
  FIRST_ID,
  idAfter,
  idText,
  LAST_ID,
  parseWord,
  partsOf,
  type StreamId,
  streamId,
} from "../../../storage/store/collections/stream-id.ts";
import { streamKind } from "../../../storage/store/values/stream.ts";
import { PIECE_MEMBERS, type Work } from "../../../storage/store/work.ts";
import { defineCommand, oneKey } from "../define-command.ts";
import {
  endArgument,
  idArgument,
  idArguments,
  startArgument,
  type TrimOptions,
  trimOptions,
} from "./arguments.ts";
import { LAST_ENTRY_STEPS, STEPS_PER_FIELD, STEPS_PER_RECORD } from "./prices.ts";
import { prepareTrim } from "./references.ts";
import { replicateXadd, replicateXtrim } from "./replication.ts";

const FIELDS_PER_PIECE = 32 * PIECE_MEMBERS;

const NOT_GREATER = refusal(
  "ERR The ID specified in XADD is equal or smaller than the target stream top item",
);

export const XADD = defineCommand({
  name: "xadd",
  executes: "shard",
  arity: -5,
  flags: ["write", "denyoom", "fast"],
  keys: oneKey("RW update"),
  group: "stream",
  syntax:
    "key [NOMKSTREAM] [KEEPREF|DELREF|ACKED] [(MAXLEN|MINID) [=|~] threshold [LIMIT count]] (*|id) field value [field value ...]",
  summary: "Appends a new message to a stream. Creates the key if it doesn't exist.",
  differences: "`*` uses the clock of the receiving node. See [streams](#streams).",
  notifies: events("stream", "xadd", "xtrim"),
  replicates: replicateXadd,
  isTimed: true,
  run(context) {
    const options = trimOptions(context.args, true, context.allows(STORED_SINCE.commandsOfVersion3));
    if (options instanceof ErrorReply) return options;
    const { isExistingOnly, end } = options;
    const given = context.args[end] ?? "*";
    const idOf = idMaker(given, context.nowMs);
    if (idOf instanceof ErrorReply) return idOf;
    const fields = context.args.slice(end + 1);
    if (fields.length === 0 || fields.length % 2 === 1) return wrongArguments("xadd");
    if (given !== "*" && !given.endsWith("-*") && idOf(FIRST_ID) === FIRST_ID)
      return refusal("ERR The ID specified in XADD must be greater than 0-0");
    const stream = isExistingOnly
      ? context.open(context.arg(1), streamKind)
      : context.openOrCreate(context.arg(1), streamKind);
    if (stream === undefined) return null;
    if (stream instanceof ErrorReply) return stream;
    const { value } = stream;
    if (value.lastId === LAST_ID)
      return refusal("ERR The stream has exhausted the last possible ID, unable to add more items");
    const id = idOf(value.lastId);
    if (id === null || id <= value.lastId) return NOT_GREATER;
    const trim = chargedTrim(context, value, options, 1);
    if (trim instanceof ErrorReply) return trim;
    value.add(id, fields);
    const trimmed = trim?.() ?? 0;
    stream.save();
    if (trimmed > 0) context.note(context.arg(1), "xtrim");
    return idText(id);
  },
});

export const XTRIM = defineCommand({
  name: "xtrim",
  executes: "shard",
  arity: -4,
  flags: ["write"],
  keys: oneKey("RW delete"),
  group: "stream",
  syntax: "key (MAXLEN|MINID) [=|~] threshold [LIMIT count] [KEEPREF|DELREF|ACKED]",
  summary: "Deletes messages from the beginning of a stream.",
  differences: "See [streams](#streams).",
  notifies: events("stream", "xtrim"),
  replicates: replicateXtrim,
  run(context) {
    const options = trimOptions(context.args, false, context.allows(STORED_SINCE.commandsOfVersion3));
    if (options instanceof ErrorReply) return options;
    const stream = context.open(context.arg(1), streamKind);
    if (stream === undefined || options.trimming === null) return 0;
    if (stream instanceof ErrorReply) return stream;
    const trim = chargedTrim(context, stream.value, options, 0);
    if (trim instanceof ErrorReply) return trim;
    const removed = trim?.() ?? 0;
    if (removed > 0) stream.save();
    return removed;
  },
});

export const XDEL = defineCommand({
  name: "xdel",
  executes: "shard",
  arity: -3,
  flags: ["write", "fast"],
  keys: oneKey("RW delete"),
  group: "stream",
  syntax: "key id [id ...]",
  summary: "Returns the number of messages after removing them from a stream.",
  notifies: events("stream", "xdel"),
  replicates: VERBATIM,
  ...inSteps(
    (context) => context.args.length - 2,
    function* (context) {
      const stream = context.open(context.arg(1), streamKind);
      if (stream === undefined) return 0;
      if (stream instanceof ErrorReply) return stream;
      const ids = idArguments(context.args.slice(2));
      if (ids instanceof ErrorReply) return ids;
      let removed = 0;
      for (const [at, id] of ids.entries()) {
        if (stream.value.delete(id)) removed++;
        if (at % PIECE_MEMBERS === 0) yield;
      }
      if (removed > 0) stream.save();
      return removed;
    },
  ),
});

export const XLEN = defineCommand({
  name: "xlen",
  executes: "shard",
  arity: 2,
  flags: ["readonly", "fast"],
  keys: oneKey("RO"),
  group: "stream",
  syntax: "key",
  summary: "Return the number of messages in a stream.",
  run(context) {
    const stream = context.find(context.arg(1), streamKind);
    return stream instanceof ErrorReply ? stream : (stream?.length ?? 0);
  },
});

export const XRANGE = defineCommand({
  name: "xrange",
  executes: "shard",
  arity: -4,
  flags: ["readonly"],
  keys: oneKey("RO access"),
  group: "stream",
  syntax: "key start end [COUNT count]",
  summary: "Returns the messages from a stream within a range of IDs.",
  form: "list",
  price: chargedByPiece,
  ...inSteps(entriesTold, (context) => range(context, context.arg(2), context.arg(3), false)),
});

export const XREVRANGE = defineCommand({
  name: "xrevrange",
  executes: "shard",
  arity: -4,
  flags: ["readonly"],
  keys: oneKey("RO access"),
  group: "stream",
  syntax: "key end start [COUNT count]",
  summary: "Returns the messages from a stream within a range of IDs in reverse order.",
  form: "list",
  price: chargedByPiece,
  ...inSteps(entriesTold, (context) => range(context, context.arg(3), context.arg(2), true)),
});

export const XSETID = defineCommand({
  name: "xsetid",
  executes: "shard",
  arity: -3,
  flags: ["write", "denyoom", "fast"],
  keys: oneKey("RW update"),
  group: "stream",
  syntax: "key last-id [ENTRIESADDED entries-added:integer] [MAXDELETEDID max-deleted-id]",
  summary: "An internal command for replicating stream values.",
  notifies: events("stream", "xsetid"),
  replicates: VERBATIM,
  form: "status",
  run: setId,
});

/** An entry as clients read it. */
export function entryReply({ key, fields }: OrderedMember): Reply {
  return [idText(key), fields];
}

/** What gives an entry its id behind the last one of the stream: `*`, `ms-*` or an id. Null: there is none. */
function idMaker(text: string, nowMs: number): ((lastId: StreamId) => StreamId | null) | ErrorReply {
  if (text === "*") {
    return (lastId) => (partsOf(lastId)[0] < nowMs ? streamId(nowMs, 0) : idAfter(lastId));
  }
  const ms = text.endsWith("-*") ? parseWord(text, 0, text.length - 2) : null;
  if (ms !== null) {
    return (lastId) => {
      if (partsOf(lastId)[0] !== ms) return streamId(ms, 0);
      const next = idAfter(lastId);
      return next !== null && partsOf(next)[0] === ms ? next : null;
    };
  }
  const id = idArgument(text);
  return id instanceof ErrorReply ? id : () => id;
}

/** The number of entries in a range is not known in advance, so XRANGE charges each piece before it reads the next. */
function chargedByPiece(): number {
  return 0;
}

/** As {@link prepareTrim} for any policy; null if the command does not trim. */
function chargedTrim(
  context: ShardContext,
  stream: Stream,
  { trimming, policy }: TrimOptions,
  added: number,
): (() => number) | ErrorReply | null {
  if (trimming === null) return null;
  if (policy !== "KEEPREF") return prepareTrim(context, stream, trimming, policy, added);
  return context.spend(trimSteps(stream, trimming)) ?? (() => stream.trim(trimming));
}

/** The price of trimming. Whole pages are dropped unread, unless entries have to be counted in groups. */
function trimSteps({ length }: Stream, { keep, groupOf, limit }: Trimming): number {
  if (groupOf === undefined) return 0;
  const removable = typeof keep === "number" ? Math.max(0, length - keep) : length;
  return (limit > 0 ? Math.min(limit, removable) : removable) * STEPS_PER_RETURNED;
}

/** How many entries XRANGE and XREVRANGE may tell: `COUNT` says it, or nothing. */
function entriesTold(context: ShardContext): number {
  const stream = context.find(context.arg(1), streamKind);
  if (stream === undefined || stream instanceof ErrorReply) return 0;
  const count = context.args.length > 5 ? integerArgument(context.arg(5)) : stream.length;
  return count instanceof ErrorReply ? 0 : Math.min(count, stream.length);
}

function* range(context: ShardContext, from: string, to: string, isReversed: boolean): Work<Reply> {
  const start = startArgument(from);
  if (start instanceof ErrorReply) return start;
  const end = endArgument(to);
  if (end instanceof ErrorReply) return end;
  let count = Number.POSITIVE_INFINITY;
  for (let at = 4; at < context.args.length; at += 2) {
    if (context.arg(at).toUpperCase() !== "COUNT" || at + 1 === context.args.length) return SYNTAX_ERROR;
    const given = integerArgument(context.arg(at + 1));
    if (given instanceof ErrorReply) return given;
    count = Math.max(0, given);
  }
  const stream = context.find(context.arg(1), streamKind);
  if (stream instanceof ErrorReply) return stream;
  const found: Reply[] = [];
  if (stream === undefined) return found;
  if (count === 0) return null;
  const tooMuch = isReversed
    ? context.spend(Math.min(LAST_ENTRY_STEPS, stream.length * STEPS_PER_RECORD))
    : null;
  if (tooMuch !== null) return tooMuch;
  // The next piece begins at the entry that was told last, which is passed over.
  let last: StreamId | null = null;
  let isDone = false;
  while (!isDone) {
    isDone = true;
    let left = PIECE_MEMBERS;
    let fields = 0;
    const before = found.length;
    const take = (entry: OrderedMember): boolean => {
      if (entry.key === last) return true;
      if (isReversed ? entry.key < start : entry.key > end) return false;
      last = entry.key;
      fields += entry.fields.length;
      if (found.push(entryReply(entry)) >= count) return false;
      isDone = --left > 0 && fields < FIELDS_PER_PIECE;
      return isDone;
    };
    if (isReversed) stream.entries.descend(last ?? end, take);
    else stream.entries.ascend(last ?? start, take);
    const refused = context.spend((found.length - before) * STEPS_PER_RECORD + fields * STEPS_PER_FIELD);
    if (refused !== null) return refused;
    yield;
  }
  return found;
}

function setId(context: ShardContext): Reply {
  const { args } = context;
  const id = idArgument(context.arg(2));
  if (id instanceof ErrorReply) return id;
  let added: number | null = null;
  let deletedId = FIRST_ID;
  for (let at = 3; at < args.length; at += 2) {
    const value = args[at + 1];
    const option = context.arg(at).toUpperCase();
    if (value !== undefined && option === "ENTRIESADDED") {
      const given = integerArgument(value);
      if (given instanceof ErrorReply) return given;
      if (given < 0) return refusal("ERR entries_added must be positive");
      added = given;
    } else if (value !== undefined && option === "MAXDELETEDID") {
      const given = idArgument(value);
      if (given instanceof ErrorReply) return given;
      if (id < given)
        return refusal("ERR The ID specified in XSETID is smaller than the provided max_deleted_entry_id");
      deletedId = given;
    } else {
      return SYNTAX_ERROR;
    }
  }
  const stream = context.open(context.arg(1), streamKind);
  if (stream === undefined) return FAULTS["no-such-key"];
  if (stream instanceof ErrorReply) return stream;
  const { value } = stream;
  if (id < value.maxDeletedId)
    return refusal("ERR The ID specified in XSETID is smaller than current max_deleted_entry_id");
  const refused = context.spend(Math.min(LAST_ENTRY_STEPS, value.length * STEPS_PER_RECORD));
  if (refused !== null) return refused;
  if (value.length > 0) {
    if (id < (value.entries.lastUpTo(LAST_ID)?.key ?? FIRST_ID))
      return refusal("ERR The ID specified in XSETID is smaller than the target stream top item");
    if (added !== null && value.length > added)
      return refusal("ERR The entries_added specified in XSETID is smaller than the target stream length");
  }
  value.lastId = id;
  value.entriesAdded = added ?? value.entriesAdded;
  if (deletedId !== FIRST_ID) value.maxDeletedId = deletedId;
  stream.save();
  return "OK";
}
