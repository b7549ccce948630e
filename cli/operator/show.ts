/**
 * `crema status`, `crema members` and `crema shards`: the same answer of `/status`, more or less of it.
 */

import { troublesIn } from "../../src/control/status/health/status-problems.ts";
import type { ClusterStatus } from "../../src/index.ts";
import { UsageError } from "../usage-error.ts";
import { JSON_FLAG, type OperatorCommand, WATCH_FLAG } from "./command.ts";
import { type Shown, show } from "./shown.ts";
import { memberLines, shardLines, statusLines } from "./status-view.ts";

const STATUS = of(statusLines, (status) => status);

export const statusCommand: OperatorCommand = {
  name: "status",
  usage: "",
  meaning: "show problems, members, and each shard's leader, term, indexes, voters and learners",
  flags: [
    { name: "check", meaning: "exit with code 1 if there is a problem", placeholder: null },
    JSON_FLAG,
    WATCH_FLAG,
  ],
  examples: [
    ["$0 status", "show the cluster as seen by the node at 127.0.0.1:7980"],
    ["$0 status --http 10.0.0.5:7980 --json", "query another node and print JSON"],
  ],
  async run({ flags }, context) {
    if (flags.check === undefined) return await show(flags, context, STATUS);
    if (flags.watch !== undefined) throw new UsageError("--check and --watch are mutually exclusive");
    // Asked once: what is printed is what counts.
    const status = await context.cluster.status();
    await show(flags, context, { ...STATUS, ask: async () => status });
    return troublesIn(status).length === 0 ? 0 : 1;
  },
};

export const membersCommand: OperatorCommand = {
  name: "members",
  usage: "",
  meaning: "list members with their state, zone, addresses and load",
  flags: [JSON_FLAG, WATCH_FLAG],
  examples: [],
  run: (given, context) =>
    show(
      given.flags,
      context,
      of(memberLines, (status) => status.members),
    ),
};

export const shardsCommand: OperatorCommand = {
  name: "shards",
  usage: "",
  meaning: "list shards with their leader, term, indexes, voters and learners",
  flags: [JSON_FLAG, WATCH_FLAG],
  examples: [],
  run: (given, context) =>
    show(
      given.flags,
      context,
      of(shardLines, (status) => status.shards),
    ),
};

function of(lines: Shown<ClusterStatus>["lines"], json: Shown<ClusterStatus>["json"]): Shown<ClusterStatus> {
  return { ask: (cluster) => cluster.status(), lines, json };
}
