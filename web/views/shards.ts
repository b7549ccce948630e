/**
 * All shards as cells: the colour is that of the leading machine, the mark what is going on. One cell is told in words; arrow keys go to the others.
 */

import { groupState } from "../../src/control/status/health/status-problems.ts";
import type { ClusterStatus, ShardStatus } from "../../src/index.ts";
import { type Attributes, type Content, type ElementData, html } from "../dom/element.ts";
import { colourOf } from "../leader-colours.ts";
import { change, type Picture, picture } from "../picture.ts";
import { fleetIn, namesIn, remembered } from "../remembered.ts";

/** Up to so many have room for their number. */
const NUMBERED_MAX = 256;

/** None of them chosen. */
const cellsOf = remembered((status): readonly ElementData[] => {
  const isNumbered = status.shards.length <= NUMBERED_MAX;
  return status.shards.map((shard) =>
    html(
      "span",
      {
        role: "option",
        "aria-selected": "false",
        class: `cell ${markOf(groupState(shard, status.members))}`,
        "data-shard": shard.shard,
        style: shard.leader === null ? undefined : colourOf(fleetIn(status).machineIdOf(shard.leader)),
      },
      isNumbered ? String(shard.shard) : null,
    ),
  );
});

export function shards({ status, shard: chosen, pointedAt }: Picture): Content {
  if (status === null || status.shardCount === 0) return null;
  const isNumbered = status.shards.length <= NUMBERED_MAX;
  const shown = status.shards[chosen] ?? status.shards[0];
  const told = shown === undefined ? "" : inWords(shown, status);
  const cells = cellsOf(status).map((cell, at) => {
    const shard = status.shards[at];
    if (shard === undefined) return cell;
    if (shard === shown)
      return marked(cell, { id: "chosen-shard", "aria-selected": "true", "aria-label": told });
    return isAside(shard, pointedAt, fleetIn(status).machineIdOf)
      ? marked(cell, { class: `${cell.attributes.class} aside` })
      : cell;
  });
  return html(
    "section",
    { key: "shards", "aria-labelledby": "shards" },
    html("h2", { id: "shards" }, "Shards"),
    html(
      "div",
      {
        class: isNumbered ? "shards" : "shards many",
        role: "listbox",
        tabindex: 0,
        "aria-labelledby": "shards",
        "aria-activedescendant": "chosen-shard",
        onpointerover: choose,
        onclick: choose,
        onkeydown: goOn,
      },
      cells,
    ),
    html("p", { class: "chosen" }, told),
    html(
      "p",
      { class: "legend" },
      [
        ["", "healthy"],
        ["moving", "moving"],
        ["few", "under-replicated"],
        ["leaderless", "no leader"],
      ].map(([mark, meaning]) => [
        html("span", { class: `cell ${mark}`, "aria-hidden": "true" }),
        ` ${meaning} `,
      ]),
    ),
  );
}

function marked(cell: ElementData, attributes: Attributes): ElementData {
  return { ...cell, attributes: { ...cell.attributes, ...attributes } };
}

/** Another machine is pointed at, and has no copy. */
function isAside(
  { voters, learners }: ShardStatus,
  pointedAt: string | null,
  machineIdOf: (nodeId: string) => string,
): boolean {
  return pointedAt !== null && ![...voters, ...learners].some((holder) => machineIdOf(holder) === pointedAt);
}

function inWords(shard: ShardStatus, status: ClusterStatus): string {
  const name = namesIn(status).of;
  const led = shard.leader === null ? "has no leader" : `is led by ${name(shard.leader)}`;
  const learning = shard.learners.length === 0 ? "" : `, learners ${shard.learners.map(name).join(", ")}`;
  const state = groupState(shard, status.members);
  return `Shard ${shard.shard} ${led} in term ${shard.term}; replicas on ${shard.voters.map(name).join(", ")}${learning}: ${state}`;
}

/** The class of a cell. */
function markOf(state: string): string {
  switch (state) {
    case "ok":
      return "";
    case "moving":
    case "changing":
    case "splitting":
      return "moving";
    case "no leader":
    case "no quorum":
    case "quarantined":
      return "leaderless";
    default:
      return "few";
  }
}

function choose({ target }: Event): void {
  const shard = target instanceof HTMLElement ? target.dataset.shard : undefined;
  if (shard !== undefined) change({ shard: Number(shard) });
}

function goOn(event: KeyboardEvent): void {
  const grid = event.currentTarget;
  if (!(grid instanceof HTMLElement)) return;
  const { shard, status } = picture();
  const last = (status?.shards.length ?? 1) - 1;
  const perRow = [...grid.children].filter(
    (cell) =>
      cell instanceof HTMLElement && cell.offsetTop === (grid.firstElementChild as HTMLElement).offsetTop,
  ).length;
  const steps: Readonly<Record<string, number>> = {
    ArrowLeft: -1,
    ArrowRight: 1,
    ArrowUp: -perRow,
    ArrowDown: perRow,
    Home: -shard,
    End: last - shard,
  };
  const step = steps[event.key];
  if (step === undefined) return;
  event.preventDefault();
  change({ shard: Math.min(last, Math.max(0, shard + step)) });
}
