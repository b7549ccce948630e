import type { StagedCommandSpec } from "../log-op-spec.ts";
import {
  carryPart,
  growthOfPart,
  mayPartGrow,
  type Part,
  readPart,
  rewrittenByPart,
  writePart,
} from "./transaction.ts";
import { readTransactionId, type TransactionId, writeTransactionId } from "./transaction-id.ts";

/**
 * One part of a transaction over several shards: its keys are claimed and its conditions checked, nothing is changed. From then on this shard
 * does what the deciding shard says. Reply: a {@link VOTE}; or, for "yes", an array of the replies that the steps will have, if it was to tell
 * them and they are known.
 */
export interface PrepareCommand extends Part {
  readonly type: "prepare";
  readonly id: TransactionId;
  /** Whether it may wait for its keys. Only who has prepared no shard below this one may, or two could wait for each other. */
  readonly waits: boolean;
  /** Whether the caller may be answered before the steps are done. The version that `set` answers is not told then. */
  readonly foretells: boolean;
}

/** What a shard says to a transaction. */
export const VOTE = Object.freeze({
  /** A condition does not hold. */
  no: 0,
  yes: 1,
  /** Others claim a key, and it was not to wait. */
  claimed: 2,
});

const PREPARE = 33;

export const prepareCommand: StagedCommandSpec<PrepareCommand> = {
  type: "prepare",
  tags: [PREPARE],
  applied: "staged",
  write(writer, command) {
    writer.u8(PREPARE);
    writeTransactionId(writer, command.id);
    writer.bool(command.waits);
    writer.bool(command.foretells);
    writePart(writer, command);
  },
  read(reader) {
    const id = readTransactionId(reader);
    const waits = reader.bool();
    const foretells = reader.bool();
    const { steps, conditions } = readPart(reader);
    return { type: "prepare", id, waits, foretells, steps, conditions };
  },
  carry: carryPart,
  growth: growthOfPart,
  mayGrow: mayPartGrow,
  rewrites: rewrittenByPart,
};
