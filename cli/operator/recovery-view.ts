/**
 * A plan of recovery in words and a table: who is lost, what becomes of each group, and what it costs.
 */

import { NodeLabels } from "../../src/control/status/node-labels.ts";
import type { MemberStatus, RecoveryPlan } from "../../src/index.ts";
import type { Colours } from "../terminal/colours.ts";
import { type Cell, textTable } from "../terminal/text-table.ts";

export function recoveryLines(
  plan: RecoveryPlan,
  members: readonly MemberStatus[],
  colours: Colours,
): readonly string[] {
  const { lost, steps } = plan;
  if (steps.length === 0) {
    const who =
      lost.length === 0 ? "All members are reachable" : `${count(lost.length, "member")} unreachable`;
    return [`${who}, and every group has its majority: there is nothing to recover.`];
  }
  const labels = new NodeLabels(
    [...members.map(({ nodeId }) => nodeId), ...steps.flatMap(({ node, voters }) => [node, ...voters])],
    members,
  );
  const groups = count(steps.length, "group");
  return [
    `${lost.length} of ${members.length} members are unreachable:`,
    ...lost.map((node) => {
      const member = members.find(({ nodeId }) => nodeId === node);
      return `  ${labels.of(node)}  ${member?.address ?? ""}`;
    }),
    "",
    `${groups} lost the majority of their voters:`,
    "",
    ...stepLines(plan, labels, colours),
    "",
    ...priceLines(plan, colours),
  ];
}

function count(number: number, what: string): string {
  return `${number} ${what}${number === 1 ? "" : "s"}`;
}

function stepLines({ steps }: RecoveryPlan, labels: NodeLabels, colours: Colours): readonly string[] {
  const columns = [
    { title: "GROUP" },
    { title: "VOTERS" },
    { title: "REACHABLE" },
    { title: "CONTINUES ON" },
    { title: "LAST ENTRY", align: "right" },
  ] as const;
  const rows = steps.map(({ group, node, voters, answering, lastIndex }): readonly Cell[] => [
    group === 0 ? "system" : `shard ${group - 1}`,
    labels.all(voters),
    labels.all(answering),
    labels.of(node),
    lastIndex === 0 ? { text: "no replica", paint: colours.red } : String(lastIndex),
  ]);
  return textTable(columns, rows, colours.dim);
}

function priceLines({ steps }: RecoveryPlan, colours: Colours): readonly string[] {
  const emptied = steps.filter(({ group, lastIndex }) => group !== 0 && lastIndex === 0).length;
  return [
    colours.yellow("Consequences:"),
    "  Each of these groups continues with the surviving replica that has the newest log.",
    "  Acknowledged writes that only the lost machines held are lost.",
    ...(emptied === 0
      ? []
      : [
          `  No replica is left of ${count(emptied, "shard")}: all their keys are lost, unless a backup (--backup-to) refills them.`,
        ]),
    "  The lost members are removed. If they return, they join as new nodes, without their data.",
    "  If they are only partitioned, they may still serve clients, and those writes will be lost.",
    "  Make sure that they are shut down.",
  ];
}
