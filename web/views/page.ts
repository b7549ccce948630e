/**
 * The whole page: its head, what is wrong, and one of its views.
 */
import { type Content, type ElementData, html } from "../dom/element.ts";
import type { Picture, View } from "../picture.ts";
import { fleetIn, namesIn } from "../remembered.ts";
import { activityView } from "./activity.ts";
import { eventList } from "./events.ts";
import { keyView } from "./keys.ts";
import { clusterLoad, loadView } from "./load.ts";
import { machines, memberDialog } from "./machines.ts";
import { memoryView } from "./memory.ts";
import { rebalancing } from "./moves.ts";
import { notices } from "./notices.ts";
import { questionDialog } from "./question.ts";
import { resharding } from "./resharding.ts";
import { shards } from "./shards.ts";
import { troubles } from "./troubles.ts";

const NAMES: readonly (readonly [View, string])[] = [
  ["cluster", "Cluster"],
  ["load", "Load"],
  ["activity", "Activity"],
  ["keys", "Keys"],
  ["memory", "Memory"],
];

export function pageOf(picture: Picture): readonly ElementData[] {
  return [
    html("header", {}, headline(picture), navigation(picture.view)),
    html("main", {}, notices(picture), troubles(picture), content(picture)),
    ...(picture.question === null ? memberDialog(picture) : questionDialog(picture.question)),
  ];
}

function headline({ status, isLost }: Picture): Content {
  if (status === null) return html("h1", {}, "Crema");
  const fleet = fleetIn(status).machines;
  const alive = fleet.filter(({ first }) => first.state === "alive").length;
  const led = status.shards.filter(({ leader }) => leader !== null).length;
  const asked = isLost ? "last known state" : `as seen by ${namesIn(status).of(status.nodeId)}`;
  return [
    html("h1", {}, "Crema ", html("small", {}, `cluster ${status.clusterId ?? "none yet"}`)),
    html(
      "p",
      { class: "summary" },
      `${alive} of ${fleet.length} members alive · ${led} of ${status.shardCount} shards led · ${asked}`,
    ),
  ];
}

function navigation(view: View): ElementData {
  const links = NAMES.map(([name, title]) =>
    html("a", { href: `#${name}`, "aria-current": name === view ? "page" : false }, title),
  );
  return html("nav", { "aria-label": "Views" }, links);
}

function content(picture: Picture): Content {
  switch (picture.view) {
    case "cluster":
      return [
        clusterLoad(picture),
        machines(picture),
        shards(picture),
        eventList(picture),
        rebalancing(picture),
        resharding(picture),
      ];
    case "load":
      return loadView(picture);
    case "activity":
      return activityView(picture);
    case "keys":
      return keyView(picture);
    case "memory":
      return memoryView(picture);
  }
}
