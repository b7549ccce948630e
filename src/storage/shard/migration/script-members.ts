/** Up to cluster version 3, each command of a script is limited by the members that it handles. */
import { type ErrorReply, refusal } from "../reply.ts";

const SCRIPT_MEMBERS_MAX = 100_000;

const TOO_LONG_FOR_SCRIPT = refusal(
  `ERR one command of a script tells up to ${SCRIPT_MEMBERS_MAX} members, and looks for or changes a quarter of that: use ranges, or call it outside of the script`,
);

/** Returns an error if a script's command handles too many members, or null. @see ShardCommand.effort */
export function refusalOfMembers(effort: number): ErrorReply | null {
  return effort > SCRIPT_MEMBERS_MAX ? TOO_LONG_FOR_SCRIPT : null;
}
