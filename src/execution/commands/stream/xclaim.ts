/** XCLAIM and XAUTOCLAIM: a consumer takes over what others were given and have not acknowledged. */

import { events } from "../../../storage/shard/effects/key-events.ts";
import { integerArgument, SYNTAX_ERROR } from "../../../storage/shard/execution/arguments.ts";
import type { OpenCollection, ShardContext } from "../../../storage/shard/execution/shard-context.ts";
import { ErrorReply, type Reply, refusal, replyMemoryBytes } from "../../../storage/shard/reply.ts";
import type { Stream } from "../../../storage/store/collections/stream.ts";
import {
  incremented,
  type PendingEntry,
  type StreamGroup,
} from "../../../storage/store/collections/stream-groups.ts";
import { FIRST_ID, idAfter, idText, type StreamId } from "../../../storage/store/collections/stream-id.ts";
import { streamKind } from "../../../storage/store/values/stream.ts";
import { defineCommand, oneKey } from "../define-command.ts";
import { idArgument, startArgument } from "./arguments.ts";
import { chargeDeliveries, groupRecordSteps, STEPS_PER_FIELD, STEPS_PER_RECORD } from "./prices.ts";
import { replicateClaim } from "./replication.ts";
import { consumerEvent, openConsumer } from "./xgroup.ts";
import { noSuchGroup } from "./xpending.ts";

/** Entries that XAUTOCLAIM looks at for each that it may return. */
const ATTEMPTS_PER_ENTRY = 10;
const COUNT_DEFAULT = 100;
/** Who wants more asks again, from where the answer says. */
const COUNT_MAX = 10_000;

/** On which terms pending entries change hands. */
interface ClaimTerms {
  /** They were delivered so long ago at least. */
  readonly idleMs: number;
  /** When they count as delivered. */
  readonly deliveredMs: number;
  /** How often they count as delivered; null: once more than before, but as often where only ids are told. */
  readonly deliveries: number | null;
  /** JUSTID. */
  readonly tellsIds: boolean;
  /** FORCE: also what is not pending. */
  readonly isForced: boolean;
}

interface ClaimOptions extends ClaimTerms {
  readonly ids: readonly StreamId[];
  readonly lastId: StreamId;
}

export const XCLAIM = defineCommand({
  name: "xclaim",
  executes: "shard",
  arity: -6,
  flags: ["write", "fast"],
  keys: oneKey("RW update"),
  group: "stream",
  syntax:
    "key group consumer min-idle-time id [id ...] [IDLE ms:integer] [TIME unix-time-milliseconds] [RETRYCOUNT count] [FORCE] [JUSTID] [LASTID lastid]",
  summary:
    "Changes, or acquires, ownership of a message in a consumer group, as if the message was delivered a consumer group member.",
  notifies: events("stream", "xgroup-createconsumer"),
  replicates: replicateClaim,
  isTimed: true,
  run(context) {
    const open = openGroup(context);
    if (open instanceof ErrorReply) return open;
    const options = claimOptions(context);
    if (options instanceof ErrorReply) return options;
    const refused = chargeClaims(context, open, options.ids, options.tellsIds);
    if (refused !== null) return refused;
    const { groups } = open.stream.value;
    if (options.lastId > open.group.lastId) {
      open.group.lastId = options.lastId;
      groups.save(open.group);
    }
    const claim = new Claim(context, open, options);
    for (const id of options.ids) claim.take(id, groups.findPending(open.group.name, id));
    claim.end();
    return claim.taken;
  },
});

