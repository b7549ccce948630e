/**
 * The rebalancing: whether it runs, what is on its way and how far, and the switch that holds it.
 */
import { stateText } from "../../cli/operator/move-text.ts";
import type { GroupMove, RebalanceStatus } from "../../src/index.ts";
import { node } from "../ask.ts";
import { type Content, html } from "../dom/element.ts";
import { change, mayManage, type Picture } from "../picture.ts";
import { namesIn } from "../remembered.ts";

const MOVES_LISTED_MAX = 32;

export function rebalancing(picture: Picture): Content {
  const { rebalance, status } = picture;
  if (rebalance === null || status === null) return null;
  const { paused, shards, moves, replicasToMove, leadersToMove } = rebalance;
  const total = Object.values(shards).reduce((sum, count) => sum + count, 0);
  const names = namesIn(status);
  return html(
    "section",
    { key: "rebalancing", class: "figures", "aria-labelledby": "rebalancing" },
    html("h2", { id: "rebalancing" }, "Rebalancing"),
    html(
      "p",
      {},
      `${paused ? "Paused" : "Enabled"}: ${counts(shards)}. `,
      replicasToMove + leadersToMove === 0
        ? "The cluster is balanced."
        : `Remaining: ${replicasToMove} replicas, ${leadersToMove} leaders.`,
    ),
    html("progress", {
      max: Math.max(1, total),
      value: shards.settled,
      "aria-label": "Settled shards",
    }),
    moves.length > 0 &&
      html(
        "div",
        { class: "scrolls", tabindex: 0, role: "region", "aria-label": "Moves" },
        html(
          "table",
          {},
          html(
            "thead",
            {},
            html(
              "tr",
              {},
              ["Shard", "From", "To", "State"].map((title) => html("th", {}, title)),
            ),
          ),
          html(
            "tbody",
            {},
            moves.slice(0, MOVES_LISTED_MAX).map((move) => row(move, names.of)),
          ),
        ),
        moves.length > MOVES_LISTED_MAX && html("p", {}, `and ${moves.length - MOVES_LISTED_MAX} more`),
      ),
    mayManage(picture) &&
      html(
        "p",
        { class: "actions" },
        html("button", { onclick: () => askToSwitch(paused) }, paused ? "Resume" : "Pause"),
      ),
  );
}

function row(move: GroupMove, nameOf: (nodeId: string) => string): Content {
  return html(
    "tr",
    { key: move.shard ?? "system" },
    html("td", {}, move.shard ?? "system"),
    html("td", {}, move.from.map(nameOf).join(", ") || "–"),
    html("td", {}, move.to.map(nameOf).join(", ") || "–"),
    html("td", {}, stateText(move, { of: nameOf })),
  );
}

function counts({ settled, moving, waiting, paused, stuck }: RebalanceStatus["shards"]): string {
  return [
    `${settled} shards settled`,
    `${moving} moving`,
    ...(waiting > 0 ? [`${waiting} queued`] : []),
    ...(paused > 0 ? [`${paused} paused`] : []),
    ...(stuck > 0 ? [`${stuck} stuck without a majority`] : []),
  ].join(", ");
}

function askToSwitch(isPaused: boolean): void {
  change({
    question: {
      title: isPaused ? "Resume rebalancing?" : "Pause rebalancing?",
      text: isPaused
        ? "Replicas move again until the load is balanced."
        : "No new balancing moves start. Moves in progress finish, and replicas of dead nodes are still replaced.",
      yes: isPaused ? "Resume" : "Pause",
      order: async () => {
        await node.order(isPaused ? "/rebalance/resume" : "/rebalance/pause", {});
        return isPaused ? "Rebalancing has resumed." : "Rebalancing is paused.";
      },
    },
  });
}
