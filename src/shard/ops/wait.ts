import type { BootNonce } from "../../base/ids.ts";
import { readArguments, writeArguments } from "../execution/command-codec.ts";
import type { CallArguments } from "../execution/shard-call.ts";
import type { CommandSpec } from "../log-op-spec.ts";
import { callCommand } from "./call.ts";

/**
 * A call that waits if it finds nothing. Reply: that of the call, or null: then it waits under its ticket, and `wait-news` tells when it has its
 * answer. Needs `SINCE.blocking`.
 */
export interface WaitCommand extends CallArguments {
  readonly type: "wait";
  /** The life of the node that asks. */
  readonly owner: BootNonce;
  /** A number that the owner has never used on this shard, above 0. */
  readonly ticket: number;
}

const WAIT = 50;

export const waitCommand: CommandSpec<WaitCommand> = {
  type: "wait",
  tags: [WAIT],
  applied: "once",
  write(writer, command) {
    writer.u8(WAIT);
    writer.hex64(command.owner);
    writer.varint(command.ticket);
    writeArguments(writer, command);
  },
  read: (reader) => ({
    type: "wait",
    owner: reader.bootNonce(),
    ticket: reader.varint(),
    ...readArguments(reader),
  }),
  carry: (command, payload) => callCommand.carry({ ...command, type: "call" }, payload),
  growth: (shard, command) => callCommand.growth(shard, { ...command, type: "call" }),
  mayGrow: (command) => callCommand.mayGrow?.({ ...command, type: "call" }) ?? true,
  apply: (shard, { owner, ticket, args, atMs = 0 }) => shard.waits.begin({ owner, ticket, args, atMs }),
};
