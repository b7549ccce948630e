/**
 * docs/reference/options.md as the table of options says it.
 */
import { FLAG_GROUPS, FLAGS, type FlagName, shownName } from "../../cli/daemon/flags.ts";
import type { OptionDescription } from "../../src/foundation/config/option-kinds.ts";
import { NODE_OPTIONS } from "../../src/foundation/config/option-table.ts";

const INTRODUCTION = `# Options

\`crema-node\` takes these settings as flags. Each can also be given in the environment (\`--resp-port\`
is \`CREMA_RESP_PORT\`) and in a file named by \`--config\`, without the dashes. The command line
wins over the environment, and the environment over the file:

\`\`\`json
{
  "seed": ["10.0.0.5:7946"], // Comments are allowed.
  "resp-port": 6380,
  "max-memory": "256mb"
}
\`\`\`

A program gives the same options to \`CremaNode.open\`, under the name in the second column: durations
in milliseconds, sizes in bytes. There the Redis and the HTTP port are closed unless they are named, and
snapshots are limited to 64 MiB/s.

Some options [belong to the cluster](../guides/cluster-settings.md#options-of-the-cluster): other nodes inherit them from the founder.

<!-- Generated from src/foundation/config/option-table.ts: \`npx vitest run test/architecture --update\` writes this page anew. -->
`;

const optionOfFlag = new Map(
  Object.entries(NODE_OPTIONS).flatMap(([name, { flag }]) => (flag === null ? [] : [[flag as string, name]])),
);

export function optionsPage(): string {
  const sections = FLAG_GROUPS.map(({ title, flags }) => table(title, flags.map(flagRow)));
  const programOnly = Object.entries(NODE_OPTIONS)
    .filter(([, { flag }]) => flag === null)
    .map(([name, option]) => programRow(name, option));
  const last = [
    "## For programs only",
    "",
    "| in a program | default | meaning |",
    "|---|---|---|",
    ...programOnly,
  ];
  return `${[INTRODUCTION, ...sections, last.join("\n")].join("\n")}\n`;
}

function table(title: string, rows: readonly string[]): string {
  const head = [`## ${title}`, "", "| flag | in a program | default | meaning |", "|---|---|---|---|"];
  return `${[...head, ...rows].join("\n")}\n`;
}

function flagRow(name: FlagName): string {
  const { placeholder, meaning, defaultText } = FLAGS[name];
  const option = optionOfFlag.get(name);
  const standard = defaultText ?? (placeholder === null ? "off" : "none");
  return row([code(shownName(name)), option === undefined ? "" : code(option), standard, meaning]);
}

function programRow(name: string, option: OptionDescription): string {
  return row([code(name), Number(option.default).toLocaleString("en"), option.meaning]);
}

function code(text: string): string {
  return `\`${text.replaceAll("|", "\\|")}\``;
}

function row(cells: readonly string[]): string {
  return `| ${cells.join(" | ")} |`;
}
