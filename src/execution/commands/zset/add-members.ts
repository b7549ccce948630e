/** Adds members to a sorted set, or gives them other scores, under the conditions of ZADD. */

import type { OpenCollection, ShardContext } from "../../../storage/shard/execution/shard-context.ts";
import { ErrorReply, type Reply, refusal } from "../../../storage/shard/reply.ts";
import type { SortedSet } from "../../../storage/store/collections/sorted-set.ts";
import { sortedSetKind } from "../../../storage/store/values/sorted-set.ts";
import { PIECE_MEMBERS, type Work } from "../../../storage/store/work.ts";
import type { Member } from "./scored-members.ts";

export interface AddOptions {
  /** Only members that are not there, or only those that are. */
  readonly onlyNew: boolean;
  readonly onlyPresent: boolean;
  /** Present members only get a greater score, or only a lower one. */
  readonly onlyGreater: boolean;
  readonly onlyLower: boolean;
  readonly countsChanged: boolean;
}

type Outcome = "added" | "changed" | "same" | "refused";

/** Reply: how many are new, or changed as well if that is asked for. */
export function addMembers(context: ShardContext, members: readonly Member[], options: AddOptions): Reply {
  const set = openFor(context, options);
  if (set === undefined || set instanceof ErrorReply) return set ?? 0n;
  const adding = new Adding(set, options);
  adding.add(members, 0, members.length);
  return adding.end();
}

/** Likewise, a piece at a time. */
export function* addMany(
  context: ShardContext,
  members: readonly Member[],
  options: AddOptions,
): Work<Reply> {
  const set = openFor(context, options);
  if (set === undefined || set instanceof ErrorReply) return set ?? 0n;
  const adding = new Adding(set, options);
  for (let from = 0; from < members.length; from += PIECE_MEMBERS / 4) {
    adding.add(members, from, Math.min(from + PIECE_MEMBERS / 4, members.length));
    yield;
  }
  return adding.end();
}

class Adding {
  readonly #set: OpenCollection<SortedSet>;
  readonly #options: AddOptions;
  #added = 0;
  #changed = 0;

  constructor(set: OpenCollection<SortedSet>, options: AddOptions) {
    this.#set = set;
    this.#options = options;
  }

  /** Adds those from the place `from` up to `end`. */
  add(members: readonly Member[], from: number, end: number): void {
    for (let at = from; at < end; at++) {
      const [name, score] = members[at] as Member;
      const outcome = addMember(this.#set.value, name, this.#set.value.get(name), score, this.#options);
      if (outcome === "added") this.#added++;
      else if (outcome === "changed") this.#changed++;
    }
  }

  end(): Reply {
    const all = this.#added + this.#changed;
    if (all > 0) this.#set.save();
    return BigInt(this.#options.countsChanged ? all : this.#added);
  }
}

/** Adds to the score of a member. Reply: the new one, or null when `options` forbid it. */
export function incrementMember(context: ShardContext, [name, by]: Member, options: AddOptions): Reply {
  const set = openFor(context, options);
  if (set === undefined || set instanceof ErrorReply) return set ?? null;
  const old = set.value.get(name);
  const sum = (old ?? 0) + by;
  if (Number.isNaN(sum)) return refusal("ERR resulting score is not a number (NaN)");
  const outcome = addMember(set.value, name, old, sum, options);
  if (outcome === "added" || outcome === "changed") set.save("zincr");
  return outcome === "refused" ? null : sum;
}

function openFor(
  context: ShardContext,
  { onlyPresent }: AddOptions,
): OpenCollection<SortedSet> | undefined | ErrorReply {
  const key = context.arg(1);
  return onlyPresent ? context.open(key, sortedSetKind) : context.openOrCreate(key, sortedSetKind);
}

function addMember(
  set: SortedSet,
  member: string,
  old: number | undefined,
  score: number,
  options: AddOptions,
): Outcome {
  if (old === undefined) {
    if (options.onlyPresent) return "refused";
    set.replace(member, old, score);
    return "added";
  }
  const { onlyNew, onlyGreater, onlyLower } = options;
  if (onlyNew || (onlyGreater && score <= old) || (onlyLower && score >= old)) return "refused";
  if (score === old) return "same";
  set.replace(member, old, score);
  return "changed";
}