export const XAUTOCLAIM = defineCommand({
  name: "xautoclaim",
  executes: "shard",
  arity: -6,
  flags: ["write", "fast"],
  keys: oneKey("RW delete"),
  group: "stream",
  syntax: "key group consumer min-idle-time start [COUNT count] [JUSTID]",
  summary:
    "Changes, or acquires, ownership of messages in a consumer group, as if the messages were delivered to as consumer group member.",
  differences: "COUNT is capped at 10,000.",
  notifies: events("stream", "xgroup-createconsumer"),
  replicates: replicateClaim,
  isTimed: true,
  run(context) {
    const idleMs = integerArgument(context.arg(4));
    if (idleMs instanceof ErrorReply) return refusal("ERR Invalid min-idle-time argument for XAUTOCLAIM");
    const from = startArgument(context.arg(5));
    if (from instanceof ErrorReply) return from;
    const options = autoclaimOptions(context.args);
    if (options instanceof ErrorReply) return options;
    const open = openGroup(context);
    if (open instanceof ErrorReply) return open;
    const { count, tellsIds } = options;
    const terms = { idleMs, deliveredMs: context.nowMs, deliveries: null, tellsIds, isForced: false };
    const refused = chargeAutoclaim(context, open, from, count, terms);
    if (refused !== null) return refused;
    const claim = new Claim(context, open, terms);
    const { groups } = open.stream.value;
    let attempts = count * ATTEMPTS_PER_ENTRY;
    let next = groups.firstPending(open.group.name, from);
    while (next !== undefined && attempts-- > 0 && claim.taken.length + claim.gone.length < count) {
      claim.take(next.id, next);
      const after = idAfter(next.id);
      next = after === null ? undefined : groups.firstPending(open.group.name, after);
    }
    claim.end();
    return [idText(next?.id ?? FIRST_ID), claim.taken, claim.gone];
  },
});

interface OpenGroup {
  readonly stream: OpenCollection<Stream>;
  readonly group: StreamGroup;
}

/** One consumer that takes entries over. */
class Claim {
  /** What it got, as it is told. */
  readonly taken: Reply[] = [];
  /** Ids that were pending although their entries are gone. */
  readonly gone: Reply[] = [];
  readonly #open: OpenGroup;
  readonly #terms: ClaimTerms;
  readonly #nowMs: number;
  readonly #consumer;

  constructor(context: ShardContext, open: OpenGroup, terms: ClaimTerms) {
    this.#open = open;
    this.#terms = terms;
    this.#nowMs = context.nowMs;
    this.#consumer = openConsumer(open.stream.value, open.group.name, context.arg(3), context.nowMs);
  }

