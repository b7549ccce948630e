/** The commands of the Redis server, as one list. */

import { DATA_COMMANDS } from "../../execution/commands/command-table.ts";
import type { ServerCommand } from "./command-table.ts";
import * as ofConnections from "./commands/all-commands.ts";

/** Every command, in alphabetical order. A command that needs a connection replaces the data command of the same name. */
export const COMMAND_SPECS: readonly ServerCommand[] = Object.freeze(
  [
    ...new Map([...DATA_COMMANDS, ...Object.values(ofConnections)].map((spec) => [spec.name, spec])).values(),
  ].sort((left, right) => (left.name < right.name ? -1 : 1)),
);
