/**
 * What a log says of groups without a leader: which they are, since when, whom that concerns, who is missing, and what to do.
 */

import type { MissingMember, NodeEvent } from "../../../fleet/member/node-events.ts";
import { formatAddress } from "../../../foundation/base/address.ts";
import type { ShardId } from "../../../foundation/base/ids.ts";

/** Of more members, or of more shards that are not in a row, only so many are named. */
const NAMED_MAX = 10;

export function describeOutage(event: Extract<NodeEvent, { type: "outage" | "outage-over" }>): string {
  const groups = groupsText(event.shards, event.system);
  if (event.type === "outage-over") {
    const isOne = event.shards.length + (event.system ? 1 : 0) === 1;
    return (
      `${groups} ${isOne ? "has a leader" : "have leaders"} again after ${lastedText(event.lastedMs)}; ` +
      `${event.requestsFailed === 1 ? "1 request" : `${event.requestsFailed} requests`} ` +
      "through this node failed during the outage"
    );
  }
  const effects = [
    ...(event.shards.length === 0 ? [] : ["requests for their keys fail"]),
    ...(event.system ? ["no member can join, leave or be replaced"] : []),
  ];
  const machines = onePerMachine(event.missing);
  const missing = machines.slice(0, NAMED_MAX).map(memberText).join(", ");
  const others = machines.length > NAMED_MAX ? ` and ${machines.length - NAMED_MAX} others` : "";
  const cause =
    missing === ""
      ? "A majority of their voters is reachable"
      : `They lack a majority without ${missing}${others}`;
  return `no leader since ${timeText(event.sinceWallMs)} for ${groups}: ${effects.join(", and ")}. ${cause}: ${event.advice}`;
}

/** `shards 0-4, 7 and the system group`. */
function groupsText(shards: readonly ShardId[], system: boolean): string {
  const named = shards.length === 0 ? [] : [shardsText(shards)];
  return [...named, ...(system ? ["the system group"] : [])].join(" and ");
}

function shardsText(shards: readonly ShardId[]): string {
  const rows: { readonly first: number; last: number }[] = [];
  for (const shard of shards) {
    const row = rows.at(-1);
    if (row?.last === shard - 1) row.last = shard;
    else rows.push({ first: shard, last: shard });
  }
  const texts = rows.map(({ first, last }) => (first === last ? String(first) : `${first}-${last}`));
  if (rows.length > NAMED_MAX)
    return `${shards.length} shards (among them ${texts.slice(0, NAMED_MAX).join(", ")})`;
  return `${shards.length === 1 ? "shard" : "shards"} ${texts.join(", ")}`;
}

/** Of each machine, the worker with the lowest port. */
function onePerMachine(missing: readonly MissingMember[]): readonly MissingMember[] {
  const first = new Map<string, MissingMember>();
  for (const member of missing) {
    const id = member.machine ?? member.nodeId;
    if ((member.address?.port ?? 0) < (first.get(id)?.address?.port ?? Number.POSITIVE_INFINITY))
      first.set(id, member);
  }
  return [...first.values()];
}

function memberText({ nodeId, machine = nodeId, address }: MissingMember): string {
  return address === null ? machine : `${machine} at ${formatAddress(address)}`;
}

function lastedText(ms: number): string {
  const seconds = Math.round(ms / 1_000);
  return seconds < 120 ? `${seconds} s` : `${Math.round(seconds / 60)} min`;
}

/** `03:12:07 UTC`. This room knows no calendar. */
function timeText(wallMs: number): string {
  const seconds = Math.floor(wallMs / 1_000) % 86_400;
  const parts = [Math.floor(seconds / 3_600), Math.floor(seconds / 60) % 60, seconds % 60];
  return `${parts.map((part) => String(part).padStart(2, "0")).join(":")} UTC`;
}
