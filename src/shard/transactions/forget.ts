import type { StagedCommandSpec } from "../log-op-spec.ts";
import { neverGrows } from "../growth.ts";

/**
 * All shards have done their parts of the transactions that the commands `sequences` of `session` have committed: the deciding one need not
 * remember them. Reply: null.
 */
export interface ForgetCommand {
  readonly type: "forget";
  readonly session: number;
  readonly sequences: readonly number[];
}

const FORGET = 37;

export const forgetCommand: StagedCommandSpec<ForgetCommand> = {
  type: "forget",
  tags: [FORGET],
  applied: "staged",
  write(writer, { session, sequences }) {
    writer.u8(FORGET);
    writer.varint(session);
    writer.varint(sequences.length);
    for (const sequence of sequences) writer.varint(sequence);
  },
  read(reader) {
    const session = reader.varint();
    const sequences: number[] = [];
    for (let left = reader.count(1); left > 0; left--) sequences.push(reader.varint());
    return { type: "forget", session, sequences };
  },
  carry: () => {},
  growth: neverGrows,
};
