/**
 * Generates the second part of docs/reference/command-line.md from the definitions of the `crema` commands.
 */
import { type CommandFlag, JSON_FLAG, type OperatorCommand } from "../../cli/operator/command.ts";
import { COMMANDS, COMMON_FLAGS } from "../../cli/operator/command-line.ts";
import { COMMAND_TOPICS } from "../../cli/operator/overview.ts";

const MARK =
  "<!-- Generated from cli/operator/command-line.ts: `npx vitest run test/architecture --update` rewrites the rest of this page. -->";

/** Returns `page` with its generated part replaced. */
export function withCommandReference(page: string): string {
  const [written = ""] = page.split(MARK);
  const topics = Object.entries(COMMAND_TOPICS).flatMap(([topic, words]) => [
    `## ${topic}`,
    ...words.flatMap(commandsOf).flatMap(section),
  ]);
  const blocks = [
    written.trimEnd(),
    MARK,
    "## Flags of every command",
    flagTable(COMMON_FLAGS),
    jsonNote(),
    ...topics,
  ];
  return `${blocks.join("\n\n")}\n`;
}

function jsonNote(): string {
  const exceptions = COMMANDS.filter(({ flags }) => !flags.includes(JSON_FLAG));
  const names = new Intl.ListFormat("en-GB").format(exceptions.map(({ name }) => `\`crema ${name}\``));
  return `\`--json\` prints JSON. All commands accept it, except ${names}.`;
}

function commandsOf(firstWord: string): readonly OperatorCommand[] {
  return COMMANDS.filter(({ name }) => name.split(" ")[0] === firstWord);
}

function section({ name, usage, meaning, flags }: OperatorCommand): readonly string[] {
  const summary = `${meaning.charAt(0).toUpperCase()}${escaped(meaning.slice(1))}.`;
  const ownFlags = flags.filter((flag) => flag !== JSON_FLAG);
  return [
    `### crema ${name}`,
    usage === "" ? summary : `${summary} Arguments: \`${usage}\`.`,
    ...(ownFlags.length === 0 ? [] : [flagTable(ownFlags)]),
  ];
}

function flagTable(flags: readonly CommandFlag[]): string {
  const rows = flags.map(({ name, placeholder, meaning }) => {
    const value = placeholder === null ? "" : ` <${placeholder.replaceAll("|", "\\|")}>`;
    return `| \`--${name}${value}\` | ${escaped(meaning)} |`;
  });
  return ["| flag | meaning |", "|---|---|", ...rows].join("\n");
}

/** Escapes the characters of a help text that Markdown would interpret. */
function escaped(text: string): string {
  return text.replaceAll(/[|<*~]/g, "\\$&");
}
