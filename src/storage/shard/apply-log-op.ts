import type { LogOpSpec } from "./log-op-spec.ts";
import type { Reply } from "./reply.ts";
import type { ShardState } from "./shard-state.ts";

/** Applies a command by its declaration, and reports it to the observers. */
export function applyLogOp<Some extends { readonly type: string }>(
  spec: LogOpSpec<Some>,
  shard: ShardState,
  op: Some,
  index: number,
): Reply {
  const price = spec.price?.(shard, op) ?? 0;
  const refused = price === 0 ? null : shard.entryMeter.charge(price);
  if (refused !== null) return refused;
  shard.locks.leases.beginOperation();
  const reply = spec.apply(shard, op, index);
  shard.observers.applied(op, reply);
  shard.removeDroppedGuards();
  return reply;
}
