/** What HSCAN and its like have in common: `cursor [MATCH pattern] [COUNT count]` behind the key. */

import { Glob } from "../../../foundation/base/glob.ts";
import { STORED_SINCE } from "../../../foundation/base/stored-versions.ts";
import { integerArgument, SYNTAX_ERROR } from "../../../storage/shard/execution/arguments.ts";
import type { ShardContext } from "../../../storage/shard/execution/shard-context.ts";
import { STEPS_PER_RETURNED } from "../../../storage/shard/metering/prices.ts";
import { ErrorReply, type Reply, refusal } from "../../../storage/shard/reply.ts";
import type { CollectionKind } from "../../../storage/store/value-kind.ts";
import type { Collection } from "../../../storage/store/value-table.ts";
import { chargeExpiryChecks } from "./hidden-fields.ts";

const COUNT_DEFAULT = 10;
/** Members looked at in one call, whatever the client says. */
const COUNT_MAX = 100_000;
/** A small collection is returned whole, whatever the count. */
const SMALL_MEMBERS = 128;

interface ScanOptions {
  readonly glob: Glob | null;
  readonly count: number;
  readonly withValues: boolean;
}

/** What can be met in steps. */
interface Scannable {
  readonly size: number;
  readonly shape: { readonly width: 1 | 2 };
  scan(cursor: number, count: number, into: string[]): number;
}

/** Reply: [next cursor, members with their values]. */
export function scanTable<Value extends Collection & Scannable>(
  context: ShardContext,
  kind: CollectionKind<Value>,
): Reply {
  if (!/^[0-9]{1,20}$/.test(context.arg(2))) return refusal("ERR invalid cursor");
  const table = context.find(context.arg(1), kind);
  if (table === undefined) return ["0", []];
  if (table instanceof ErrorReply) return table;
  const options = scanOptions(context, kind.name === "hash");
  if (options instanceof ErrorReply) return options;
  const members: string[] = [];
  const refused = context.spend(
    Math.min(table.size, Math.max(options.count, SMALL_MEMBERS)) * table.shape.width * STEPS_PER_RETURNED,
  );
  if (refused !== null) return refused;
  const next = table.scan(Number(context.arg(2)), options.count, members);
  const found =
    chargeExpiryChecks(context, table) ?? matching(context, members, table.shape.width, options.glob);
  if (found instanceof ErrorReply) return found;
  return [String(next), options.withValues ? found : found.filter((_, at) => at % 2 === 0)];
}

function scanOptions(context: ShardContext, isHash: boolean): ScanOptions | ErrorReply {
  const { args } = context;
  let glob: Glob | null = null;
  let count = COUNT_DEFAULT;
  let withValues = true;
  for (let at = 3; at < args.length; at++) {
    const option = args[at]?.toUpperCase();
    if (option === "NOVALUES" && context.allows(STORED_SINCE.commandsOfVersion3)) {
      if (!isHash) return refusal("ERR NOVALUES option can only be used in HSCAN");
      withValues = false;
      continue;
    }
    const value = args[++at];
    if (value === undefined) return SYNTAX_ERROR;
    switch (option) {
      case "MATCH":
        glob = value === "*" ? null : new Glob(value);
        break;
      case "COUNT": {
        const given = integerArgument(value);
        if (given instanceof ErrorReply) return given;
        if (given < 1) return SYNTAX_ERROR;
        count = Math.min(given, COUNT_MAX);
        break;
      }
      default:
        return SYNTAX_ERROR;
    }
  }
  return { glob, count, withValues };
}

function matching(
  context: ShardContext,
  members: readonly string[],
  width: number,
  glob: Glob | null,
): readonly string[] | ErrorReply {
  if (glob === null) return members;
  const found: string[] = [];
  const pay = (steps: number, bytes: number): ErrorReply | null => context.spend(steps, bytes);
  for (let at = 0; at < members.length; at += width) {
    const matches = glob.matchesPaying(members[at] as string, pay);
    if (matches instanceof ErrorReply) return matches;
    if (matches) found.push(...members.slice(at, at + width));
  }
  return found;
}
