/** The number of shards and the replication factor: the progress of a change, and for users with the right, a form that previews and starts one. */

import { SHARDS_MAX } from "../../src/foundation/base/ids.ts";
import { REPLICATION_FACTOR_MAX } from "../../src/foundation/base/limits.ts";
import { rootCountOf } from "../../src/foundation/sharding/shard-tree.ts";
import type {
  MergeStatus,
  ReplicaAmount,
  ReshardPlan,
  ReshardStatus,
  ReshardTarget,
  SplitStatus,
} from "../../src/index.ts";
import {
  mergeText,
  reshardProgress,
  reshardText,
  splitText,
} from "../../src/servers/admin/reshard-progress.ts";
import { messageOf, node } from "../ask.ts";
import { type Content, html } from "../dom/element.ts";
import { change, type Picture, picture, type ReshardDraft } from "../picture.ts";
import { askResharding } from "../watching.ts";
import { bytes } from "./numbers.ts";

export function resharding({ reshard, reshardDraft }: Picture): Content {
  if (reshard === null) return null;
  return html(
    "section",
    { key: "resharding", class: "resharding", "aria-labelledby": "resharding" },
    html("h2", { id: "resharding" }, "Resharding"),
    html(
      "p",
      {},
      `Shards: ${reshard.shardCount}${reshard.autoShards ? ", automatic" : ""}. Replication factor: ${reshard.replicationFactor}.`,
    ),
    progress(reshard),
    reshard.mayChange && [splitActions(reshard), form(reshard, reshardDraft), preview(reshardDraft)],
  );
}

function progress(status: ReshardStatus): Content {
  const { shardCount, split, merge, shardsDone, replicationFactor } = status;
  const bar = (value: number, label: string) =>
    html("progress", { max: shardCount, value, "aria-label": label });
  const step = (text: string, { phase, shardsReady }: MergeStatus | SplitStatus): Content =>
    html(
      "div",
      { key: "progress" },
      html("p", {}, text),
      phase !== "paused" && phase !== "waiting" && bar(shardsReady, "Shards that have finished this phase"),
    );
  if (merge !== undefined) return step(`Merge: ${mergeText(shardCount, merge)}.`, merge);
  if (split !== null) return step(`Split: ${splitText(shardCount, split)}.`, split);
  if (shardsDone === shardCount) return null;
  return html(
    "div",
    { key: "progress" },
    html("p", {}, `Replicas: ${reshardProgress({ replicationFactor }, status).text}.`),
    bar(shardsDone, "Shards that have their replicas"),
  );
}

function splitActions({ split, merge }: ReshardStatus): Content {
  const phase = (merge ?? split)?.phase;
  if (phase === undefined) return null;
  const isPaused = phase === "paused";
  const kind = merge === undefined ? "split" : "merge";
  return html(
    "p",
    { key: "split", class: "actions" },
    html(
      "button",
      { onclick: () => askToSwitch(kind, isPaused) },
      `${isPaused ? "Resume" : "Pause"} ${kind}`,
    ),
  );
}

function form(status: ReshardStatus, draft: ReshardDraft | null): Content {
  const present = {
    shards: status.autoShards ? "auto" : ((status.merge ?? status.split)?.target ?? status.shardCount),
    replicationFactor: status.replicationFactor,
  };
  const counts: (number | "auto")[] = ["auto"];
  for (let count = rootCountOf(status.shardCount); count <= SHARDS_MAX; count *= 2) counts.push(count);
  const factors = Array.from({ length: REPLICATION_FACTOR_MAX }, (_, at) => at + 1);
  const select = (
    name: keyof ReshardTarget,
    label: string,
    values: readonly (number | "auto")[],
  ): Content => {
    const chosen = draft?.target[name] ?? present[name];
    const onchange = ({ target }: Event): void => {
      const { [name]: _, ...others } = draft?.target ?? {};
      const { value: text } = target as HTMLSelectElement;
      const value = text === "auto" ? text : Number(text);
      void plan(value === present[name] ? others : { ...others, [name]: value });
    };
    const options = values.map((value) =>
      html("option", { key: value, value, selected: value === chosen }, value),
    );
    return html("label", {}, `${label} `, html("select", { name, onchange }, options));
  };
  return html(
    "p",
    { key: "form", class: "actions" },
    select("shards", "Shards", counts),
    select("replicationFactor", "Replication factor", factors),
  );
}

