/** What `crema recover` would skip in a quarantined shard, or has skipped, and what that costs. */
import type { EntryCommand, SkipPlan } from "../../src/index.ts";
import type { Colours } from "../terminal/colours.ts";
import { textTable } from "../terminal/text-table.ts";

const COLUMNS = [
  { title: "#", align: "right" },
  { title: "COMMAND" },
  { title: "KEYS" },
  { title: "ACTION" },
] as const;

export function skipLines(plan: SkipPlan, colours: Colours): readonly string[] {
  const { shard, index, reason, commands, commandCount } = plan;
  const rows = commands.map(({ position, name, keys, keyCount, isSkipped }) => [
    String(position + 1),
    name,
    keysText(keys, keyCount),
    isSkipped ? { text: "skip", paint: colours.red } : "apply",
  ]);
  return [
    `Shard ${shard} is quarantined at log entry ${index}: ${reason}`,
    "",
    ...(rows.length === 0 ? [] : textTable(COLUMNS, rows, colours.dim)),
    ...(commandCount > commands.length ? [`and ${commandCount - commands.length} more commands`] : []),
    "",
    colours.yellow("Consequences:"),
    ...costs(plan).map((line) => `  ${line}`),
    ...(plan.obstacle === null ? [] : ["", `Not possible now: ${plan.obstacle}.`]),
  ];
}

export function skippedLine({ shard, index, scope, commands, commandCount }: SkipPlan): string {
  const command = commands.find(({ isSkipped }) => isSkipped);
  const what =
    scope === "command" && command !== undefined
      ? `command ${command.position + 1} of ${commandCount} (${commandText(command)})`
      : scope === "entry"
        ? `all ${commandCount} commands`
        : "a command that waited for a transaction";
  return `Skipped ${what} in log entry ${index} of shard ${shard}.`;
}

function costs({ scope, commands, removedKeys, removedKeyCount, silent }: SkipPlan): readonly string[] {
  const endsTransaction = commands.some(
    ({ isSkipped, name }) => isSkipped && name === "end of a transaction",
  );
  const lines = {
    command: ["The marked command is refused on all replicas. All other commands and entries are applied."],
    "waiting-command": [
      "An earlier command that waited for this transaction is refused. All others are applied.",
    ],
    entry: [
      "The failure cannot be attributed to one command, so the whole entry is skipped. Later entries are applied.",
    ],
  }[scope];
  if (scope === "command" && endsTransaction)
    lines.push(
      "The transaction's writes to this shard are lost; its writes to other shards may have been applied.",
    );
  if (removedKeyCount > 0)
    lines.push(
      `No checkpoint can undo the failed command, so the keys it touched are deleted: ${keysText(removedKeys, removedKeyCount)}`,
    );
  if (silent.length > 0)
    lines.push(
      `Unreachable replicas skip it when they return: ${silent.join(" ")}. If one of them had acknowledged the command, that write is lost.`,
    );
  return lines;
}

function commandText({ name, keys, keyCount }: EntryCommand): string {
  return keyCount === 0 ? name : `${name} ${keysText(keys, keyCount)}`;
}

function keysText(keys: readonly string[], count: number): string {
  const shown = keys.map((key) => JSON.stringify(key)).join(" ");
  return count > keys.length ? `${shown} and ${count - keys.length} more` : shown;
}
