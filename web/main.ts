/**
 * The dashboard: begins to watch the node that served it, and draws what it tells.
 */
import { draw } from "./dom/draw.ts";
import { change, drawWith, type View } from "./picture.ts";
import { loadDatabases } from "./views/databases.ts";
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

function isView(name: string): name is View {
  return VIEWS.includes(name);
}

/** `#keys`, or behind it the node that was lost: `#keys?before=10.0.0.5:7980`. */
function readAddress(): void {
  const [name = "", query = ""] = location.hash.slice(1).split("?");
  const before = new URLSearchParams(query).get("before");
  change({ view: isView(name) ? name : "cluster", ...(before === null ? {} : { before }) });
  if (name === "keys" || name === "memory") void loadDatabases();
  if (name === "memory") void measureMemory("");
  if (name === "activity") void askActivity();
  if (before !== null) history.replaceState(null, "", `#${name}`);
}

/** Had the focus before a dialog took it. */
let opener: Element | null = null;

drawWith((picture) => {
  const wasOpen = document.querySelector("dialog") !== null;
  if (!wasOpen) opener = document.activeElement;
  draw(document.body, pageOf(picture));
  const dialog = document.querySelector("dialog");
  if (dialog !== null && !dialog.open) dialog.showModal();
  if (dialog === null && wasOpen && opener instanceof HTMLElement && opener.isConnected) opener.focus();
});
addEventListener("hashchange", readAddress);
readAddress();
void watchStatus();
void watchEvents();
void watchHistory();
void watchActivity();
void watchRecentEvents();
