/** How a call is declared that may go through many members. */

import { finish, type Work } from "../../store/work.ts";
import type { Reply } from "../reply.ts";
import type { ShardCall } from "./shard-call.ts";
import type { ShardCommand } from "./shard-command.ts";

/** What takes more is done a piece at a time where that is possible: this is a few milliseconds. */
export const EFFORT_AT_ONCE_MAX = 8_192;
/** Of a member that is only told, and of one that is looked for, changed or sorted. */
export const EFFORT_OF_TOLD = 1;
export const EFFORT_OF_MEMBER = 4;

type LongCall = Required<Pick<ShardCommand, "effort" | "run" | "work">>;

/**
 * A call that does all its work in `work`. `members`: how many it goes through, at most; each counts `weight`. `brief` does the same at once where
 * there are few: a replica may choose it or not, so both must have the same result.
 */
export function inSteps(
  members: (call: ShardCall) => number,
  work: (call: ShardCall) => Work<Reply>,
  weight = EFFORT_OF_MEMBER,
  brief?: (call: ShardCall) => Reply,
): LongCall {
  const effort = (call: ShardCall): number => members(call) * weight;
  return {
    effort,
    work,
    run: (call) =>
      brief !== undefined && effort(call) <= EFFORT_AT_ONCE_MAX ? brief(call) : finish(work(call)),
  };
}
