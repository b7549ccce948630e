/** `crema check-replicas`: compares the replicas of every shard, and waits for the repair of those that differ. */
import { setTimeout as delay } from "node:timers/promises";
import type {
  CheckedShard,
  CheckOutcome,
  ReplicaCheckReport,
} from "../../src/servers/admin/replica-check.ts";
import { JSON_FLAG, type OperatorCommand } from "../operator/command.ts";
import { progressBar } from "../terminal/progress-bar.ts";
import { ProgressScreen } from "../terminal/progress-screen.ts";

const POLL_MS = 200;
const VERDICTS: Readonly<Record<CheckOutcome, string>> = Object.freeze({
  equal: "The replicas are equal.",
  unreplicated: "Each shard has one replica, so there is nothing to compare.",
  incomplete: "The check is incomplete. Run it again when 'crema status' shows all replicas.",
  differs:
    "Replicas differed, and clients may have read wrong values. Save the logs, and test the memory of those machines.",
  "no-majority":
    "Replicas differ, and the cluster cannot tell which are right. See 'When no majority agrees' in the manual.",
});

export const checkReplicasCommand: OperatorCommand = {
  name: "check-replicas",
  usage: "",
  meaning: "compare the replicas of every shard, and rebuild those that differ from a majority",
  flags: [JSON_FLAG],
  examples: [["$0 check-replicas", "exit with 1 if replicas differ, or not all could be compared"]],
  async run({ flags }, { cluster, colours, stdout }) {
    const screen = new ProgressScreen(stdout, flags.json !== undefined);
    let report = await cluster.checkReplicas(null);
    const activity = (): string => (report.progress < 1 ? "Comparing replicas" : "Waiting for repairs");
    screen.follow({
      lines: () => [`${activity()}  ${progressBar(report.progress, colours)}`],
      text: () => `${activity()}: ${Math.floor(100 * report.progress)}% compared`,
    });
    const interrupted: CheckedShard[] = [];
    try {
      while (report.outcome === null) {
        await delay(POLL_MS);
        const next = await cluster.checkReplicas(report.id);
        if (next.id !== report.id) interrupted.push(...report.shards);
        report = next;
      }
    } finally {
      screen.end();
    }
    const outcome = interrupted.length > 0 && report.outcome !== "no-majority" ? "differs" : report.outcome;
    report = { ...report, outcome, shards: report.shards.map((shard) => withEarlier(shard, interrupted)) };
    if (flags.json !== undefined) screen.document(JSON.stringify(report, null, 2));
    screen.print([...report.shards.flatMap(shardLines), summary(report), VERDICTS[outcome]]);
    return outcome === "equal" || outcome === "unreplicated" ? 0 : 1;
  },
};

/** Keeps a difference that a check had found before its coordinator was lost. The next check sees only the repaired replica. */
function withEarlier(result: CheckedShard, differences: readonly CheckedShard[]): CheckedShard {
  const earlier = differences.find(({ shard }) => shard === result.shard);
  if (earlier === undefined || result.outcome === "differs" || result.outcome === "no-majority")
    return result;
  return { ...earlier, isRepaired: result.outcome === "equal", obstacle: result.obstacle };
}

function shardLines({
  shard,
  outcome,
  index,
  replicas,
  differing,
  isRepaired,
  obstacle,
}: CheckedShard): readonly string[] {
  const repair = isRepaired ? "it was rebuilt, and is equal now" : "its repair is not confirmed yet";
  const lines = differing.map(
    (node) =>
      `Shard ${shard}: the replica on node ${node} differed from the majority at log entry ${index}; ${repair}.`,
  );
  if (outcome === "no-majority")
    lines.push(
      `Shard ${shard}: the replicas differ at log entry ${index}, and no majority agrees. Nothing was discarded.`,
      ...replicas.map(({ nodeId, digest }) => `  node ${nodeId}  digest ${digest ?? "unknown"}`),
    );
  return obstacle === null
    ? lines
    : [...lines, `Shard ${shard}: not all replicas were compared: ${obstacle}.`];
}

function summary({ shards, durationMs }: ReplicaCheckReport): string {
  const compared = shards.filter(({ replicas, obstacle }) => replicas.length > 0 && obstacle === null).length;
  return `Compared ${compared} of ${shards.length} ${shards.length === 1 ? "shard" : "shards"} in ${(durationMs / 1_000).toFixed(1)} s.`;
}
