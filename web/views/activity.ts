/** Shows the clients, hottest keys and locks of the cluster. Each report needs its own right, so each can be refused alone. */
import {
  type ActivityTables,
  clientTables,
  hotKeyTables,
  lockTables,
} from "../../src/control/status/activity/activity-tables.ts";
import { type Content, html } from "../dom/element.ts";
import type { Picture } from "../picture.ts";
import { namesIn } from "../remembered.ts";
import { table } from "./table.ts";

export function activityView({ activity, status }: Picture): Content {
  if (activity === null || status === null) return html("p", {}, "Loading…");
  const labels = namesIn(status);
  return [
    section("Who is connected", activity.clients, (list) => clientTables(list, labels)),
    section("What is requested", activity.hotKeys, (list) => hotKeyTables(list, labels)),
    section("Who holds and awaits locks", activity.locks, (list) => lockTables(list, labels)),
  ];
}

function section<Report extends object>(
  title: string,
  report: Report | string,
  tablesOf: (report: Report) => ActivityTables,
): Content {
  return html(
    "section",
    { key: title, class: "activity", "aria-label": title },
    html("h2", {}, title),
    typeof report === "string" ? html("p", { class: "notice bad" }, report) : contentOf(tablesOf(report)),
  );
}

function contentOf({ tables, notes }: ActivityTables): Content {
  return [
    html(
      "div",
      { class: "tables" },
      tables.map(({ caption, titles, rows }) => table(caption, titles, rows)),
    ),
    notes.length > 0 && html("p", { class: "quiet" }, notes.join(" ")),
  ];
}
