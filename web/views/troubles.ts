/** The cluster's list of problems, in the words of `crema status`, each with its remedy. */

import { isProblemKind, PROBLEM_KINDS, type Problem } from "../../src/servers/admin/problems.ts";
import { type Content, html } from "../dom/element.ts";
import type { Picture } from "../picture.ts";
import { troublesIn } from "../remembered.ts";

const LISTED_MAX = 20;

/** The lists are open in the cluster view, and can be opened in the others. */
export function troubles({ status, view }: Pick<Picture, "status" | "view">): Content {
  if (status === null) return null;
  const problems = troublesIn(status).filter(({ failsCheck }) => failsCheck);
  const notes = troublesIn(status).filter(({ failsCheck }) => !failsCheck);
  return [
    problems.length === 0
      ? html("p", { key: "troubles", class: "fine" }, "No problems.")
      : list("Problems", "troubles", problems, view),
    notes.length > 0 && list("Notes", "troubles notes", notes, view),
  ];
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
