import type { BootNonce } from "../../base/ids.ts";
import type { CommandSpec } from "../log-op-spec.ts";
import { neverGrows } from "../growth.ts";

/**
 * Proposed only by the leader: ends what waits for a node that asks for no news any more, and puts back what was taken for it. Reply: how many calls
 * it were, or null: nothing was done, because transactions are under way. Needs `SINCE.blocking`.
 */
export interface DropWaitsCommand {
  readonly type: "drop-waits";
  readonly owner: BootNonce;
  /** It is not certain that the node is dead: only those are ended that it can begin anew, as if nothing had happened. */
  readonly mayLive: boolean;
}

const DROP_WAITS = 52;

export const dropWaitsCommand: CommandSpec<DropWaitsCommand> = {
  type: "drop-waits",
  tags: [DROP_WAITS],
  applied: "idempotent",
  write(writer, { owner, mayLive }) {
    writer.u8(DROP_WAITS);
    writer.hex64(owner);
    writer.bool(mayLive);
  },
  read: (reader) => ({ type: "drop-waits", owner: reader.bootNonce(), mayLive: reader.bool() }),
  carry: () => {},
  growth: neverGrows,
  apply: (shard, { owner, mayLive }) => (shard.claimed.count === 0 ? shard.waits.drop(owner, mayLive) : null),
};
