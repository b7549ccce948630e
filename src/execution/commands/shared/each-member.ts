/** Calls that do the same with each member that they name, which may be very many. */

import { EFFORT_OF_MEMBER, inSteps } from "../../../storage/shard/execution/incremental.ts";
import type { OpenCollection, ShardContext } from "../../../storage/shard/execution/shard-context.ts";
import { ErrorReply, type Reply } from "../../../storage/shard/reply.ts";
import type { TextTable } from "../../../storage/store/collections/text-table.ts";
import type { CollectionKind } from "../../../storage/store/value-kind.ts";
import type { Collection } from "../../../storage/store/value-table.ts";
import { PIECE_MEMBERS } from "../../../storage/store/work.ts";

interface EachMember<Value extends Collection> {
  readonly kind: CollectionKind<Value>;
  /** An absent collection is made. */
  readonly creates: boolean;
  /** Arguments of a member. */
  readonly width: 1 | 2;
  /** Applies the arguments from `from` up to `end`, and returns how many members have come or gone. */
  readonly change: (value: Value, args: readonly string[], from: number, end: number) => number;
  /** Applies all arguments in one piece. Returns null, with no effect, if they need {@link change}. */
  readonly changeAll?: (value: Value, context: ShardContext) => number | null;
  /** Whether the collection has changed if none came and none went. */
  readonly changesAlways?: true;
}

/** Returns the `change` of a command that adds or removes members by name. `changeOne` returns whether it did. */
export function byName<Value extends Collection>(
  changeOne: (value: Value, name: string) => boolean,
): EachMember<Value>["change"] {
  return (value, args, from, end) => {
    let changed = 0;
    for (let at = from; at < end; at++) if (changeOne(value, args[at] as string)) changed++;
    return changed;
  };
}

/** The `changeAll` of a command that sets members of a hash or set. A small table takes them as the log has packed them. */
export function setPacked(table: TextTable, context: ShardContext): number | null {
  const { width, smallMembersMax, smallBytesMax } = table.shape;
  if (table.plainPage === null || context.count - 2 > width * smallMembersMax) return null;
  const run = context.packedArguments(smallBytesMax);
  return run === null ? null : table.setPacked(run);
}

/** Returns `listing`, a command that lists a whole hash or set, with a small table's page as its reply. */
export function listingPage<Value extends Collection & TextTable>(
  kind: CollectionKind<Value>,
  listing: ReturnType<typeof inSteps>,
): ReturnType<typeof inSteps> {
  const run = (context: ShardContext): Reply => {
    const table = context.find(context.arg(1), kind);
    if (table === undefined || table instanceof ErrorReply) return table ?? [];
    const page = table.plainPage;
    return page === null ? listing.run(context) : context.listOf(page, table.size * table.shape.width);
  };
  return { ...listing, run };
}

/** Reply: how many have come or gone. The members stand behind the key. */
export function forEachMember<Value extends Collection>(each: EachMember<Value>): ReturnType<typeof inSteps> {
  const { width, change } = each;
  const open = (context: ShardContext): OpenCollection<Value> | undefined | ErrorReply =>
    each.creates ? context.openOrCreate(context.arg(1), each.kind) : context.open(context.arg(1), each.kind);
  const save = (opened: OpenCollection<Value>, changed: number): Reply => {
    if (changed > 0 || each.changesAlways === true) opened.save();
    return changed;
  };
  return inSteps(
    (context) => (context.count - 2) / width,
    function* (context) {
      const opened = open(context);
      if (opened === undefined || opened instanceof ErrorReply) return opened ?? 0;
      let changed = 0;
      for (let from = 2; from < context.args.length; from += PIECE_MEMBERS) {
        changed += change(
          opened.value,
          context.args,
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
      const changed =
        each.changeAll?.(opened.value, context) ?? change(opened.value, context.args, 2, context.count);
      return save(opened, changed);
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
