/** The table of data commands. The server adds the commands that need a connection. */
// @public

import { AWAIT_READY, AWAIT_TURN } from "../../storage/shard/blocking/wait-line.ts";
import { CommandIndex, type ShardCommands } from "../../storage/shard/execution/command-table.ts";
import * as all from "./all-commands.ts";
import type { CommandSpec } from "./command-spec.ts";
import { awaitReady } from "./shared/await-ready.ts";
import { awaitJobs } from "./stream/await-jobs.ts";

/** Every command that needs no connection, in alphabetical order. */
export const DATA_COMMANDS: readonly CommandSpec[] = Object.freeze(
  Object.values(all).sort((left, right) => (left.name < right.name ? -1 : 1)),
);

const redisCommands: ShardCommands = new CommandIndex(
  DATA_COMMANDS.flatMap(({ inShard }) => inShard ?? []),
  ({ name }) => name,
);
const awaitable: ShardCommands = {
  entries: redisCommands.entries,
  find: (name: string) => (name === awaitJobs.name ? awaitJobs : redisCommands.find(name)),
};
const internal = new Map([AWAIT_READY, AWAIT_TURN].map((name) => [name, awaitReady(name, awaitable)]));

/** The commands that execute in the shard, for the state machine and the router. `entries` lists only the Redis commands. */
export const SHARD_COMMANDS: ShardCommands = Object.freeze({
  entries: redisCommands.entries,
  find: (name: string) => redisCommands.find(name) ?? internal.get(name),
});
