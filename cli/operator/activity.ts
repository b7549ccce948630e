/** `crema clients`, `crema hotkeys` and `crema locks`: who uses the cluster, and for what. */
import {
  type ActivityTables,
  clientTables,
  hotKeyTables,
  lockTables,
} from "../../src/control/status/activity/activity-tables.ts";
import { labelsOf, NodeLabels } from "../../src/control/status/node-labels.ts";
import { textTable } from "../terminal/text-table.ts";
import { AnswerRefused } from "./answer-refused.ts";
import type { ClusterHttp } from "./cluster-http.ts";
import { JSON_FLAG, type OperatorCommand } from "./command.ts";
import { writeOutcome } from "./outcome.ts";

export const ACTIVITY_COMMANDS: readonly OperatorCommand[] = [
  clientsCommand(),
  activityCommand("hotkeys", "[prefix]", "list the keys and prefixes with the most requests", hotKeyTables),
  activityCommand("locks", "[prefix]", "list the holders and waiters of locks", lockTables),
];

function clientsCommand(): OperatorCommand {
  const list = activityCommand("clients", "", "list the busiest clients of all nodes", clientTables);
  return {
    ...list,
    flags: [
      ...list.flags,
      { name: "unpause", meaning: "end a CLIENT PAUSE on all nodes instead", placeholder: null },
    ],
    async run(given, context) {
      if (given.flags.unpause === undefined) return list.run(given, context);
      await context.cluster.unpauseClients();
      writeOutcome(given, context, { paused: false }, "Redis clients are not paused");
      return 0;
    },
  };
}

/** The command `name` shows the response of the HTTP route with the same name. */
function activityCommand<Report extends object>(
  name: string,
  usage: string,
  meaning: string,
  tablesOf: (report: Report, labels: NodeLabels) => ActivityTables,
): OperatorCommand {
  return {
    name,
    usage,
    meaning,
    flags: [
      { name: "limit", meaning: "entries to show, up to 1000 [default: 20]", placeholder: "n" },
      JSON_FLAG,
    ],
    examples: [],
    async run(given, context) {
      const query = new URLSearchParams({ prefix: given.positional.prefix ?? "" });
      if (given.flags.limit !== undefined) query.set("limit", given.flags.limit);
      const report = await context.cluster.read<Report>(`/${name}?${query}`);
      const { tables, notes } = tablesOf(report, await fetchLabels(context.cluster));
      const blocks = tables.map(({ caption, titles, rows }) => {
        const columns = titles.map(
          (title) =>
            ({ title: title.toUpperCase(), align: title.endsWith("/s") ? "right" : "left" }) as const,
        );
        return rows.length === 0
          ? `${caption}: none`
          : textTable(columns, rows, context.colours.dim).join("\n");
      });
      writeOutcome(given, context, report, [...blocks, notes.join("\n")].join("\n\n").trimEnd());
      return 0;
    },
  };
}

/** Fetches the names of the nodes. A user who may not read the status sees short ids instead. */
async function fetchLabels(cluster: ClusterHttp): Promise<NodeLabels> {
  try {
    return labelsOf(await cluster.status());
  } catch (error) {
    if (error instanceof AnswerRefused) return new NodeLabels([]);
    throw error;
  }
}
