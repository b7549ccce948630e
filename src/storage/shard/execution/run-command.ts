/** Runs a Redis command on collections under the meter. */

import { MeteredCharges } from "../metering/call-charges.ts";
import { STEPS_PER_RETURNED } from "../metering/prices.ts";
import type { Reply } from "../reply.ts";
import type { ShardState } from "../shard-state.ts";
import { MEMBERS_AT_ONCE_MAX } from "./arguments.ts";
import { argumentCountOf } from "./encoded-call.ts";
import { EFFORT_OF_MEMBER } from "./incremental.ts";
import type { ShardCommand } from "./shard-command.ts";
import { type CommandInvocation, ShardContext } from "./shard-context.ts";

/** Returns the steps that a command is charged before it starts. It may charge more while it runs. */
export function priceOf(spec: ShardCommand, call: ShardContext): number {
  if (spec.price !== undefined) return spec.price(call);
  // Commands refuse more members than this by themselves, with an error that names the alternative.
  return Math.min(spec.effort?.(call) ?? 0, MEMBERS_AT_ONCE_MAX * EFFORT_OF_MEMBER) * STEPS_PER_RETURNED;
}

/** Charges and runs a command, or uses its precomputed result if that is still valid. `writes` is passed to {@link ShardContext}. */
export function runCall(
  shard: ShardState,
  spec: ShardCommand,
  given: CommandInvocation,
  writes: boolean,
): Reply {
  const charges = new MeteredCharges(shard.entryMeter, argumentCountOf(given), spec.work !== undefined);
  if (spec.effort !== undefined || spec.price !== undefined) {
    const refused = charges.spend(priceOf(spec, new ShardContext(shard, given, false)), 0);
    if (refused !== null) return refused;
  }
  const context = new ShardContext(shard, given, writes, charges);
  // A result is precomputed with all options, before the version of its entry applies.
  const isUsable = shard.precomputed.count !== 0 && context.allows(spec.optionsSince?.(given.args) ?? 0);
  const computed = isUsable ? shard.precomputed.carryOut(given.args, charges) : undefined;
  return computed === undefined ? spec.run(context) : computed;
}
