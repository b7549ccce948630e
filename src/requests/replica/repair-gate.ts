/** The requests that a replica refuses between the forced recovery of its shard and the end of the repair. @see cluster/settings/repair-state.ts */

import type { StateMachine } from "../../consensus/host/state-machine.ts";
import type { RepairState } from "../../fleet/cluster/settings/repair-state.ts";
import { TAG_INDEX_PREFIX, TAG_RECORD_PREFIX } from "../../foundation/base/computed-keys.ts";
import type { ShardId } from "../../foundation/base/ids.ts";
import { ByteReader } from "../../foundation/encoding/byte-reader.ts";
import type { LogOp } from "../../storage/shard/log-op.ts";
import type { Query } from "../../storage/shard/query.ts";
import type { Reply } from "../../storage/shard/reply.ts";
import { decodeSessionOp } from "../../storage/shard-codec/log-op-codec.ts";
import { ShardMachine } from "./shard-machine.ts";

/** The writes of the refill, those of a merge that it waits for, and those that only settle sessions, transactions and locks. */
const OPS_WHILE_CLOSED: ReadonlySet<LogOp["type"]> = new Set([
  "fenced",
  "raise-counters",
  "set-placement",
  "open-session",
  "close-session",
  "follow-split",
  "begin-copy",
  "copy-batch",
  "merge",
  "decide",
  "end",
  "forget",
  "renew-lock",
  "release-lock",
  "renew-lease",
  "renew-all",
  "end-lease",
] as const);

export function repairPhaseOf({ closed, recovered }: RepairState, shard: ShardId): ShardMachine["repair"] {
  if (closed.has(shard)) return "closed";
  return recovered.has(shard) ? "tags" : null;
}

export function awaitsRepair(machine: StateMachine<Reply>): boolean {
  return machine instanceof ShardMachine && machine.repair !== null;
}

export function isClosed(machine: StateMachine<Reply> | undefined): boolean {
  return machine instanceof ShardMachine && machine.repair === "closed";
}

/** Whether a closed shard refuses a command. One of a lost session passes, because only the state machine can report the expiry. */
export function refusesCommand(machine: StateMachine<Reply>, encoded: Uint8Array): boolean {
  if (!(machine instanceof ShardMachine) || machine.repair !== "closed") return false;
  const { session, command } = decodeSessionOp(new ByteReader(encoded));
  return (
    !OPS_WHILE_CLOSED.has(command.type) &&
    (session === 0 || machine.cache.sessionOwner(session) !== undefined)
  );
}

/** Whether a shard under repair refuses `query`. `invalidateTag` must not scan a tag record that may be incomplete. */
export function refusesQuery(machine: StateMachine<Reply>, query: Query): boolean {
  if (!(machine instanceof ShardMachine) || machine.repair === null) return false;
  if (machine.repair === "closed") return query.type !== "session-owner" && query.type !== "libraries";
  const [name, key = ""] = query.type === "call" ? query.args : [];
  return name === "ZSCAN" && key.startsWith(TAG_RECORD_PREFIX) && !key.startsWith(TAG_INDEX_PREFIX);
}
