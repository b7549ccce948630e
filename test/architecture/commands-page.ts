/** The command tables of docs/reference/redis-commands.md, generated from the declarations. Update the page with `vitest run docs.test -u`. */
import { COMMAND_SPECS } from "../../src/servers/redis/command-specs.ts";
import type { ServerCommand } from "../../src/servers/redis/command-table.ts";
import type { CommandGroup } from "../../src/storage/shard/execution/command-metadata.ts";

const START =
  "<!-- Generated from the command declarations by test/architecture/commands-page.ts. Do not edit below. -->";

const HEADINGS: Readonly<Record<CommandGroup, string>> = {
  string: "String",
  generic: "Key",
  hash: "Hash",
  list: "List",
  set: "Set",
  "sorted-set": "Sorted set",
  stream: "Stream",
  bitmap: "Bitmap",
  hyperloglog: "HyperLogLog",
  geo: "Geospatial",
  pubsub: "Pub/sub",
  transactions: "Transaction",
  scripting: "Scripting",
  connection: "Connection",
  server: "Server",
};

/** Some summaries of these groups describe Crema's own behaviour. Those of the other groups only repeat Redis' documentation. */
const GROUPS_WITH_SUMMARIES: readonly string[] = ["generic", "connection", "server"];

/** A shorter note is repeated, because it is quicker to read than to look up. */
const SHARED_NOTE_LENGTH_MIN = 50;

const SPECS_IN_PAGE_ORDER: readonly ServerCommand[] = Object.keys(HEADINGS).flatMap((group) =>
  COMMAND_SPECS.filter((spec) => spec.group === group),
);

/** `page` with its generated part renewed. */
export function withCommandTables(page: string): string {
  const sections = Object.entries(HEADINGS).map(([group, heading]) =>
    [
      `### ${heading} commands`,
      "",
      ...(GROUPS_WITH_SUMMARIES.includes(group)
        ? ["| Command | Summary | Differences from Redis |", "|---|---|---|"]
        : ["| Command | Differences from Redis |", "|---|---|"]),
      ...COMMAND_SPECS.filter((spec) => spec.group === group).flatMap(rowsOf),
    ].join("\n"),
  );
  return `${page.split(START)[0]}${START}\n\n${sections.join("\n\n")}\n`;
}

function rowsOf(spec: ServerCommand): string[] {
  const name = spec.name.toUpperCase();
  const row = (usage: string, summary: string, differences: string) => {
    const call = `${name} ${usage}`.replace(/:(?:key|string|integer|double|pattern|unix-time)\b/g, "").trim();
    const cells = [
      `\`${call}\``,
      ...(GROUPS_WITH_SUMMARIES.includes(spec.group) ? [summary.replaceAll("<", "\\<")] : []),
      differences,
    ];
    return `| ${cells.map((cell) => cell.replaceAll("|", "\\|")).join(" | ")} |`;
  };
  return [
    row(spec.syntax, spec.summary, differencesOf(spec)),
    ...Object.values(spec.subcommands?.() ?? {}).map(({ usage, summary }) => row(usage, summary, "")),
  ];
}

function differencesOf({ name, inShard, differences }: ServerCommand): string {
  const notes = [];
  if (differences !== undefined) notes.push(withoutRepetition(name, differences));
  if (inShard?.waits !== undefined) notes.push("See [blocking commands](#blocking-commands).");
  return notes.join(" ");
}

/** Returns the `note` of the command `name`. If it begins with the whole note of an earlier command, a reference replaces that part. */
function withoutRepetition(name: string, note: string): string {
  for (const { name: earlier, differences = "" } of SPECS_IN_PAGE_ORDER) {
    if (earlier === name) break;
    if (differences.length >= SHARED_NOTE_LENGTH_MIN && note.startsWith(differences))
      return `As for \`${earlier.toUpperCase()}\`.${note.slice(differences.length)}`;
  }
  return note;
}
