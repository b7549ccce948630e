/**
 * `crema recover`: what to do when a majority is lost for good, or a shard cannot apply a log entry. Without `--force` it only tells what it would do.
 */
import type { RecoveryPlan, SkipPlan } from "../../src/index.ts";
import { UsageError } from "../usage-error.ts";
import { JSON_FLAG, type OperatorCommand } from "./command.ts";
import { recoveryLines } from "./recovery-view.ts";
import { skipLines, skippedLine } from "./skip-view.ts";

export const recoverCommand: OperatorCommand = {
  name: "recover",
  usage: "",
  meaning:
    "show the recovery plan and its data loss after a majority is permanently lost or a shard is quarantined",
  flags: [
    {
      name: "force",
      meaning:
        "remove unreachable members and continue with the remaining replicas; skip log entries that keep a shard quarantined",
      placeholder: null,
    },
    {
      name: "acknowledge",
      meaning: "clear the reports of discarded writes, which fail 'crema status --check' for 24 hours",
      placeholder: null,
    },
    JSON_FLAG,
  ],
  examples: [
    ["$0 recover", "show which groups have lost their majority, and how they would be recovered"],
    ["$0 recover --force", "accept the data loss and recover"],
  ],
  async run(given, context) {
    const { cluster, colours, stdout } = context;
    const isJson = given.flags.json !== undefined;
    if (given.flags.acknowledge !== undefined) {
      if (given.flags.force !== undefined)
        throw new UsageError("--acknowledge cannot be combined with --force");
      const done = await cluster.acknowledgeDiscarded();
      const { length } = done.acknowledged;
      stdout.write(
        isJson
          ? json(done)
          : `Acknowledged ${length} ${length === 1 ? "report" : "reports"} of discarded writes.\n`,
      );
      return 0;
    }
    const [plan, { members, shards }] = await Promise.all([cluster.recoveryPlan(), cluster.status()]);
    // A skip needs a majority, so lost majorities come first.
    if (plan.steps.length === 0 && shards.some(({ quarantined }) => quarantined !== undefined)) {
      const skips = await cluster.skipPlan();
      if (skips.length > 0)
        return skipEntries({ ...plan, skips }, given.flags.force !== undefined, isJson, context);
    }
    if (given.flags.force === undefined || plan.steps.length === 0) {
      stdout.write(isJson ? json(plan) : text([...recoveryLines(plan, members, colours), ...advice(plan)]));
      return 0;
    }
    if (!isJson) stdout.write(text(recoveryLines(plan, members, colours)));
    const done = await cluster.recover(plan.lost);
    stdout.write(
      isJson
        ? json(done)
        : text([
            "",
            `Done: ${done.steps.length} groups recovered. New replicas are being created; see 'crema status'.`,
          ]),
    );
    return 0;
  },
};

/** Returns the exit code: 1 if `--force` left a shard in quarantine. */
async function skipEntries(
  plan: RecoveryPlan & { readonly skips: readonly SkipPlan[] },
  isForced: boolean,
  isJson: boolean,
  { cluster, colours, stdout }: Parameters<OperatorCommand["run"]>[1],
): Promise<number> {
  const say = (lines: readonly string[]): void => void (isJson || stdout.write(text(lines)));
  const possible = plan.skips.filter(({ obstacle }) => obstacle === null);
  say(plan.skips.flatMap((skip) => [...skipLines(skip, colours), ""]));
  if (!isForced) {
    say([
      `Nothing was changed.${possible.length === 0 ? "" : " To skip the commands shown: crema recover --force"}`,
    ]);
    if (isJson) stdout.write(json(plan));
    return 0;
  }
  const skipped: SkipPlan[] = [];
  for (const skip of possible) {
    const done = await cluster.skipEntry(skip);
    skipped.push(done);
    say([skippedLine(done)]);
  }
  // Replicas that are still catching up with a skip show as an obstacle at the same entry.
  const isCatchingUp = ({ shard, index, step, obstacle }: SkipPlan): boolean =>
    obstacle !== null &&
    skipped.some((done) => done.shard === shard && done.index === index && (done.step === step || step < 0));
  const left = (await cluster.skipPlan()).filter((skip) => !isCatchingUp(skip));
  say(
    left.map(
      ({ shard, index }) =>
        `Shard ${shard} is still quarantined, at log entry ${index}: run 'crema recover' again.`,
    ),
  );
  if (isJson) stdout.write(json({ ...plan, skips: left, skipped }));
  return left.length === 0 ? 0 : 1;
}

function advice({ steps, obstacle }: RecoveryPlan): readonly string[] {
  if (steps.length === 0) return [];
  if (obstacle !== null) return ["", `Not possible now: ${obstacle}.`];
  return ["", "Nothing was changed. If the machines are permanently lost: crema recover --force"];
}

function text(lines: readonly string[]): string {
  return `${lines.join("\n")}\n`;
}

function json(plan: object): string {
  return `${JSON.stringify(plan, null, 2)}\n`;
}
