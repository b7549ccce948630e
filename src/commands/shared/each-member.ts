/** Calls that do the same with each member that they name, which may be very many. */

import { EFFORT_OF_MEMBER, inSteps } from "../../shard/execution/incremental.ts";
import type { OpenCollection, ShardCall } from "../../shard/execution/shard-call.ts";
import { ErrorReply, type Reply } from "../../shard/reply.ts";
import type { CollectionKind } from "../../store/value-kind.ts";
import type { Collection } from "../../store/value-table.ts";
import { PIECE_MEMBERS } from "../../store/work.ts";

interface EachMember<Value extends Collection> {
  readonly kind: CollectionKind<Value>;
  /** An absent collection is made. */
  readonly creates: boolean;
  /** Arguments of a member. */
  readonly width: 1 | 2;
  /** Whether the collection has now one more or one less. */
  readonly change: (value: Value, call: ShardCall, at: number) => boolean;
  /** Whether the collection has changed if none came and none went. */
  readonly changesAlways?: true;
}

/** Reply: how many have come or gone. The members stand behind the key. */
export function forEachMember<Value extends Collection>(each: EachMember<Value>): ReturnType<typeof inSteps> {
  const { width } = each;
  const open = (call: ShardCall): OpenCollection<Value> | undefined | ErrorReply =>
    each.creates ? call.openOrCreate(call.arg(1), each.kind) : call.open(call.arg(1), each.kind);
  const changeSome = (value: Value, call: ShardCall, from: number, end: number): number => {
    let changed = 0;
    for (let at = from; at < end; at += width) if (each.change(value, call, at)) changed++;
    return changed;
  };
  const save = (opened: OpenCollection<Value>, changed: number): Reply => {
    if (changed > 0 || each.changesAlways === true) opened.save();
    return changed;
  };
  return inSteps(
    (call) => (call.args.length - 2) / width,
    function* (call) {
      const opened = open(call);
      if (opened === undefined || opened instanceof ErrorReply) return opened ?? 0;
      let changed = 0;
      for (let from = 2; from < call.args.length; from += PIECE_MEMBERS) {
        changed += changeSome(opened.value, call, from, Math.min(from + PIECE_MEMBERS, call.args.length));
        yield;
      }
      return save(opened, changed);
    },
    EFFORT_OF_MEMBER,
    (call) => {
      const opened = open(call);
      if (opened === undefined || opened instanceof ErrorReply) return opened ?? 0;
      return save(opened, changeSome(opened.value, call, 2, call.args.length));
    },
  );
}

/** Reply: what `tell` says of each name behind the key. `value`: undefined where the key is absent. */
export function tellEach<Value extends Collection>(
  kind: CollectionKind<Value>,
  tell: (value: Value | undefined, name: string) => Reply,
): ReturnType<typeof inSteps> {
  return inSteps(
    (call) => call.args.length - 2,
    function* (call) {
      const value = call.find(call.arg(1), kind);
      if (value instanceof ErrorReply) return value;
      const told: Reply[] = [];
      for (let at = 2; at < call.args.length; at++) {
        told.push(tell(value, call.arg(at)));
        if (at % PIECE_MEMBERS === 0) yield;
      }
      return told;
    },
    EFFORT_OF_MEMBER,
    (call) => {
      const value = call.find(call.arg(1), kind);
      return value instanceof ErrorReply ? value : call.args.slice(2).map((name) => tell(value, name));
    },
  );
}
