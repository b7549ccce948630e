/**
 * What the cluster would lose with a node: groups that could decide nothing any more, and data of which no other copy is left. Asked
 * before a node is told to leave, and again when its time is up. A pure function of what the members report.
 */
import { type GroupId, type NodeId, SYSTEM_GROUP, shardOfGroup } from "../../foundation/base/ids.ts";
import { type GroupReport, standbysOf } from "./group-report.ts";
import { hasQuorum } from "./quorum.ts";

export interface Loss {
  /** Groups that could decide nothing, though others hold copies. */
  readonly halted: readonly GroupId[];
  /** Groups with data of which no other living node has a whole copy. */
  readonly lastCopies: readonly GroupId[];
  /** Bytes of keys and values in the last copies. */
  readonly bytes: number;
}

export interface LossSituation {
  /** The best report of each group. */
  readonly reports: ReadonlyMap<GroupId, GroupReport>;
  /** Members that live. */
  readonly living: ReadonlySet<NodeId>;
  /** The one that would go. */
  readonly node: NodeId;
  /** The other workers of its machine, which go with it. Default: none. */
  readonly siblings?: readonly NodeId[];
  /** Groups that should have a replica there, and of which nobody who answers has one: only machines that are off know what they hold. */
  readonly unheard: readonly GroupId[];
}

const GROUPS_NAMED_MAX = 3;

/** What is lost when the node goes now, as things stand; null: nothing. */
export function lossByGoing(situation: LossSituation): Loss | null {
  return lossIn(situation, [...situation.reports.values()]);
}

/**
 * What is lost although the node may take its time to hand over; null: nothing. `heirs`: members that live and stay. A group that can
 * decide can move to them.
 */
export function lossByLeaving(situation: LossSituation, heirs: number): Loss | null {
  const { reports, living } = situation;
  const isStuck = (report: GroupReport) => heirs === 0 || !hasQuorum(report, (node) => living.has(node));
  return lossIn(situation, [...reports.values()].filter(isStuck));
}

/** For people: what is lost, such as "the last copy of shard 3 (12 KiB) and the majority of shards 1, 2". */
export function lossText({ halted, lastCopies, bytes }: Loss): string {
  const parts: string[] = [];
  if (lastCopies.length > 0) parts.push(`the last copy of ${groupsText(lastCopies)} (${sizeText(bytes)})`);
  if (halted.length > 0) parts.push(`the majority of ${groupsText(halted)}`);
  return parts.join(" and ");
}

function lossIn(situation: LossSituation, reports: readonly GroupReport[]): Loss | null {
  const { living, node, siblings = [], unheard } = situation;
  const going = [node, ...siblings];
  const halted = [...unheard];
  const lastCopies: GroupId[] = [];
  let bytes = 0;
  const left = new Set([...living].filter((other) => !going.includes(other)));
  for (const report of reports) {
    const { group, voters, votersOutgoing, learners } = report;
    if (![voters, votersOutgoing, learners].some((list) => list.some((other) => going.includes(other))))
      continue;
    const holders = [...voters, ...votersOutgoing, ...standbysOf(report)].filter((other) => left.has(other));
    if (holders.length > 0) {
      if (!hasQuorum(report, (voter) => left.has(voter))) halted.push(group);
    } else if (report.stateBytes > 0) {
      lastCopies.push(group);
      bytes += report.stateBytes;
    }
  }
  return halted.length + lastCopies.length === 0 ? null : { halted, lastCopies, bytes };
}

function groupsText(groups: readonly GroupId[]): string {
  const shards = groups.filter((group) => group !== SYSTEM_GROUP).map(shardOfGroup);
  shards.sort((left, right) => left - right);
  const named = shards.slice(0, GROUPS_NAMED_MAX).join(", ");
  const more = shards.length > GROUPS_NAMED_MAX ? ` and ${shards.length - GROUPS_NAMED_MAX} more` : "";
  const parts = groups.length > shards.length ? ["the cluster map"] : [];
  if (shards.length > 0) parts.push(`${shards.length === 1 ? "shard" : "shards"} ${named}${more}`);
  return parts.join(" and ");
}

export function sizeText(bytes: number): string {
  if (bytes < 1024) return `${bytes} bytes`;
  const kib = bytes / 1024;
  return kib < 1024 ? `${kib.toFixed(0)} KiB` : `${(kib / 1024).toFixed(1)} MiB`;
}
