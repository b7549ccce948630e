import type { BootNonce, NodeId } from "../../base/ids.ts";
import type { CommandSpec } from "../log-op-spec.ts";
import { neverGrows } from "../growth.ts";

/**
 * Opens a session for one life of one node. Reply: the session id, which is the revision-independent index of the entry.
 * Commands under an unknown session are refused with the fault `session-expired`, so a forgotten session can never
 * apply anything twice. @see Raft dissertation §6.3
 */
export interface OpenSessionCommand {
  readonly type: "open-session";
  readonly node: NodeId;
  readonly boot: BootNonce;
}

const OPEN_SESSION = 17;

export const openSessionCommand: CommandSpec<OpenSessionCommand> = {
  type: "open-session",
  tags: [OPEN_SESSION],
  applied: "idempotent",
  write(writer, { node, boot }) {
    writer.u8(OPEN_SESSION);
    writer.hex64(node);
    writer.hex64(boot);
  },
  read: (reader) => ({ type: "open-session", node: reader.nodeId(), boot: reader.bootNonce() }),
  carry: () => {},
  growth: neverGrows,
  apply: (shard, { node, boot }, index) => shard.sessions.open(node, boot, index).id,
};
