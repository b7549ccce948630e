/** XDELEX and XACKDEL: delete entries with regard to the consumer groups. @see references.ts */

import { STORED_SINCE } from "../../../foundation/base/stored-versions.ts";
import { UNTOLD } from "../../../storage/shard/change.ts";
import { type Aftermath, type Effect, onKeyWith } from "../../../storage/shard/effects/effect.ts";
import { events } from "../../../storage/shard/effects/key-events.ts";
import { integerArgument, SYNTAX_ERROR } from "../../../storage/shard/execution/arguments.ts";
import type { ShardContext } from "../../../storage/shard/execution/shard-context.ts";
import { ErrorReply, type Reply, refusal } from "../../../storage/shard/reply.ts";
import type { Stream } from "../../../storage/store/collections/stream.ts";
import { streamKind } from "../../../storage/store/values/stream.ts";
import { defineCommand, oneKey } from "../define-command.ts";
import { idArguments } from "./arguments.ts";
import { pendingSteps } from "./prices.ts";
import { chargedGroups, isReferenced, policyOf, type ReferencePolicy } from "./references.ts";

/** The replies for one id. */
const NOT_FOUND = -1;
const DELETED = 1;
const REFERENCED = 2;

const OPTIONS = "[KEEPREF|DELREF|ACKED] IDS numids:integer id [id ...]";

interface Deletion {
  /** The group that acknowledges the entries; null for XDELEX. */
  readonly group: string | null;
  readonly policy: ReferencePolicy;
  readonly ids: readonly string[];
}

export const XDELEX = defineCommand({
  name: "xdelex",
  executes: "shard",
  arity: -5,
  flags: ["write", "fast"],
  keys: oneKey("RW delete"),
  group: "stream",
  syntax: `key ${OPTIONS}`,
  summary: "Deletes messages from a stream, with regard to its consumer groups.",
  since: STORED_SINCE.commandsOfVersion3,
  notifies: events("stream", "xdel"),
  replicates: replicateDeletion,
  run: deleteEntries,
});

export const XACKDEL = defineCommand({
  name: "xackdel",
  executes: "shard",
  arity: -6,
  flags: ["write", "fast"],
  keys: oneKey("RW delete"),
  group: "stream",
  syntax: `key group ${OPTIONS}`,
  summary: "Acknowledges messages for a consumer group, and deletes them from the stream.",
  since: STORED_SINCE.commandsOfVersion3,
  notifies: events("stream", "xdel"),
  replicates: replicateDeletion,
  run: deleteEntries,
});

function parseDeletion(args: readonly string[]): Deletion | ErrorReply {
  const group = args[0]?.toLowerCase() === "xackdel" ? (args[2] as string) : null;
  let policy: ReferencePolicy | undefined;
  let ids: readonly string[] | undefined;
  for (let at = group === null ? 2 : 3; at < args.length; at++) {
    const word = (args[at] as string).toUpperCase();
    if (word === "IDS" && at + 1 < args.length) {
      const count = integerArgument(args[at + 1] as string);
      if (count instanceof ErrorReply || count < 1)
        return refusal("ERR Number of IDs must be a positive integer");
      ids = args.slice(at + 2, at + 2 + count);
      if (ids.length < count) return refusal("ERR The `numids` parameter must match the number of arguments");
      at += 1 + count;
    } else if (policy === undefined && policyOf(word) !== undefined) policy = policyOf(word);
    else return SYNTAX_ERROR;
  }
  return ids === undefined
    ? refusal("ERR IDS option is required")
    : { group, policy: policy ?? "KEEPREF", ids };
}

function deleteEntries(context: ShardContext): Reply {
  const open = context.open(context.arg(1), streamKind);
  if (open instanceof ErrorReply) return open;
  const deletion = parseDeletion(context.args);
  if (deletion instanceof ErrorReply) return deletion;
  const { group, policy } = deletion;
  if (open === undefined || (group !== null && open.value.groups.find(group) === undefined))
    return deletion.ids.map(() => NOT_FOUND);
  const stream = open.value;
  const ids = idArguments(deletion.ids);
  if (ids instanceof ErrorReply) return ids;
  const groups =
    context.spend(Math.ceil(pendingSteps(ids.length, group?.length ?? 0) / 2)) ??
    (policy === "KEEPREF" ? [] : chargedGroups(context, stream, ids.length));
  if (groups instanceof ErrorReply) return groups;
  const { length, size } = stream;
  const replies = ids.map((id) => {
    if (group !== null && !stream.groups.deletePending(group, id)) return NOT_FOUND;
    if (policy === "ACKED" && isReferenced(stream, groups, id)) return REFERENCED;
    return stream.delete(id) || group !== null ? DELETED : NOT_FOUND;
  });
  if (policy === "DELREF") {
    const released = ids.filter((_, at) => group === null || replies[at] === DELETED);
    for (const { name } of groups) for (const id of released) stream.groups.deletePending(name, id);
  }
  if (stream.length < length) open.save();
  else if (stream.size < size) open.save(UNTOLD);
  return replies;
}

/** Replicates the deletion as XACK and XDEL, in the order in which the stream was changed. */
function replicateDeletion(args: readonly string[], reply: Reply, after: Aftermath): readonly Effect[] {
  const key = args[1] as string;
  const { group, policy, ids } = parseDeletion(args) as Deletion;
  const deleted = ids.filter((_, at) => (reply as readonly Reply[])[at] === DELETED);
  const effects = group === null ? [] : [onKeyWith("XACK", key, [group].concat(ids))];
  if (deleted.length > 0) effects.push(onKeyWith("XDEL", key, deleted));
  const released = group === null ? ids : deleted;
  if (policy === "DELREF" && released.length > 0)
    for (const { name } of (after.valueOf(key) as Stream).groups.all())
      effects.push(onKeyWith("XACK", key, [name].concat(released)));
  return effects;
}
