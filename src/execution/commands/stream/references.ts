/**
 * The policies for the references of consumer groups when entries are removed. KEEPREF leaves them, DELREF removes them, and
 * ACKED removes only entries that every group has read and acknowledged.
 */
import { type Effect, onKeyWith } from "../../../storage/shard/effects/effect.ts";
import type { ShardContext } from "../../../storage/shard/execution/shard-context.ts";
import { ErrorReply } from "../../../storage/shard/reply.ts";
import { ENTRY_PAGES, type Stream, type Trimming } from "../../../storage/store/collections/stream.ts";
import type { StreamGroup } from "../../../storage/store/collections/stream-groups.ts";
import { FIRST_ID, idText, type StreamId } from "../../../storage/store/collections/stream-id.ts";
import { entrySteps, groupRecordSteps, pendingSteps } from "./prices.ts";

const POLICIES = ["KEEPREF", "DELREF", "ACKED"] as const;

export type ReferencePolicy = (typeof POLICIES)[number];

/** The replication commands of each trim, keyed by its arguments. They cannot be derived from the stream afterwards. */
const trimEffects = new WeakMap<readonly string[], readonly Effect[]>();

/** Parses a reference policy. `word` must be in upper case. */
export function policyOf(word: string): ReferencePolicy | undefined {
  return POLICIES.find((policy) => policy === word);
}

/** The groups of `stream`, after charging for the removal of `count` entries and of their references. */
export function chargedGroups(
  context: ShardContext,
  stream: Stream,
  count: number,
): StreamGroup[] | ErrorReply {
  const tooMany = context.spend(groupRecordSteps(stream, stream.groups.count));
  if (tooMany !== null) return tooMany;
  const groups = stream.groups.all();
  const steps = groups.reduce(
    (sum, { name }) => sum + pendingSteps(count, name.length),
    pendingSteps(count, 0),
  );
  return context.spend(Math.ceil(steps / 3)) ?? groups;
}

/** Whether one of `groups` has not read the entry, or not acknowledged it. */
export function isReferenced(stream: Stream, groups: readonly StreamGroup[], id: StreamId): boolean {
  return groups.some(({ name, lastId }) => lastId < id || stream.groups.findPending(name, id) !== undefined);
}

/**
 * Charges a trim with DELREF or ACKED, and returns the function that does it and counts the removed entries. `added`: entries that are added in
 * between.
 */
export function prepareTrim(
  context: ShardContext,
  stream: Stream,
  { keep, limit }: Trimming,
  policy: ReferencePolicy,
  added: number,
): (() => number) | ErrorReply {
  const { entries } = stream;
  const excess =
    typeof keep === "number" ? stream.length + added - keep : entries.countRange("", keep) + added;
  const removedMax = Math.max(0, limit > 0 ? Math.min(limit, excess) : excess);
  // As Redis does, ACKED looks a page further for entries that can be removed instead of referenced ones.
  const lookahead = policy === "ACKED" && typeof keep === "number" && excess > 0 ? ENTRY_PAGES.membersMax : 0;
  const firstUnread = policy === "ACKED" ? countReadByAll(context, stream) : stream.length;
  if (firstUnread instanceof ErrorReply) return firstUnread;
  const examinedMax = Math.min(removedMax + lookahead, firstUnread + added);
  const groups =
    context.spend(entrySteps(stream, examinedMax)) ?? chargedGroups(context, stream, examinedMax);
  if (groups instanceof ErrorReply) return groups;
  return () => {
    const seen: StreamId[] = [];
    if (examinedMax > 0)
      entries.ascend(
        FIRST_ID,
        ({ key }) => (typeof keep === "number" || key < keep) && seen.push(key) < examinedMax,
      );
    const free = policy === "ACKED" ? seen.filter((id) => !isReferenced(stream, groups, id)) : seen;
    const ids = free.slice(0, removedMax);
    const firstGap = ids.findIndex((id, at) => id !== seen[at]);
    const effects = remove(context.arg(1), stream, ids, firstGap < 0 ? ids.length : firstGap);
    for (const { name } of policy === "DELREF" ? groups : []) {
      const acknowledged = ids.filter((id) => stream.groups.deletePending(name, id)).map(idText);
      if (acknowledged.length > 0)
        effects.push(onKeyWith("XACK", context.arg(1), [name].concat(acknowledged)));
    }
    trimEffects.set(context.args, effects);
    return ids.length;
  };
}

/** Returns the replication commands for a trim that {@link prepareTrim} has run, or undefined if the command did not trim. */
export function effectsOfTrim(args: readonly string[]): readonly Effect[] | undefined {
  return trimEffects.get(args);
}

/** How many entries every group has read. */
function countReadByAll(context: ShardContext, stream: Stream): number | ErrorReply {
  const groups = chargedGroups(context, stream, 0);
  if (groups instanceof ErrorReply) return groups;
  if (groups.length === 0) return stream.length;
  const lastId = groups.map((group) => group.lastId).reduce((one, other) => (one < other ? one : other));
  return stream.entries.countRange("", `${lastId}\0`);
}

/** Removes the entries `ids`, and returns the replication commands. The first `leading` ids are the head of the stream. */
function remove(key: string, stream: Stream, ids: readonly StreamId[], leading: number): Effect[] {
  const keep = stream.length - leading;
  stream.trim({ keep, isApproximate: false, limit: 0 });
  const effects = leading === 0 ? [] : [onKeyWith("XTRIM", key, ["MAXLEN", "=", `${keep}`])];
  const others = ids.slice(leading);
  for (const id of others) stream.delete(id);
  return others.length === 0 ? effects : [...effects, onKeyWith("XDEL", key, others.map(idText))];
}
