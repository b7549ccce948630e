/**
 * `crema upgrade`: the last step of an upgrade, once every machine runs the new release.
 */
import type { UpgradePlan } from "../../src/index.ts";
import { CommandFailed } from "../command-failed.ts";
import { JSON_FLAG, type OperatorCommand } from "./command.ts";

export const upgradeCommand: OperatorCommand = {
  name: "upgrade",
  usage: "",
  meaning: "enable a newer release's features once all members run it; cannot be undone",
  flags: [
    {
      name: "dry-run",
      meaning: "only check whether the upgrade is possible, and list the members that block it",
      placeholder: null,
    },
    JSON_FLAG,
  ],
  examples: [
    ["$0 upgrade --dry-run", "check that every node runs the new release"],
    ["$0 upgrade", "finalize the upgrade; nodes cannot be downgraded afterwards"],
  ],
  async run({ flags }, { cluster, stdout }) {
    const isDryRun = flags["dry-run"] !== undefined;
    const plan = isDryRun ? await cluster.upgradePlan() : await cluster.upgrade();
    const isInTheWay = isDryRun && plan.tooOld.length > 0;
    if (flags.json !== undefined) stdout.write(`${JSON.stringify(plan, null, 2)}\n`);
    else if (isInTheWay) throw new CommandFailed(oldMembersText(plan));
    else stdout.write(`${isDryRun ? plannedText(plan) : doneText(plan)}\n`);
    return isInTheWay ? 1 : 0;
  },
};

const isDoneAlready = ({ clusterVersion, nextVersion }: UpgradePlan): boolean =>
  clusterVersion === nextVersion;

function plannedText(plan: UpgradePlan): string {
  if (isDoneAlready(plan)) return doneText(plan);
  return (
    `Every member runs release ${plan.release} or newer: 'crema upgrade' raises the cluster from version ` +
    `${plan.clusterVersion} to ${plan.nextVersion}. After that no member can be downgraded.`
  );
}

function doneText(plan: UpgradePlan): string {
  if (isDoneAlready(plan))
    return `The cluster is already at version ${plan.clusterVersion}, the newest that this node supports.`;
  return `The cluster is now at version ${plan.nextVersion}: every member needs release ${plan.release} or newer.`;
}

function oldMembersText({ release, tooOld }: UpgradePlan): string {
  const lines = tooOld.map(({ nodeId, name, address, release: runs }) => {
    const who = name === "" || name === address ? address : `${name} at ${address}`;
    return `  ${who} (${nodeId}) ${runs === null ? "is unreachable" : `runs ${runs}`}`;
  });
  return [`every member must run release ${release} or newer first; blocked by:`, ...lines].join("\n");
}
