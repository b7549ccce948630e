/** The cluster's list of problems, in the words of `crema status`, each with its remedy. */

import { machineLossText, zoneLossText } from "../../src/control/status/health/loss-tolerance.ts";
import type { ClusterStatus } from "../../src/index.ts";
import { isProblemKind, PROBLEM_KINDS, type Problem } from "../../src/servers/admin/problems.ts";
import { type Content, html } from "../dom/element.ts";
import type { Picture } from "../picture.ts";
import { troublesIn } from "../remembered.ts";

const LISTED_MAX = 20;

/** The lists are open in the cluster view, and can be opened in the others. */
export function troubles(picture: Pick<Picture, "status" | "view" | "isLost" | "refused">): Content {
  const { status, view } = picture;
  if (status === null) return null;
  const isCurrent = !picture.isLost && picture.refused === null;
  const problems = troublesIn(status).filter(({ failsCheck }) => failsCheck);
  const notes = troublesIn(status).filter(({ failsCheck }) => !failsCheck);
  return [
    problems.length > 0 && list("Problems", "troubles", problems, view),
    isCurrent && verdict(problems.length === 0, status.capacity),
    notes.length > 0 && list("Notes", "troubles notes", notes, view),
  ];
}

/** The verdict is green only if the cluster can also lose a machine and a zone. */
function verdict(isFine: boolean, capacity: ClusterStatus["capacity"]): Content {
  const machine = capacity === undefined ? "unknown" : machineLossText(capacity);
  const zone = capacity === undefined ? null : zoneLossText(capacity);
  const isSafe = machine === "yes" && (zone ?? "yes") === "yes";
  return html(
    "p",
    { key: "verdict", class: isFine && isSafe ? "verdict fine" : "verdict" },
    isFine && "No problems. ",
    html(
      "span",
      { class: isSafe ? false : "exposed" },
      `Can lose a machine: ${machine}.`,
      zone !== null && ` Can lose a zone: ${zone}.`,
    ),
  );
}

function list(title: string, style: string, found: readonly Problem[], view: Picture["view"]): Content {
  const hidden = found.length - LISTED_MAX;
  return html(
    "details",
    { key: `${style} of ${view}`, class: style, open: view === "cluster" },
    html("summary", {}, html("h2", {}, `${title}: ${found.length}`)),
    html("ul", {}, found.slice(0, LISTED_MAX).map(line), hidden > 0 && html("li", {}, `and ${hidden} more`)),
  );
}

function line({ kind, text }: Problem): Content {
  const hasRemedy = isProblemKind(kind) && kind !== "other";
  return html("li", {}, html("strong", {}, text), hasRemedy && html("p", {}, PROBLEM_KINDS[kind].remedy));
}
