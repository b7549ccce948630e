import { NO_EVENTS } from "../effects/key-events.ts";
import { BY_VALUE } from "../effects/replication.ts";
import { neverGrows } from "../growth.ts";
import type { LogOpSpec } from "../log-op-spec.ts";
import { readPlacement, type ShardPlacement, writePlacement } from "../placement/shard-placement.ts";

/**
 * Gives a shard newer placement rules. It names no key, so it waits for every transaction that holds or awaits locks on the shard.
 * Reply: null.
 */
export interface SetPlacementOp {
  readonly type: "set-placement";
  readonly placement: ShardPlacement;
}

const SET_PLACEMENT = 150;

export const setPlacementOp: LogOpSpec<SetPlacementOp> = {
  type: "set-placement",
  tags: [SET_PLACEMENT],
  applied: "once",
  write(writer, { placement }) {
    writer.u8(SET_PLACEMENT);
    writePlacement(writer, placement);
  },
  read: (reader) => ({ type: "set-placement", placement: readPlacement(reader) }),
  carry: () => {},
  growth: neverGrows,
  notifies: NO_EVENTS,
  replicates: BY_VALUE,
  apply(shard, { placement }) {
    const own = shard.fence?.placement;
    if (placement.epoch <= (own?.epoch ?? 0)) return null;
    // Only a split or a merge changes the number of shards.
    const { epoch, rules, next, movedRevision } = placement;
    shard.place({ ...(own ?? placement), epoch, rules, next, movedRevision });
    shard.absences.takeLeaving((key) => shard.fence?.admits(key) === false);
    // The versions of a key keep rising on its new shard.
    shard.raiseRevision(placement.movedRevision);
    return null;
  },
};
