/**
 * At cluster version 2 a shard does not remove the load guard of a key that is written. So a program's `put` and `delete` carry that removal
 * themselves, in the same transaction. @see src/foundation/base/computed-keys.ts
 */
import { SINCE, type VersionGate } from "../../../foundation/base/cluster-version.ts";
import { GUARD_NAME_BYTES, guardKeyOf } from "../../../foundation/base/computed-keys.ts";
import type { ShardId } from "../../../foundation/base/ids.ts";
import { KEY_BYTES_MAX } from "../../../foundation/base/limits.ts";
import type { RequestApi } from "../../../requests/contracts/request-api.ts";
import type { LogOp } from "../../../storage/shard/log-op.ts";
import type { Reply } from "../../../storage/shard/reply.ts";
import type { ReplySink, TransactionStep } from "../../../storage/shard/shard-api.ts";

/** Whether writers have to remove guards. Cluster version 1 has no transactions to do it with. */
export function removesGuards(gate: VersionGate): boolean {
  return !gate.allows(SINCE.loadGuards) && gate.allows(SINCE.transactions);
}

/** The steps that remove the guards of the keys that `steps` set or delete. */
export function guardRemovals(steps: readonly TransactionStep[]): TransactionStep[] {
  return steps.flatMap(({ shard, command }) => {
    const written = command?.type === "set" ? [command.key] : command?.type === "delete" ? command.keys : [];
    const keys = written.filter((key) => key.length + GUARD_NAME_BYTES <= KEY_BYTES_MAX).map(guardKeyOf);
    return keys.length === 0 ? [] : [{ shard, command: { type: "delete", keys }, query: null }];
  });
}

/** As `shardApi.write`, and removes the guard of a key that `command` sets or deletes. */
export function writeWithGuard(
  shardApi: RequestApi,
  shard: ShardId,
  command: LogOp,
  timeoutMs: number,
  sink: ReplySink,
): void {
  if (command.type !== "set" && command.type !== "delete") {
    shardApi.write(shard, command, timeoutMs, sink);
    return;
  }
  const step = { shard, command, query: null };
  shardApi.transact([step, ...guardRemovals([step])], [], timeoutMs, {
    reply: (reply) => sink.reply(Array.isArray(reply) ? (reply[0] as Reply) : reply),
    fail: (error) => sink.fail(error),
  });
}
