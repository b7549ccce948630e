/** How a call is declared that may go through many members. */
// @public

import type { Work } from "../../store/work.ts";
import type { Reply } from "../reply.ts";
import type { ShardCommand } from "./shard-command.ts";
import type { ShardContext } from "./shard-context.ts";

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
  members: (context: ShardContext) => number,
  work: (context: ShardContext) => Work<Reply>,
  weight = EFFORT_OF_MEMBER,
  brief?: (context: ShardContext) => Reply,
): LongCall {
  const effort = (context: ShardContext): number => members(context) * weight;
  return {
    effort,
    work,
    run: (context) =>
      brief !== undefined && effort(context) <= EFFORT_AT_ONCE_MAX
        ? brief(context)
        : runAtOnce(context, work(context)),
  };
}

function runAtOnce(context: ShardContext, work: Work<Reply>): Reply {
  for (let next = work.next(); ; next = work.next()) {
    if (next.done === true) return next.value;
    context.reportProgress();
  }
}
