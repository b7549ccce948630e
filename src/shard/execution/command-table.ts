/**
 * Redis' commands on values that are no strings. The log knows one command and one query for all of them, `call`,
 * which carry Redis' own arguments. What a call means stands in one declaration, found here by its name: the doors,
 * scripts and transactions derive the rest from it.
 *
 * To add a kind of value:
 *
 * 1. `values/KIND.ts` declares it (`CollectionKind`): its size, its parts for a snapshot, its encoding, with two new
 *    tags. A line in `values/all-values.ts`. Its structure goes into `collections/`. `packed-texts.ts` and
 *    `text-table.ts` may serve: whatever a snapshot could still be reading must be shared, not changed.
 * 2. `calls/KIND-*.ts` declare its commands, with a line for each file in `calls/all-calls.ts`. A call reads with
 *    `call.find`, changes what `call.open` or `call.openOrCreate` gives, and ends with `save()`. It refuses before it
 *    changes anything, with a `ErrorReply`; `refusal(text)` is one in Redis' words.
 * 3. Its commands' group in `ShardCommand`, and its name in `docs/reference/redis-commands.md`. `test/store/value-kinds.test.ts`
 *    asks for some values.
 */
import { assert } from "../../base/assert.ts";
import * as all from "../../commands/all-shard-commands.ts";
import { type ErrorReply, refusal } from "../reply.ts";
import { wrongArguments } from "./arguments.ts";
import type { ShardCommand } from "./shard-command.ts";

const NAME_SHOWN_MAX = 128;

/** Every call, in alphabetical order. */
export const CALLS: readonly ShardCommand[] = Object.freeze(
  Object.values(all).sort((left, right) => (left.name < right.name ? -1 : 1)),
);

const byName = new Map<string, ShardCommand>();
for (const spec of CALLS) {
  assert(!byName.has(spec.name), "a call is declared once", { name: spec.name });
  byName.set(spec.name, spec);
  byName.set(spec.name.toUpperCase(), spec);
}

/** The call of this name, in any case; undefined when there is none. */
export function callSpec(name: string): ShardCommand | undefined {
  return byName.get(name) ?? byName.get(name.toLowerCase());
}

/** The call that `args` name, or why there is none. */
export function checkedCall(args: readonly string[]): ShardCommand | ErrorReply {
  const name = args[0] ?? "";
  const spec = callSpec(name);
  if (spec === undefined) return refusal(`ERR unknown command '${name.slice(0, NAME_SHOWN_MAX)}'`);
  const { arity } = spec;
  const fits = arity < 0 ? args.length >= -arity : args.length === arity;
  return fits ? spec : wrongArguments(spec.name);
}
