import type { BootNonce } from "../../base/ids.ts";
import type { CommandSpec } from "../log-op-spec.ts";
import { neverGrows } from "../growth.ts";

/**
 * Ends calls that wait, and forgets their answers. Reply for each: null if it had none, 0 if the shard does not know it, else its answer as the only
 * member of an array. Needs `SINCE.blocking`.
 */
export interface EndWaitsCommand {
  readonly type: "end-waits";
  readonly owner: BootNonce;
  /** Empty: all of the owner. */
  readonly tickets: readonly number[];
  /** Nobody will get the answers: what was taken for them is put back. */
  readonly givesBack: boolean;
}

const END_WAITS = 51;

export const endWaitsCommand: CommandSpec<EndWaitsCommand> = {
  type: "end-waits",
  tags: [END_WAITS],
  applied: "once",
  write(writer, { owner, tickets, givesBack }) {
    writer.u8(END_WAITS);
    writer.hex64(owner);
    writer.varint(tickets.length);
    for (const ticket of tickets) writer.varint(ticket);
    writer.bool(givesBack);
  },
  read(reader) {
    const owner = reader.bootNonce();
    const tickets: number[] = [];
    for (let left = reader.count(1); left > 0; left--) tickets.push(reader.varint());
    return { type: "end-waits", owner, tickets, givesBack: reader.bool() };
  },
  carry: () => {},
  growth: neverGrows,
  apply: (shard, { owner, tickets, givesBack }) => shard.waits.end(owner, tickets, givesBack),
};
