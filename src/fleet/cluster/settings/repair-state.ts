/**
 * The work that remains after forced recoveries, as one shared setting. A recovery closes its shards here before it forces them, so
 * that no client and no backup sees them empty. @see backup/restore/repairs.ts
 */

import { CremaError } from "../../../foundation/base/errors.ts";
import type { ShardId } from "../../../foundation/base/ids.ts";
import { restoreSetting } from "./restore-state.ts";
import type { SettingChange, SharedSettings } from "./shared-settings.ts";

const NAME = "repair";

/** Replaces the log index of a closed shard once a refill has begun to replace its keys. */
export const REFILLING = -1;

export interface RepairState {
  /** A counter that rises with each change, so that a coordinator notices another one. */
  readonly epoch: number;
  /** Shards that serve nothing, each with the last log index that survived, or 0 if none did. */
  readonly closed: ReadonlyMap<ShardId, number>;
  /** Shards whose tags are not repaired yet. It includes the closed ones. */
  readonly recovered: ReadonlySet<ShardId>;
  /** The revision at which the latest attempt is fenced. */
  readonly reserved: number;
  /** The keys of the last completed refill have versions above this. */
  readonly refilled: number;
}

type Stored = [
  epoch: number,
  closed: [ShardId, number][],
  recovered: ShardId[],
  reserved: number,
  refilled: number,
];

const NO_REPAIR: RepairState = Object.freeze({
  epoch: 0,
  closed: new Map<ShardId, number>(),
  recovered: new Set<ShardId>(),
  reserved: 0,
  refilled: 0,
});

export function repairStateOf(settings: SharedSettings | undefined): RepairState {
  const text = settings?.restore.get(NAME);
  if (text === undefined) return NO_REPAIR;
  const [epoch, closed, recovered, reserved, refilled]: Stored = JSON.parse(text);
  return { epoch, closed: new Map(closed), recovered: new Set(recovered), reserved, refilled };
}

/** Returns the change that stores `next`, a modified copy of a state. Throws CREMA_BUSY unless `settings` still have that state. */
export function repairChange(settings: SharedSettings, next: RepairState): SettingChange {
  const { epoch, closed, recovered, reserved, refilled } = next;
  if (repairStateOf(settings).epoch !== epoch)
    throw new CremaError("CREMA_BUSY", "another recovery or refill has intervened; run it again", {
      retryable: true,
    });
  return restoreSetting(
    NAME,
    JSON.stringify([epoch + 1, [...closed], [...recovered], reserved, refilled] satisfies Stored),
  );
}

/** Returns `state` after the recovery of `shards`, each with its last log index. */
export function withRecovered(state: RepairState, shards: ReadonlyMap<ShardId, number>): RepairState {
  const closed = new Map(state.closed);
  for (const [shard, lastIndex] of shards)
    closed.set(shard, Math.min(lastIndex, closed.get(shard) ?? lastIndex));
  return { ...state, closed, recovered: new Set([...state.recovered, ...shards.keys()]) };
}