function preview(draft: ReshardDraft | null): Content {
  if (draft === null) return null;
  const { target, plan: planned } = draft;
  const box = (...content: Content[]) => html("div", { key: "preview", role: "status" }, content);
  if (planned === null) return box(html("p", { class: "quiet" }, "Checking the change ..."));
  const obstacles = typeof planned === "string" ? [planned] : planned.obstacles;
  const action =
    typeof planned === "string" || obstacles.length > 0
      ? html("button", { onclick: () => void plan(target) }, "Check again")
      : html("button", { class: "risky", onclick: () => askToStart(target, planned) }, "Apply");
  return box(
    typeof planned !== "string" && html("p", {}, planText(planned)),
    obstacles.map((obstacle) => html("p", { class: "warn" }, `Not possible: ${obstacle}.`)),
    html("p", { class: "actions" }, action, html("button", { onclick: () => void plan({}) }, "Reset")),
  );
}

function planText({ from, to, add, remove, paused }: ReshardPlan): string {
  const amount = (each: ReplicaAmount) => `${each.replicas} replicas (${bytes(each.bytes)})`;
  return [
    `Rebalancing will add ${amount(add)} and remove ${amount(remove)}.`,
    ...(paused ? ["It is paused at present."] : []),
    ...(to.shards < from.shards ? ["A merge takes half as much memory again while it copies."] : []),
    ...(to.replicationFactor < Math.min(3, from.replicationFactor)
      ? ["With fewer than 3 replicas, the failure of one node can stop shards or lose data."]
      : []),
  ].join(" ");
}

/** Shows the dry run of `target`. An empty one resets the form. */
async function plan(target: ReshardTarget): Promise<void> {
  if (Object.keys(target).length === 0) return change({ reshardDraft: null });
  change({ reshardDraft: { target, plan: null } });
  const planned = await node.reshardPlan(target).catch(messageOf);
  if (picture().reshardDraft?.target === target) change({ reshardDraft: { target, plan: planned } });
}

function askToStart(target: ReshardTarget, planned: ReshardPlan): void {
  const { shards, replicationFactor } = target;
  const isCancel = shards === planned.from.shards;
  const rest = replicationFactor === undefined ? "" : ` and ${reshardText({ replicationFactor })}`;
  const text = isCancel ? `stay at ${shards} shards${rest}` : reshardText(target, planned.from.shards);
  change({
    question: {
      title: `${text.charAt(0).toUpperCase()}${text.slice(1)}?`,
      text: `${planText(planned)} The cluster serves requests throughout.`,
      yes: "Start",
      order: async () => {
        await node.order("/admin/reshard", { ...target, wait: false });
        await askResharding();
        change({ reshardDraft: null });
        return `The cluster will ${text}.`;
      },
    },
  });
}

function askToSwitch(kind: "split" | "merge", isPaused: boolean): void {
  const [verb, step] = kind === "split" ? ["double", "doubling"] : ["halve", "halving"];
  change({
    question: {
      title: `${isPaused ? "Resume" : "Pause"} the ${kind}?`,
      text: isPaused
        ? `The shards ${verb} until the target is reached.`
        : `A ${step} in progress finishes, and no other begins.`,
      yes: isPaused ? "Resume" : "Pause",
      order: async () => {
        await node.order(`/admin/reshard/${isPaused ? "resume" : "pause"}`, {});
        await askResharding();
        return `The ${kind} ${isPaused ? "has resumed" : "is paused"}.`;
      },
    },
  });
}
