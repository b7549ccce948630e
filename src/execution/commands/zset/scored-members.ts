/** Members of sorted sets with their scores, on their way into an answer or another set. */

import { MEMBERS_AT_ONCE_MAX, TOO_MANY_MEMBERS } from "../../../storage/shard/execution/arguments.ts";
import type { ErrorReply, Reply } from "../../../storage/shard/reply.ts";
import type { ScoredMembers, SortedSet } from "../../../storage/store/collections/sorted-set.ts";
import { orderOf, PIECE_MEMBERS, type Work } from "../../../storage/store/work.ts";
import type { RankRange } from "./score-arguments.ts";

export type Member = readonly [name: string, score: number];

/** The members of these ranks, unless they are too many; the last one first if `isReverse`. */
export function membersOf(
  set: SortedSet,
  { from, end }: RankRange,
  isReverse = false,
): readonly Member[] | ErrorReply {
  if (Math.min(end, set.size) - from > MEMBERS_AT_ONCE_MAX) return TOO_MANY_MEMBERS;
  const found: Member[] = [];
  set.visit(from, end, (name, score) => found.push([name, score]));
  return isReverse ? found.reverse() : found;
}

/** Flat, with or without the scores. */
export function toldMembers(members: readonly Member[], withScores: boolean): Reply {
  // Not `flat`, which V8 does not optimise.
  const told: Reply[] = [];
  for (const member of members) {
    told.push(member[0]);
    if (withScores) told.push(member[1]);
  }
  return told;
}

/** Likewise, of very many; the last one first if `isReverse`. */
export function* toldMany(
  { names, scores }: ScoredMembers,
  withScores: boolean,
  isReverse = false,
): Work<Reply> {
  if (!withScores) return isReverse ? names.reverse() : names;
  const told: Reply[] = [];
  for (let done = 0; done < names.length; done++) {
    const at = isReverse ? names.length - 1 - done : done;
    told.push(names[at] as string, scores[at] as number);
    if (done % (4 * PIECE_MEMBERS) === 0) yield;
  }
  return told;
}

/** Members in the order of their scores, and of their names where these are equal. */
export function* inOrder({ names, scores }: ScoredMembers): Work<ScoredMembers> {
  const order = yield* orderOf(names.length, (left, right) => {
    const [score, other] = [scores[left] as number, scores[right] as number];
    if (score !== other) return score < other ? -1 : 1;
    return (names[left] as string) < (names[right] as string) ? -1 : 1;
  });
  const sorted: ScoredMembers = { names: [], scores: [] };
  for (const [done, at] of order.entries()) {
    sorted.names.push(names[at] as string);
    sorted.scores.push(scores[at] as number);
    if (done % (4 * PIECE_MEMBERS) === 0) yield;
  }
  return sorted;
}
