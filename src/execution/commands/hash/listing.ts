/** Hashes as a whole: how large they are, and what is in them. */

import {
  drawCount,
  MEMBERS_AT_ONCE_MAX,
  SYNTAX_ERROR,
  TOO_MANY_MEMBERS,
} from "../../../storage/shard/execution/arguments.ts";
import { EFFORT_OF_TOLD, inSteps } from "../../../storage/shard/execution/incremental.ts";
import type { ShardContext } from "../../../storage/shard/execution/shard-context.ts";
import { scanSteps } from "../../../storage/shard/metering/prices.ts";
import { ErrorReply } from "../../../storage/shard/reply.ts";
import { drawable } from "../../../storage/store/collections/hash-view.ts";
import { hashKind } from "../../../storage/store/values/hash.ts";
import { defineCommand, oneKey } from "../define-command.ts";
import { RANDOM_COUNT_LIMIT, SCAN_LIMIT } from "../shared/differences.ts";
import { listingPage } from "../shared/each-member.ts";
import { chargeExpiryChecks } from "../shared/hidden-fields.ts";
import { drawMembers } from "../shared/random-members.ts";
import { scanTable } from "../shared/scan-members.ts";

export const HLEN = defineCommand({
  name: "hlen",
  executes: "shard",
  arity: 2,
  flags: ["readonly", "fast"],
  keys: oneKey("RO"),
  group: "hash",
  syntax: "key",
  summary: "Returns the number of fields in a hash.",
  run(context) {
    const hash = context.find(context.arg(1), hashKind);
    return hash instanceof ErrorReply ? hash : (hash?.size ?? 0);
  },
});

export const HGETALL = defineCommand({
  name: "hgetall",
  executes: "shard",
  arity: 2,
  flags: ["readonly"],
  keys: oneKey("RO access"),
  group: "hash",
  syntax: "key",
  summary: "Returns all fields and values in a hash.",
  form: "map",
  ...listingPage(hashKind, telling("both")),
});

export const HKEYS = defineCommand({
  name: "hkeys",
  executes: "shard",
  arity: 2,
  flags: ["readonly"],
  keys: oneKey("RO access"),
  group: "hash",
  syntax: "key",
  summary: "Returns all fields in a hash.",
  ...telling("names"),
});

export const HVALS = defineCommand({
  name: "hvals",
  executes: "shard",
  arity: 2,
  flags: ["readonly"],
  keys: oneKey("RO access"),
  group: "hash",
  syntax: "key",
  summary: "Returns all values in a hash.",
  ...telling("values"),
});

export const HRANDFIELD = defineCommand({
  name: "hrandfield",
  executes: "shard",
  arity: -2,
  flags: ["readonly"],
  keys: oneKey("RO access"),
  group: "hash",
  syntax: "key [count [WITHVALUES]]",
  summary: "Returns one or more random fields from a hash.",
  differences: RANDOM_COUNT_LIMIT,
  form: (args) => (args.length === 4 ? "pairs" : "plain"),
  ...inSteps(drawnCount, function* (context) {
    const { args } = context;
    const withValues = args.length > 3;
    const count = args.length === 2 ? null : drawCount(context.arg(2), withValues, context);
    if (count instanceof ErrorReply) return count;
    if (args.length > 4 || (withValues && context.arg(3).toUpperCase() !== "WITHVALUES")) return SYNTAX_ERROR;
    const found = context.find(context.arg(1), hashKind);
    if (found instanceof ErrorReply) return found;
    const hash = found === undefined ? found : yield* drawable(found);
    if (hash === undefined) return count === null ? null : [];
    const members = count === null ? hash.draw(context.random) : yield* drawMembers(context, hash, count);
    const drawn = chargeExpiryChecks(context, found) ?? members;
    if (drawn instanceof ErrorReply) return drawn;
    if (count === null) return drawn[0] ?? null;
    return withValues ? drawn : drawn.filter((_, at) => at % 2 === 0);
  }),
});

export const HSCAN = defineCommand({
  name: "hscan",
  executes: "shard",
  arity: -3,
  flags: ["readonly"],
  keys: oneKey("RO access"),
  group: "hash",
  syntax: "key cursor [MATCH pattern] [COUNT count] [NOVALUES]",
  summary: "Iterates over fields and values of a hash.",
  differences: SCAN_LIMIT,
  run: (context) => scanTable(context, hashKind),
});

/** With the expired fields that are not removed yet, because reads have to pass them. */
function sizeOfHash(context: ShardContext): number {
  const hash = context.find(context.arg(1), hashKind);
  return hash === undefined || hash instanceof ErrorReply ? 0 : hash.size + hash.hiddenCount;
}

/** How many fields HRANDFIELD will draw or pass, at most. */
function drawnCount(context: ShardContext): number {
  const count = context.args.length > 2 ? drawCount(context.arg(2), false, context) : 1;
  if (count instanceof ErrorReply) return 0;
  const hash = context.find(context.arg(1), hashKind);
  if (hash === undefined || hash instanceof ErrorReply) return Math.max(0, -count);
  return (count < 0 ? -count : Math.min(count, hash.size)) + hash.hiddenCount;
}

function telling(what: "names" | "values" | "both"): ReturnType<typeof inSteps> {
  return inSteps(
    sizeOfHash,
    function* (context) {
      const hash = context.find(context.arg(1), hashKind);
      if (hash === undefined || hash instanceof ErrorReply) return hash ?? [];
      if (hash.size > MEMBERS_AT_ONCE_MAX) return TOO_MANY_MEMBERS;
      // To hide expired fields, every name is looked up.
      const refused = hash.hiddenCount > 0 ? context.spend(scanSteps(hash.bytes)) : null;
      return refused ?? (yield* hash.collecting(what));
    },
    EFFORT_OF_TOLD,
  );
}
