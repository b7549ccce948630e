import type { CommandSpec } from "../log-op-spec.ts";
import { neverGrows } from "../growth.ts";

/** Forgets all scripts. Reply: null. Needs `SINCE.scripts`. */
export interface ForgetScriptsCommand {
  readonly type: "forget-scripts";
}

const FORGET_SCRIPTS = 46;

export const forgetScriptsCommand: CommandSpec<ForgetScriptsCommand> = {
  type: "forget-scripts",
  tags: [FORGET_SCRIPTS],
  applied: "once",
  write: (writer) => writer.u8(FORGET_SCRIPTS),
  read: () => ({ type: "forget-scripts" }),
  carry: () => {},
  growth: neverGrows,
  apply({ scripts }) {
    scripts.clear();
    return null;
  },
};
