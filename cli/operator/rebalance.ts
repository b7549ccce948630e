/**
 * `crema rebalance ...`: whether replicas move for the sake of balance, and how far they are.
 */
import { JSON_FLAG, type OperatorCommand, WATCH_FLAG } from "./command.ts";
import { writeOutcome } from "./outcome.ts";
import { rebalanceLines } from "./rebalance-view.ts";
import { show } from "./shown.ts";

export const rebalanceStatusCommand: OperatorCommand = {
  name: "rebalance status",
  usage: "",
  meaning: "show active and queued moves, and the load of each node",
  flags: [JSON_FLAG, WATCH_FLAG],
  examples: [["$0 rebalance status --watch", "watch a new node receive its replicas"]],
  run: (given, context) =>
    show(given.flags, context, {
      ask: (cluster) => Promise.all([cluster.rebalanceStatus(), given.flags.json ? null : cluster.status()]),
      lines: ([moves, status], colours) => rebalanceLines(moves, colours, status?.members),
      json: ([moves]) => moves,
    }),
};

export const rebalancePauseCommand: OperatorCommand = {
  name: "rebalance pause",
  usage: "",
  meaning: "pause balancing moves; replicas of dead and leaving nodes are still replaced",
  flags: [JSON_FLAG],
  examples: [["$0 rebalance pause", "pause before adding several nodes, so that each shard moves once"]],
  async run(given, context) {
    await context.cluster.pauseRebalancing(true);
    writeOutcome(given, context, { paused: true });
    return 0;
  },
};

export const rebalanceResumeCommand: OperatorCommand = {
  name: "rebalance resume",
  usage: "",
  meaning: "resume balancing moves",
  flags: [JSON_FLAG],
  examples: [],
  async run(given, context) {
    await context.cluster.pauseRebalancing(false);
    writeOutcome(given, context, { paused: false });
    return 0;
  },
};
