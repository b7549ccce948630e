import type { CommandSpec } from "../log-op-spec.ts";
import { neverGrows } from "../growth.ts";

/**
 * Forgets a session whose owner will never use it again. Reply: 1, or 0 when it is not known any more. Needs `SINCE.clients`.
 */
export interface CloseSessionCommand {
  readonly type: "close-session";
  readonly id: number;
}

const CLOSE_SESSION = 21;

export const closeSessionCommand: CommandSpec<CloseSessionCommand> = {
  type: "close-session",
  tags: [CLOSE_SESSION],
  applied: "idempotent",
  write(writer, { id }) {
    writer.u8(CLOSE_SESSION);
    writer.varint(id);
  },
  read: (reader) => ({ type: "close-session", id: reader.varint() }),
  carry: () => {},
  growth: neverGrows,
  apply: (shard, { id }) => (shard.sessions.close(id) ? 1 : 0),
};
