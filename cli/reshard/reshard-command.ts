/** `crema reshard`: splits or merges the shards of a running cluster, or changes its replication factor. */
import { SHARDS_MAX } from "../../src/foundation/base/ids.ts";
import { REPLICATION_FACTOR_MAX } from "../../src/foundation/base/limits.ts";
import type { ReshardPlan, ReshardStatus, ReshardTarget } from "../../src/index.ts";
import {
  type CommandArguments,
  type CommandContext,
  JSON_FLAG,
  type OperatorCommand,
} from "../operator/command.ts";
import { writeOutcome } from "../operator/outcome.ts";
import { ProgressScreen } from "../terminal/progress-screen.ts";
import { UsageError } from "../usage-error.ts";
import { planLines, resultLines, stateLines } from "./reshard-view.ts";
import { RESHARD_PATH, untilComplete } from "./reshard-wait.ts";

export const reshardCommand: OperatorCommand = {
  name: "reshard",
  usage: "",
  meaning: "split or merge the shards, or change the replication factor; without flags, show the progress",
  flags: [
    {
      name: "shards",
      meaning: `auto, or the present number times or divided by 1, 2, 4, ..., up to ${SHARDS_MAX}; a number ends auto, and the present one cancels a split or merge`,
      placeholder: "n",
    },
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
    { name: "pause", meaning: "pause a split or merge before its next step", placeholder: null },
    { name: "resume", meaning: "continue a paused split or merge", placeholder: null },
    JSON_FLAG,
  ],
  examples: [
    ["$0 reshard --shards 64", "split or merge the shards until there are 64"],
    ["$0 reshard --replication-factor 5", "keep five replicas of each shard"],
  ],
  async run(given, context) {
    const { flags } = given;
    const target = targetOf(given);
    refuseBeside(given, "pause", ["resume", "shards", "replication-factor", "dry-run", "no-wait"]);
    refuseBeside(given, "resume", ["shards", "replication-factor", "dry-run"]);
    if (target !== null) return change(target, given, context);
    if (flags.resume !== undefined) return resume(given, context);
    for (const name of ["dry-run", "no-wait"])
      if (flags[name] !== undefined) throw new UsageError(`--${name} needs --shards or --replication-factor`);
    if (flags.pause !== undefined) await context.cluster.post(`${RESHARD_PATH}/pause`, {});
    const status = await context.cluster.read<ReshardStatus>(RESHARD_PATH);
    const ending = [
      ...(status.split?.phase === "splitting" ? ["The split pauses when this doubling has ended."] : []),
      ...(status.merge?.phase === "merging" ? ["The merge pauses when this halving has ended."] : []),
    ];
    const note = flags.pause === undefined ? [] : ending;
    writeOutcome(given, context, status, [...stateLines(status), ...note].join("\n"));
    return 0;
  },
};

async function change(
  target: ReshardTarget,
  given: CommandArguments,
  context: CommandContext,
): Promise<number> {
  const dryRun = given.flags["dry-run"] !== undefined;
  const plan = await context.cluster.post<ReshardPlan>(RESHARD_PATH, { ...target, dryRun, wait: false });
  const write = (lines: readonly string[]): void => writeOutcome(given, context, plan, lines.join("\n"));
  const lines = planLines(target, plan);
  if (dryRun) {
    write([...lines, ...plan.obstacles.map((obstacle) => `Refused: ${obstacle}`)]);
    return plan.obstacles.length > 0 ? 1 : 0;
  }
  if (given.flags["no-wait"] !== undefined) {
    write([...lines, "'crema reshard' shows the progress."]);
    return 0;
  }
  const screen = screenFor(given);
  screen.print(lines);
  write(
    resultLines(
      target,
      await untilComplete(
        target,
        { mapVersion: plan.mapVersion, shardCount: plan.from.shards },
        context.cluster,
        screen,
      ),
    ),
  );
  return 0;
}

async function resume(given: CommandArguments, context: CommandContext): Promise<number> {
  const { cluster } = context;
  await cluster.post(`${RESHARD_PATH}/resume`, {});
  const status = await cluster.read<ReshardStatus>(RESHARD_PATH);
  if (given.flags["no-wait"] !== undefined) {
    writeOutcome(given, context, status, stateLines(status).join("\n"));
    return 0;
  }
  const target = { shards: (status.merge ?? status.split)?.target ?? status.shardCount };
  const last = await untilComplete(target, status, cluster, screenFor(given));
  writeOutcome(given, context, last, resultLines(target, last).join("\n"));
  return 0;
}

function screenFor({ flags }: CommandArguments): ProgressScreen {
  return new ProgressScreen(process.stderr, flags.json !== undefined);
}

function refuseBeside({ flags }: CommandArguments, name: string, others: readonly string[]): void {
  const other = others.find((each) => flags[each] !== undefined);
  if (flags[name] !== undefined && other !== undefined)
    throw new UsageError(`--${name} cannot be combined with --${other}`);
}

/** Returns the target that the flags name, or null if they name no change. */
function targetOf({ flags }: CommandArguments): ReshardTarget | null {
  const field = (key: keyof ReshardTarget, flag: string, most: number): ReshardTarget => {
    const text = flags[flag];
    if (text === undefined) return {};
    const value = /^\d+$/.test(text) ? Number(text) : 0;
    if (value >= 1 && value <= most) return { [key]: value };
    throw new UsageError(
      `--${flag}: '${text}' is not an integer 1 .. ${most}${key === "shards" ? ", or auto" : ""}`,
    );
  };
  const target = {
    ...(flags.shards === "auto" ? { shards: "auto" as const } : field("shards", "shards", SHARDS_MAX)),
    ...field("replicationFactor", "replication-factor", REPLICATION_FACTOR_MAX),
  };
  return Object.keys(target).length === 0 ? null : target;
}
