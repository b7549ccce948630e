/**
 * `crema join` and `crema leave`: changing who belongs to the cluster, by hand.
 */

import { machineIdOf, machinesIn } from "../../src/control/status/machine-status.ts";
import { parseDurationMs } from "../../src/foundation/config/duration.ts";
import {
  type ClusterStatus,
  DEFAULT_NODE_OPTIONS,
  formatAddress,
  type MemberStatus,
  parseAddress,
} from "../../src/index.ts";
import { UsageError } from "../usage-error.ts";
import { AnswerRefused } from "./answer-refused.ts";
import { type CommandFlag, JSON_FLAG, type OperatorCommand } from "./command.ts";
import { whileLeaving } from "./leave-progress.ts";
import { untilLeft } from "./leaving.ts";
import { writeOutcome } from "./outcome.ts";

export const joinCommand: OperatorCommand = {
  name: "join",
  usage: "<seed..>",
  meaning: "bring the node at --http and the given nodes into one cluster, from either side",
  flags: [
    {
      name: "force",
      meaning: "discard the data of the node's current single-node cluster",
      placeholder: null,
    },
    JSON_FLAG,
  ],
  examples: [["$0 join 10.0.0.9:7946", "join the cluster of 10.0.0.9, or bring that node into this one"]],
  async run(given, context) {
    const { cluster } = context;
    cluster.requireOne("join");
    const seeds = given.list.map((seed) => {
      const address = parseAddress(seed, DEFAULT_NODE_OPTIONS.port);
      if (address === null) throw new UsageError(`'${seed}' is not host:port`);
      return formatAddress(address);
    });
    await cluster.join(seeds, given.flags.force !== undefined);
    writeOutcome(given, context, { joined: true, seeds });
    return 0;
  },
};

const WAIT_FLAG: CommandFlag = {
  name: "wait",
  meaning: "wait until the node has left; fail after this time",
  placeholder: "duration",
};

const FORCE_FLAG: CommandFlag = {
  name: "force",
  meaning: "proceed even if data or a majority is lost with the node",
  placeholder: null,
};

export const leaveCommand: OperatorCommand = {
  name: "leave",
  usage: "[node]",
  meaning: "move a node's replicas to other nodes and remove it; default: the node at --http",
  flags: [WAIT_FLAG, FORCE_FLAG, JSON_FLAG],
  examples: [
    ["$0 leave 5f3a", "drain the node whose id begins with 5f3a"],
    ["$0 leave --wait 60s", "drain the node at --http and wait until it has left"],
  ],
  async run(given, context) {
    const { cluster } = context;
    const startedMs = Date.now();
    const { node } = given.positional;
    if (node === undefined) cluster.requireOne("leave without a node name");
    const waitMs = given.flags.wait === undefined ? null : waitTime(given.flags.wait);
    const isForced = given.flags.force !== undefined;
    if (node === undefined && waitMs === null) {
      await cluster.leave(null, isForced);
      writeOutcome(given, context, { left: false, leaving: true });
      return 0;
    }
    const before = await cluster.status();
    const wanted = node === undefined ? null : resolveNode(node, before);
    const nodeId = wanted ?? before.nodeId;
    const leaver = { nodeId, name: node ?? nodeId };
    await whileLeaving(leaver, cluster, given.flags.json !== undefined, async () => {
      await cluster.leave(wanted, isForced).catch((error: unknown) => {
        // The drain has begun and takes longer than one answer may.
        const goesOn = error instanceof AnswerRefused && error.code === "CREMA_TIMEOUT" && waitMs !== null;
        if (!goesOn) throw error;
      });
      if (waitMs !== null) await untilLeft(nodeId, cluster, before, startedMs + waitMs);
    });
    writeOutcome(given, context, { left: true, nodeId });
    return 0;
  },
};

function waitTime(text: string): number {
  const waitMs = parseDurationMs(text);
  if (waitMs === null || waitMs <= 0)
    throw new UsageError(`--wait: '${text}' is not a duration such as 25s or 5m`);
  return waitMs;
}

/** The full id of the one member whose id begins with `text`, or whose name or address it is. Any worker stands for its machine. */
function resolveNode(text: string, { members }: ClusterStatus): string {
  const named = members.filter((member) => member.name === text || member.address === text);
  const begins = (member: MemberStatus): boolean =>
    [member.nodeId, machineIdOf(member)].some((id) => id.startsWith(text));
  const found = machinesIn(named.length > 0 ? named : members.filter(begins));
  const [only] = found;
  if (only === undefined) throw new UsageError(`no member matches '${text}'; 'crema members' lists them`);
  if (found.length > 1)
    throw new UsageError(`'${text}' matches ${found.length} members; use a longer id prefix`);
  return only.first.nodeId;
}
