/** Redis stores a small set of integers as a sorted array, and so returns it in ascending order. Programs have come to rely on that. */
import { STORED_SINCE } from "../../../foundation/base/stored-versions.ts";
import type { ShardContext } from "../../../storage/shard/execution/shard-context.ts";
import { PackedReply, type Reply } from "../../../storage/shard/reply.ts";
import { parseInteger } from "../shared/number-arguments.ts";

/** The default of `set-max-intset-entries`. */
const SORTED_MEMBERS_MAX = 512;

/** Returns `reply` sorted if it lists such a set, and otherwise unchanged. */
export function inIntegerOrder(context: ShardContext, reply: Reply): Reply {
  const isPacked = reply instanceof PackedReply;
  if (!isPacked && !Array.isArray(reply)) return reply;
  // The first character of a page is the length of its first member.
  const first = isPacked
    ? reply.page.slice(1, 1 + reply.page.charCodeAt(0))
    : (reply[0] as string | undefined);
  const count = isPacked ? reply.count : reply.length;
  if (
    count > SORTED_MEMBERS_MAX ||
    parseInteger(first ?? "") === null ||
    !context.followsRule(STORED_SINCE.sortedIntegerSets)
  )
    return reply;
  const integers = (isPacked ? reply.unpack() : (reply as readonly string[])).flatMap(
    (member) => parseInteger(member) ?? [],
  );
  return integers.length < count
    ? reply
    : integers.sort((left, right) => (left < right ? -1 : 1)).map(String);
}
