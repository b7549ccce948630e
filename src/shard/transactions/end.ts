import type { StagedCommandSpec } from "../log-op-spec.ts";
import { neverGrows } from "../growth.ts";
import { readTransactionId, type TransactionId, writeTransactionId } from "./transaction-id.ts";

/**
 * Ends what was prepared: does its steps if the transaction `commits`, and frees its keys. Reply: those of the steps in an array, which is empty
 * if it does not commit; null when nothing is prepared under this id, as when somebody else has ended it.
 */
export interface EndCommand {
  readonly type: "end";
  readonly id: TransactionId;
  readonly commits: boolean;
}

const END = 35;

export const endCommand: StagedCommandSpec<EndCommand> = {
  type: "end",
  tags: [END],
  applied: "staged",
  write(writer, { id, commits }) {
    writer.u8(END);
    writeTransactionId(writer, id);
    writer.bool(commits);
  },
  read: (reader) => ({ type: "end", id: readTransactionId(reader), commits: reader.bool() }),
  carry: () => {},
  growth: neverGrows,
};
