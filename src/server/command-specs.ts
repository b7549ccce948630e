/** The commands of the RESP door, as one list. */

import * as ofData from "../commands/all-commands.ts";
import { CALL_COMMANDS } from "../commands/shard-commands.ts";
import type { ServerCommand } from "./command-table.ts";
import * as ofConnections from "./commands/all-commands.ts";

/** Every command, in alphabetical order. Where both rooms have one, it is that of connections that runs here. */
export const COMMAND_SPECS: readonly ServerCommand[] = Object.freeze(
  [...Object.values({ ...ofData, ...ofConnections }), ...CALL_COMMANDS].sort((left, right) =>
    left.name < right.name ? -1 : 1,
  ),
);
