import type { CommandSpec } from "./log-op-spec.ts";
import type { Reply } from "./reply.ts";
import type { ShardState } from "./shard-state.ts";

/** Applies a command by its declaration. Whoever follows the effects learns which command had them. */
export function applyCommand<Some extends { readonly type: string }>(
  spec: CommandSpec<Some>,
  shard: ShardState,
  command: Some,
  index: number,
): Reply {
  const refused = spec.price === undefined ? null : shard.entryMeter.charge(spec.price(shard, command));
  if (refused !== null) return refused;
  const reply = spec.apply(shard, command, index);
  if (shard.effects !== null) shard.effects.applied(command, reply);
  shard.removeDroppedGuards();
  return reply;
}
