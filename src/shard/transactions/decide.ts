import type { StagedCommandSpec } from "../log-op-spec.ts";
import { neverGrows } from "../growth.ts";

/**
 * Asks the deciding shard what became of the transaction that the command `sequence` of `session` commits. If it has not decided, it decides now
 * that the transaction does not commit, for good. Reply: 1 if it has committed, else 0. Only right for somebody who knows a shard that is prepared.
 */
export interface DecideCommand {
  readonly type: "decide";
  readonly session: number;
  readonly sequence: number;
}

const DECIDE = 36;

export const decideCommand: StagedCommandSpec<DecideCommand> = {
  type: "decide",
  tags: [DECIDE],
  applied: "staged",
  write(writer, { session, sequence }) {
    writer.u8(DECIDE);
    writer.varint(session);
    writer.varint(sequence);
  },
  read: (reader) => ({ type: "decide", session: reader.varint(), sequence: reader.varint() }),
  carry: () => {},
  growth: neverGrows,
};
