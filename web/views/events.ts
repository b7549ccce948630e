/**
 * What the node saw happen since the page was opened.
 */
import { type Content, html } from "../dom/element.ts";
import type { Picture } from "../picture.ts";

export function eventList({ events, status }: Picture): Content {
  const names = new Map<string, string>(status?.members.map(({ nodeId, name }) => [nodeId, name]));
  const named = (text: string) => text.replace(/\b[0-9a-f]{16}\b/g, (id) => names.get(id) || id);
  return html(
    "section",
    { key: "events", "aria-labelledby": "events" },
    html("h2", { id: "events" }, "Events"),
    events.length === 0
      ? html("p", { class: "quiet" }, "No events since this page was opened.")
      : html(
          "ol",
          { class: "events scrolls", tabindex: 0, role: "region", "aria-label": "Events" },
          events.map(({ atMs, text }) =>
            html("li", {}, html("time", {}, new Date(atMs).toTimeString().slice(0, 8)), " ", named(text)),
          ),
        ),
  );
}
