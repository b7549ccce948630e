import type { ShardId } from "../../base/ids.ts";
import type { StagedCommandSpec } from "../log-op-spec.ts";
import { readList } from "../../base/field-codec.ts";
import {
  carryPart,
  growthOfPart,
  mayPartGrow,
  type Part,
  readPart,
  rewrittenByPart,
  writePart,
} from "./transaction.ts";
import { readShard } from "./transaction-id.ts";

/**
 * Decides a transaction over several shards, when all others are prepared: does the part of this shard as `transaction` does, and remembers
 * that the others have to do theirs. Null, when a condition does not hold, or a fault is the decision that they must not.
 */
export interface CommitCommand extends Part {
  readonly type: "commit";
  /** The other shards. */
  readonly participants: readonly ShardId[];
}

const COMMIT = 34;

export const commitCommand: StagedCommandSpec<CommitCommand> = {
  type: "commit",
  tags: [COMMIT],
  applied: "staged",
  write(writer, command) {
    writer.u8(COMMIT);
    writer.varint(command.participants.length);
    for (const shard of command.participants) writer.varint(shard);
    writePart(writer, command);
  },
  read(reader) {
    const participants = readList(reader, 1, readShard);
    const { steps, conditions } = readPart(reader);
    return { type: "commit", participants, steps, conditions };
  },
  carry: carryPart,
  growth: growthOfPart,
  mayGrow: mayPartGrow,
  rewrites: rewrittenByPart,
};
