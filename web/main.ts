/**
 * The dashboard: begins to watch the node that served it, and draws what it tells.
 */
import { draw } from "./dom/draw.ts";
import { keepingFocus } from "./dom/focus.ts";
import { notePorts, watchNode } from "./failover.ts";
import { change, drawWith, type View } from "./picture.ts";
import { loadDatabases } from "./views/databases.ts";
import { searchKeys } from "./views/keys.ts";
import { measureMemory } from "./views/memory.ts";
import { pageOf } from "./views/page.ts";
import {
  askActivity,
  watchActivity,
  watchEvents,
  watchHistory,
  watchRecentEvents,
  watchStatus,
} from "./watching.ts";

const VIEWS: readonly string[] = ["cluster", "load", "activity", "keys", "memory"] satisfies readonly View[];
const UNSURE = "The lost node did not respond to your last change, which may or may not have been applied.";

function isView(name: string): name is View {
  return VIEWS.includes(name);
}

/** `#keys`, or with what the page of a lost node has passed on: `#keys?before=10.0.0.5:7980`. @see pageOn */
function readAddress(): void {
  const [name = "", given = ""] = location.hash.slice(1).split("?");
  const query = new URLSearchParams(given);
  change({ view: isView(name) ? name : "cluster" });
  if (query.has("before")) {
    const notice = query.has("unsure") ? { text: UNSURE, isFailure: true } : null;
    change({ before: query.get("before"), database: Number(query.get("db")), notice });
    const match = query.get("prefix") ?? query.get("match");
    if (match !== null) searchKeys(match, query.has("prefix"));
    history.replaceState(null, "", `#${name}`);
  }
  if (name === "keys" || name === "memory") void loadDatabases();
  if (name === "memory") void measureMemory("");
  if (name === "activity") void askActivity();
}

drawWith((picture) => {
  if (picture.status !== null) notePorts(picture.status);
  keepingFocus(() => draw(document.body, pageOf(picture)));
});
addEventListener("hashchange", readAddress);
readAddress();
void watchNode();
void watchStatus();
void watchEvents();
void watchHistory();
void watchActivity();
void watchRecentEvents();
