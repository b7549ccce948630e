/** `crema reshard`: changes the replication factor of a running cluster. */
import { setTimeout as delay } from "node:timers/promises";
import { REPLICATION_FACTOR_MAX } from "../../src/base/limits.ts";
import type { ReplicaAmount, ReshardPlan, ReshardStatus, ReshardTarget } from "../../src/index.ts";
import { bytesText } from "../backup/transfer-view.ts";
import { CommandFailed } from "../command-failed.ts";
import { AnswerRefused, NodeUnreachable } from "../operator/answer-refused.ts";
import type { ClusterHttp } from "../operator/cluster-http.ts";
import { type CommandArguments, JSON_FLAG, type OperatorCommand } from "../operator/command.ts";
import { writeOutcome } from "../operator/outcome.ts";
import { counted } from "../sim/figures.ts";
import { ProgressScreen } from "../terminal/progress-screen.ts";
import { UsageError } from "../usage-error.ts";

const PATH = "/admin/reshard";
const POLL_MS = 500;
/** Long enough for the node to restart. */
const UNREACHABLE_MS_MAX = 60_000;

export const reshardCommand: OperatorCommand = {
  name: "reshard",
  usage: "",
  meaning: "change the replication factor while the cluster runs",
  flags: [
    {
      name: "replication-factor",
      meaning: `replicas per shard, 1 .. ${REPLICATION_FACTOR_MAX}`,
      placeholder: "n",
    },
    {
      name: "dry-run",
      meaning: "only show the replicas to add and remove, and what prevents the change",
      placeholder: null,
    },
    { name: "no-wait", meaning: "return once the change has started", placeholder: null },
    JSON_FLAG,
  ],
  examples: [["$0 reshard --replication-factor 5", "keep five replicas of each shard"]],
  async run(given, context) {
    const { flags } = given;
    const dryRun = flags["dry-run"] !== undefined;
    const plan = await context.cluster.post<ReshardPlan>(PATH, { ...targetOf(given), dryRun, wait: false });
    if (dryRun) {
      const lines = [planText(plan), ...plan.obstacles.map((obstacle) => `Refused: ${obstacle}`)];
      writeOutcome(given, context, plan, lines.join("\n"));
      return plan.obstacles.length > 0 ? 1 : 0;
    }
    if (flags["no-wait"] !== undefined) {
      writeOutcome(given, context, plan, `${planText(plan)}\n'crema rebalance status' shows the progress.`);
      return 0;
    }
    await untilComplete(plan, context.cluster, new ProgressScreen(process.stderr, flags.json !== undefined));
    writeOutcome(given, context, plan, `Every shard has ${counted(plan.to.replicationFactor, "replica")}.`);
    return 0;
  },
};

function targetOf({ flags }: CommandArguments): ReshardTarget {
  const text = flags["replication-factor"];
  if (text === undefined) throw new UsageError("reshard needs --replication-factor");
  const replicationFactor = /^\d+$/.test(text) ? Number(text) : 0;
  if (replicationFactor >= 1 && replicationFactor <= REPLICATION_FACTOR_MAX) return { replicationFactor };
  throw new UsageError(`--replication-factor: '${text}' is not an integer 1 .. ${REPLICATION_FACTOR_MAX}`);
}

function planText({ from, to, add, remove, paused }: ReshardPlan): string {
  const amount = ({ replicas, bytes }: ReplicaAmount) =>
    `${counted(replicas, "replica")} (${bytesText(bytes)})`;
  const lines = [
    `Replication factor ${from.replicationFactor} to ${to.replicationFactor}: add ${amount(add)}, remove ${amount(remove)}.`,
  ];
  if (to.replicationFactor < Math.min(3, from.replicationFactor))
    lines.push("With fewer than 3 replicas, the failure of one node can stop shards or lose data.");
  if (paused) lines.push("Rebalancing is paused: the replicas change after 'crema rebalance resume'.");
  return lines.join("\n");
}

async function untilComplete(plan: ReshardPlan, cluster: ClusterHttp, screen: ProgressScreen): Promise<void> {
  let text = "starting ...";
  let respondedAtMs = performance.now();
  screen.print(planText(plan).split("\n"));
  screen.follow({ lines: () => [text], text: () => text });
  try {
    for (; ; await delay(POLL_MS)) {
      const status = await cluster.read<ReshardStatus>(PATH).catch(transientFailure);
      if (status instanceof CommandFailed) {
        text = status.message;
        if (performance.now() - respondedAtMs < UNREACHABLE_MS_MAX) continue;
        throw new CommandFailed(`${text}\nThe change continues. Repeat the command to wait for it.`);
      }
      respondedAtMs = performance.now();
      if (status.mapVersion < plan.mapVersion) continue;
      if (status.replicationFactor !== plan.to.replicationFactor)
        throw new CommandFailed(
          `another request has changed the replication factor to ${status.replicationFactor}`,
        );
      if (status.shardsDone === status.shardCount) return;
      text = progressText(status);
    }
  } finally {
    screen.end();
    screen.draw([]);
  }
}

/** Returns `error` if a later request may succeed, and throws it otherwise. */
function transientFailure(error: unknown): CommandFailed {
  if (error instanceof NodeUnreachable || (error instanceof AnswerRefused && error.status === 503))
    return error;
  throw error;
}

function progressText({
  replicationFactor,
  shardCount,
  shardsDone,
  eligibleMembers,
  paused,
}: ReshardStatus): string {
  const done = `${shardsDone} of ${counted(shardCount, "shard")} done`;
  if (paused) return `${done}; rebalancing is paused`;
  const missing = replicationFactor - eligibleMembers;
  return missing > 0 ? `${done}; waiting for ${counted(missing, "more member")}` : done;
}