  take(id: StreamId, pending: PendingEntry | undefined): void {
    const { idleMs, deliveredMs, deliveries, tellsIds, isForced } = this.#terms;
    const { entries, groups } = this.#open.stream.value;
    const { name } = this.#open.group;
    const fields = entries.get(id);
    if (fields === undefined) {
      if (groups.deletePending(name, id)) this.gone.push(idText(id));
      return;
    }
    if (pending === undefined && !isForced) return;
    if (pending !== undefined && this.#nowMs - pending.deliveredMs < idleMs) return;
    const before = pending?.deliveries ?? 1;
    groups.savePending(name, {
      id,
      consumer: this.#consumer.name,
      deliveredMs,
      deliveries: deliveries ?? (tellsIds ? before : incremented(before)),
    });
    this.#consumer.activeMs = this.#nowMs;
    this.taken.push(tellsIds ? idText(id) : [idText(id), fields]);
  }

  end(): void {
    const { stream, group } = this.#open;
    const event = consumerEvent(stream.value, group.name, this.#consumer);
    stream.value.groups.saveConsumer(group.name, this.#consumer);
    stream.save(event);
  }
}

/** Charges the claim of `ids`. An id may come many times, and the reply has its entry each time. */
function chargeClaims(
  context: ShardContext,
  { stream, group }: OpenGroup,
  ids: readonly StreamId[],
  tellsIds: boolean,
): ErrorReply | null {
  for (const id of ids) {
    const fields = stream.value.entries.get(id) ?? [];
    const refused = context.spend(
      STEPS_PER_RECORD + 2 * fields.length * STEPS_PER_FIELD,
      tellsIds ? 0 : replyMemoryBytes(fields),
    );
    if (refused !== null) return refused;
  }
  return chargeDeliveries(context, ids.length, group.name.length + context.arg(3).length);
}

/** Charges the search of XAUTOCLAIM, and the claim of the first `count` pending entries that are idle long enough. */
function chargeAutoclaim(
  context: ShardContext,
  open: OpenGroup,
  from: StreamId,
  count: number,
  { idleMs, tellsIds }: ClaimTerms,
): ErrorReply | null {
  const stream = open.stream.value;
  let attempts = count * ATTEMPTS_PER_ENTRY;
  const refused = context.spend(4 * groupRecordSteps(stream, attempts));
  if (refused !== null) return refused;
  const ids: StreamId[] = [];
  stream.groups.visitPending(open.group.name, { from }, ({ id, deliveredMs }) => {
    if (context.nowMs - deliveredMs >= idleMs) ids.push(id);
    return --attempts > 0 && ids.length < count;
  });
  return chargeClaims(context, open, ids, tellsIds);
}

function openGroup(context: ShardContext): OpenGroup | ErrorReply {
  const stream = context.open(context.arg(1), streamKind);
  if (stream instanceof ErrorReply) return stream;
  const group = stream?.value.groups.find(context.arg(2));
  if (stream === undefined || group === undefined) return noSuchGroup(context.arg(1), context.arg(2));
  return { stream, group };
}

function claimOptions({ args, nowMs }: ShardContext): ClaimOptions | ErrorReply {
  const idleMs = integerArgument(args[4] as string);
  if (idleMs instanceof ErrorReply) return refusal("ERR Invalid min-idle-time argument for XCLAIM");
  const ids: StreamId[] = [];
  let at = 5;
  for (; at < args.length; at++) {
    const id = idArgument(args[at] as string);
    if (id instanceof ErrorReply) break;
    ids.push(id);
  }
  let deliveredMs = nowMs;
  let deliveries: number | null = null;
  let tellsIds = false;
  let isForced = false;
  let lastId = FIRST_ID;
  for (; at < args.length; at++) {
    const option = (args[at] as string).toUpperCase();
    const value = args[at + 1];
    if (option === "FORCE") {
      isForced = true;
    } else if (option === "JUSTID") {
      tellsIds = true;
    } else if (value !== undefined && option === "LASTID") {
      const id = idArgument(value);
      if (id instanceof ErrorReply) return id;
      lastId = id;
      at++;
    } else if (value !== undefined && (option === "IDLE" || option === "TIME" || option === "RETRYCOUNT")) {
      const given = integerArgument(value);
      if (given instanceof ErrorReply) return refusal(`ERR Invalid ${option} option argument for XCLAIM`);
      if (option === "RETRYCOUNT") deliveries = given < 0 ? null : given;
      else deliveredMs = option === "IDLE" ? nowMs - given : given;
      at++;
    } else {
      return refusal(`ERR Unrecognized XCLAIM option '${args[at]}'`);
    }
  }
  // Clients reckon by clocks of their own: what cannot be is taken for now.
  if (deliveredMs < 0 || deliveredMs > nowMs) deliveredMs = nowMs;
  return { ids, lastId, idleMs, deliveredMs, deliveries, tellsIds, isForced };
}

function autoclaimOptions(args: readonly string[]): { count: number; tellsIds: boolean } | ErrorReply {
  let count = COUNT_DEFAULT;
  let tellsIds = false;
  for (let at = 6; at < args.length; at++) {
    const option = (args[at] as string).toUpperCase();
    if (option === "COUNT" && at + 1 < args.length) {
      const given = integerArgument(args[++at] as string);
      if (given instanceof ErrorReply || given < 1 || given === Number.MAX_SAFE_INTEGER)
        return refusal("ERR COUNT must be > 0");
      count = Math.min(given, COUNT_MAX);
    } else if (option === "JUSTID") {
      tellsIds = true;
    } else {
      return SYNTAX_ERROR;
    }
  }
  return { count, tellsIds };
}
