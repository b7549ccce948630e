/** Calls that do the same with each member that they name, which may be very many. */

import { EFFORT_OF_MEMBER, inSteps } from "../../../storage/shard/execution/incremental.ts";
import type { OpenCollection, ShardContext } from "../../../storage/shard/execution/shard-context.ts";
import { ErrorReply, type Reply } from "../../../storage/shard/reply.ts";
import type { CollectionKind } from "../../../storage/store/value-kind.ts";
import type { Collection } from "../../../storage/store/value-table.ts";
import { PIECE_MEMBERS } from "../../../storage/store/work.ts";

interface EachMember<Value extends Collection> {
  readonly kind: CollectionKind<Value>;
  /** An absent collection is made. */
  readonly creates: boolean;
  /** Arguments of a member. */
  readonly width: 1 | 2;
  /** Whether the collection has now one more or one less. */
  readonly change: (value: Value, context: ShardContext, at: number) => boolean;
  /** Whether the collection has changed if none came and none went. */
  readonly changesAlways?: true;
}

/** Reply: how many have come or gone. The members stand behind the key. */
export function forEachMember<Value extends Collection>(each: EachMember<Value>): ReturnType<typeof inSteps> {
  const { width } = each;
  const open = (context: ShardContext): OpenCollection<Value> | undefined | ErrorReply =>
    each.creates ? context.openOrCreate(context.arg(1), each.kind) : context.open(context.arg(1), each.kind);
  const changeSome = (value: Value, context: ShardContext, from: number, end: number): number => {
    let changed = 0;
    for (let at = from; at < end; at += width) if (each.change(value, context, at)) changed++;
    return changed;
  };
  const save = (opened: OpenCollection<Value>, changed: number): Reply => {
    if (changed > 0 || each.changesAlways === true) opened.save();
    return changed;
  };
  return inSteps(
    (context) => (context.args.length - 2) / width,
    function* (context) {
      const opened = open(context);
      if (opened === undefined || opened instanceof ErrorReply) return opened ?? 0;
      let changed = 0;
      for (let from = 2; from < context.args.length; from += PIECE_MEMBERS) {
        changed += changeSome(
          opened.value,
          context,
          from,
          Math.min(from + PIECE_MEMBERS, context.args.length),
        );
        yield;
      }
      return save(opened, changed);
    },
    EFFORT_OF_MEMBER,
    (context) => {
      const opened = open(context);
      if (opened === undefined || opened instanceof ErrorReply) return opened ?? 0;
      return save(opened, changeSome(opened.value, context, 2, context.args.length));
    },
  );
}

/** Reply: what `lookUp` says of each name behind the key. `value`: undefined where the key is absent. */
export function lookUpEach<Value extends Collection>(
  kind: CollectionKind<Value>,
  lookUp: (value: Value | undefined, name: string) => Reply,
): ReturnType<typeof inSteps> {
  return inSteps(
    (context) => context.args.length - 2,
    function* (context) {
      const value = context.find(context.arg(1), kind);
      if (value instanceof ErrorReply) return value;
      const replies: Reply[] = [];
      for (let at = 2; at < context.args.length; at++) {
        replies.push(lookUp(value, context.arg(at)));
        if (at % PIECE_MEMBERS === 0) yield;
      }
      return replies;
    },
    EFFORT_OF_MEMBER,
    (context) => {
      const value = context.find(context.arg(1), kind);
      return value instanceof ErrorReply ? value : context.args.slice(2).map((name) => lookUp(value, name));
    },
  );
}
