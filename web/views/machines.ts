/**
 * The machines by zone, and one of them closely.
 */

import { memberState } from "../../src/control/status/health/status-problems.ts";
import type { MachineStatus } from "../../src/control/status/machine-status.ts";
import type { MemberStatus } from "../../src/index.ts";
import { messageOf, node } from "../ask.ts";
import { type Content, type ElementData, html } from "../dom/element.ts";
import { httpAddress } from "../failover.ts";
import { colourOf } from "../leader-colours.ts";
import { change, mayManage, type Picture, picture } from "../picture.ts";
import { fleetIn, namesIn, remembered } from "../remembered.ts";
import { showLoadOf } from "../watching.ts";

/** More of a zone are shown in fewer words. */
const MANY = 24;

interface Share {
  leads: number;
  holds: number;
}

export function machines({ status, member }: Picture): Content {
  if (status === null) return null;
  const shares = sharesOf(status);
  const names = namesIn(status);
  const fleet = fleetIn(status).machines;
  const zones = new Map<string, MachineStatus[]>();
  for (const each of [...fleet].sort((left, right) => byName(left.first, right.first)))
    zones.set(each.first.zone, [...(zones.get(each.first.zone) ?? []), each]);
  const tile = ({ id, first: each, workers }: MachineStatus): ElementData => {
    const { leads, holds } = shares.get(id) ?? { leads: 0, holds: 0 };
    return html(
      "button",
      {
        key: id,
        class: `machine ${mood(workers)}`,
        style: colourOf(id),
        "aria-pressed": each.nodeId === member,
        onclick: () => change({ member: each.nodeId }),
        onpointerenter: () => change({ pointedAt: id }),
        onpointerleave: () => change({ pointedAt: null }),
        onfocus: () => change({ pointedAt: id }),
        onblur: () => change({ pointedAt: null }),
      },
      html("span", { class: "swatch", "aria-hidden": "true" }),
      html("strong", {}, names.of(id)),
      html("span", { class: "state" }, memberState(each)),
      html(
        "span",
        { class: "facts" },
        each.weight === 0 && holds === 0 ? "holds no data" : `leaders ${leads} · replicas ${holds}`,
      ),
      html("span", { class: "facts" }, `${each.address} · ${each.release ?? "release unknown"}`),
    );
  };
  return html(
    "section",
    { key: "machines", "aria-labelledby": "machines" },
    html("h2", { id: "machines" }, "Nodes"),
    html(
      "div",
      { class: fleet.length > MANY * 3 ? "zones long" : "zones" },
      [...zones]
        .sort(([left], [right]) => left.localeCompare(right))
        .map(([zone, members]) =>
          html(
            "div",
            { key: zone },
            (zone !== "" || zones.size > 1) && html("h3", {}, zone === "" ? "no zone" : `zone ${zone}`),
            html("div", { class: members.length > MANY ? "machines many" : "machines" }, members.map(tile)),
          ),
        ),
    ),
  );
}

