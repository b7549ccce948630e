/**
 * The recent events of the whole cluster.
 */
import { eventLevel } from "../../cli/event-level.ts";
import type { ClusterStatus } from "../../src/index.ts";
import type { RecordedEvent } from "../../src/servers/admin/recorded-event.ts";
import { type Content, html } from "../dom/element.ts";
import { recordText } from "../machine-events.ts";
import { change, type Picture } from "../picture.ts";
import { namesIn } from "../remembered.ts";

const LISTED_MAX = 300;
/** One death causes dozens of these. */
const ROUTINE: readonly string[] = ["leader-changed", "shard-moved", "ready", "not-ready", "seed-reachable"];

export function eventList({ events, showsRoutine, status }: Picture): Content {
  if (events === null || status === null) return null;
  // A node's own report of joining repeats what the others have observed.
  const observed = new Set<string>(
    events.events.flatMap(({ event }) =>
      event.type === "member-joined" ? [event.nodeId, event.machine?.id ?? event.nodeId] : [],
    ),
  );
  const listed = events.events.filter(
    ({ event, nodeId, machine = nodeId }) =>
      (showsRoutine || !ROUTINE.includes(event.type)) &&
      !(event.type === "joined" && (observed.has(nodeId) || observed.has(machine))),
  );
  return html(
    "section",
    { key: "events", "aria-labelledby": "events" },
    html(
      "div",
      { class: "heading" },
      html("h2", { id: "events" }, "Events"),
      html(
        "label",
        {},
        html("input", {
          type: "checkbox",
          checked: showsRoutine,
          onchange: () => change({ showsRoutine: !showsRoutine }),
        }),
        " Include elections, moves and readiness",
      ),
    ),
    events.silent.length > 0 &&
      html(
        "p",
        { class: "quiet" },
        `No events from: ${events.silent.map(namesIn(status).of).join(", ")} (not responding)`,
      ),
    listed.length === 0
      ? html("p", { class: "quiet" }, "No recent events.")
      : html(
          "ol",
          { class: "events scrolls", tabindex: 0, role: "region", "aria-label": "Events" },
          listed.slice(0, LISTED_MAX).map((record) => line(record, status)),
        ),
  );
}

function line(record: RecordedEvent, status: ClusterStatus): Content {
  const { wallMs, event } = record;
  const time = new Date(wallMs);
  const isToday = time.toDateString() === new Date().toDateString();
  const day = isToday ? "" : `${time.toLocaleDateString("en", { month: "short", day: "numeric" })} `;
  return html(
    "li",
    { class: eventLevel(event) },
    html("time", { datetime: time.toISOString() }, day + time.toTimeString().slice(0, 8)),
    html("span", {}, recordText(record, status)),
  );
}
