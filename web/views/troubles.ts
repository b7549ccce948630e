/**
 * What is wrong, in the words of `crema status`, and what to do about it.
 */

import type { HistoryAnswer } from "../../src/http/history-answer.ts";
import type { Trouble } from "../../src/status/health/status-problems.ts";
import { type Content, html } from "../dom/element.ts";
import type { Picture } from "../picture.ts";
import { meaningOf, remedyFor } from "../remedies.ts";
import { namesIn, troublesIn } from "../remembered.ts";

const LISTED_MAX = 20;
const NAMED_MAX = 5;

/** In full where the cluster is looked at; elsewhere it can be opened. */
export function troubles({ status, fleet, view }: Picture): Content {
  if (status === null) return null;
  const found = [...troublesIn(status), ...alarmsOf(fleet, namesIn(status).of)];
  if (found.length === 0) return html("p", { key: "troubles", class: "fine" }, "No problems.");
  const hidden = found.length - LISTED_MAX;
  return html(
    "details",
    { key: `troubles of ${view}`, class: "troubles", open: view === "cluster" },
    html("summary", {}, html("h2", {}, `Problems: ${found.length}`)),
    html("ul", {}, found.slice(0, LISTED_MAX).map(line), hidden > 0 && html("li", {}, `and ${hidden} more`)),
  );
}

function line({ state, text }: Trouble): Content {
  const remedy = remedyFor(state);
  return html("li", {}, html("strong", {}, text), remedy !== null && html("p", {}, remedy));
}

/** What machines tell of their own figures. */
function alarmsOf(fleet: HistoryAnswer | null, nameOf: (nodeId: string) => string): readonly Trouble[] {
  return (fleet?.alarms ?? []).map(({ alarm, nodeIds }) => {
    const named = nodeIds.slice(0, NAMED_MAX).map(nameOf).join(", ");
    const more = nodeIds.length - NAMED_MAX;
    return { state: alarm, text: `${meaningOf(alarm)}: ${named}${more > 0 ? ` and ${more} more` : ""}` };
  });
}