/** The member that was chosen, with what can be done to it. */
export function memberDialog(shown: Picture): readonly ElementData[] {
  const { status, member } = shown;
  const found = status?.members.find(({ nodeId }) => nodeId === member);
  if (status === null || found === undefined) return [];
  const { id = found.nodeId, workers = [found] } = fleetIn(status).byMember.get(found.nodeId) ?? {};
  const states = workers.map((each) => `${each.worker?.number}: ${memberState(each)}`);
  const { leads, holds } = sharesOf(status).get(id) ?? { leads: 0, holds: 0 };
  const name = namesIn(status).of(id);
  const facts: readonly (readonly [string, Content])[] = [
    [
      "State",
      found.trouble === undefined ? memberState(found) : `${memberState(found)}: ${found.trouble.reason}`,
    ],
    ...(workers.length > 1 ? [["Workers", states.join(", ")] as const] : []),
    ["Node id", found.nodeId],
    ["Release", found.release ?? "unknown"],
    ["Zone", found.zone === "" ? "none" : found.zone],
    ["Weight", found.weight === 0 ? "0: no data and no vote" : found.weight],
    ["Cluster address", found.address],
    ["Redis port", found.respPort === 0 ? "closed" : found.respPort],
    ["Shards", `${leads} as leader, ${holds} replicas`],
  ];
  const close = () => change({ member: null });
  const showLoad = () => {
    change({ member: null, view: "load" });
    showLoadOf(found.nodeId);
  };
  return [
    html(
      "dialog",
      { key: "member", "aria-labelledby": "member", onclose: close },
      html("h2", { id: "member" }, name),
      html(
        "dl",
        {},
        facts.map(([term, fact]) => [html("dt", {}, term), html("dd", {}, fact)]),
      ),
      html(
        "p",
        { class: "actions" },
        !workers.some(({ self }) => self) &&
          found.httpPort !== 0 &&
          found.state === "alive" &&
          html(
            "a",
            { class: "button", href: `${location.protocol}//${httpAddress(found.address, found.httpPort)}/` },
            "Open dashboard",
          ),
        found.state === "alive" &&
          html("a", { class: "button", href: "#load", onclick: showLoad }, "Show load"),
        mayManage(shown) &&
          found.state !== "left" &&
          found.state !== "draining" &&
          html(
            "button",
            { class: "risky", onclick: () => void askToDrain(found, workers, name, { leads, holds }) },
            drainWord(found),
          ),
        html("button", { onclick: close, autofocus: true }, "Close"),
      ),
    ),
  ];
}

function drainWord({ state }: MemberStatus): string {
  return state === "dead" ? "Remove" : "Drain";
}

async function askToDrain(
  member: MemberStatus,
  workers: readonly MemberStatus[],
  name: string,
  { leads, holds }: Share,
): Promise<void> {
  const isDead = member.state === "dead";
  const warning = isDead ? null : await drainWarning(member);
  // The user has closed the dialog meanwhile.
  if (picture().member !== member.nodeId) return;
  const transfer = warning === null ? `transfers ${leads} leaderships and ${holds} replicas, then ` : "";
  change({
    member: null,
    question: {
      title: isDead ? `Remove ${name}?` : `Drain ${name}?`,
      text: isDead
        ? "The cluster stops waiting for this machine. If it returns, it joins as a new node."
        : `The node ${transfer}leaves the cluster permanently and exits.`,
      warning,
      yes: drainWord(member),
      order: async () => {
        // The page's own node answers before it has gone.
        const isOwn = !isDead && workers.some(({ self }) => self);
        // A living worker leaves with its whole machine; dead ones are removed one by one.
        for (const { nodeId } of isDead ? workers.filter(({ state }) => state === "dead") : [member])
          await node.order("/admin/leave", isOwn ? {} : { nodeId }).catch((error: unknown) => {
            // The page offers no force, which can lose data.
            throw new Error(messageOf(error).replace("Use force to", "Run 'crema leave --force' to"));
          });
        return isOwn ? `${name} is leaving the cluster.` : `${name} has left the cluster.`;
      },
    },
  });
}

function drainWarning({ nodeId }: MemberStatus): Promise<string | null> {
  return node.leaveCost(nodeId).then(
    ({ cost }) => cost && `Copies or keys will be lost: ${cost}. Add a machine first to avoid that.`,
    (error: unknown) => `It is unknown whether copies will be lost: ${messageOf(error)}.`,
  );
}

const sharesOf = remembered((status): ReadonlyMap<string, Share> => {
  const fleet = fleetIn(status);
  const shares = new Map<string, Share>(fleet.machines.map(({ id }) => [id, { leads: 0, holds: 0 }]));
  for (const { leader, voters, learners } of status.shards) {
    const leading = leader === null ? undefined : shares.get(fleet.machineIdOf(leader));
    if (leading !== undefined) leading.leads++;
    for (const holder of [...voters, ...learners]) {
      const holding = shares.get(fleet.machineIdOf(holder));
      if (holding !== undefined) holding.holds++;
    }
  }
  return shares;
});

function byName(left: MemberStatus, right: MemberStatus): number {
  return left.name.localeCompare(right.name, "en", { numeric: true });
}

function mood(workers: readonly MemberStatus[]): string {
  if (workers.every(({ state }) => state === "dead")) return "bad";
  return workers.every(({ state, trouble }) => state === "alive" && trouble === undefined)
    ? "good"
    : "uneasy";
}
