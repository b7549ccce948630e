/**
 * A node with a disk normally keeps its votes when it stops, because it is expected back. If other voters are down or are
 * stopping too, a Raft group could lose its quorum that way. The node then drains until the remaining members have a quorum in
 * every group.
 *
 * The node does not drain if a member is already down and the fleet has no spare machines. Such a fleet is probably being shut
 * down one machine at a time, and draining would leave its data on a single disk.
 *
 * Every node enters `stopping` before it queries the others. If two nodes stop together, at least one of them therefore sees the
 * other.
 *
 * With `keepMajority` the node does not stop while a quorum needs it, and no timeout ends that wait.
 */

import type { Configuration } from "../../../consensus/raft/configuration.ts";
import { findMember, type MapMember } from "../../../fleet/cluster/cluster-map.ts";
import { holdersIn } from "../../../fleet/cluster/holders.ts";
import { machineCount } from "../../../fleet/cluster/machine-members.ts";
import { hasQuorum, isMajority } from "../../../fleet/cluster/quorum.ts";
import { askMembers } from "../../../fleet/member/ask-members.ts";
import type { Member } from "../../../fleet/member/member.ts";
import { CremaError } from "../../../foundation/base/errors.ts";
import type { NodeId } from "../../../foundation/base/ids.ts";
import type { Rpc } from "../../../network/transport/rpc.ts";
import { EXIT_NOTICE_MS } from "./drain.ts";
import { membersLeavingWith } from "./going-together.ts";
import { STOP_STEP_CALL } from "./last-writes.ts";
import type { NodeStanding } from "./standing.ts";

const POLL_MS = 200;
const WAITING_POLL_MS = 1_000;
/**
 * The node waits this long before it drains. If the whole fleet is being stopped, all members get their signal within this time,
 * and nothing needs to move.
 */
const WHOLE_STOP_MS = 1_000;
const REQUEST_TIMEOUT_MS = 2_000;
/** A fleet with more machines than this has spare ones, because a larger group can shrink to this many voters. */
const VOTERS_NEEDED_MAX = 3;

interface StoppingMember extends Member {
  readonly calls: Rpc;
  readonly standing: NodeStanding;
  /** The hand-over adds the members that respond that they are shutting down. Gossip would report that later, or never. */
  readonly ending: Set<NodeId>;
}

/** The other members, grouped by their latest response. */
interface Presence {
  /** The members that are running, including those that are shutting down. */
  readonly running: ReadonlySet<NodeId>;
  readonly staying: ReadonlySet<NodeId>;
}

/**
 * Resolves when no Raft group needs this node for its quorum, or when no other member stays, as in a stop of the whole cluster. Votes
 * move where that is possible, except to the only machine that stays while another is down. A worker also waits until no group needs
 * another worker of its machine, because they share their ports.
 */
export async function keepMajority(node: StoppingMember, isCancelled: () => boolean): Promise<void> {
  const { control, lifecycle, standing } = node;
  const consent = node.worker?.stopConsent;
  // A node whose disk does not work is no part of any quorum.
  const isOver = (): boolean =>
    lifecycle.isClosed ||
    isCancelled() ||
    consent?.isUnanimous === true ||
    !control.isListed ||
    standing.diskStalled ||
    standing.storeFailure !== null;
  let roundsNeeded = 0;
  while (!isOver()) {
    const { running, staying } = await presenceOf(node);
    const others = holdersIn(control.map).filter(({ nodeId }) => !membersLeavingWith(node).includes(nodeId));
    // One missed response must not end the wait, so a silent member counts as running until gossip gives it up.
    const silent = others
      .map(({ nodeId }) => nodeId)
      .filter((other) => !running.has(other) && !node.ending.has(other) && mayRun(node, other));
    const isWholeStop = staying.size === 0 && silent.length === 0;
    // A member that has just returned cannot acknowledge writes before it has caught up.
    const behind = isWholeStop ? [] : await laggingVoters(node);
    const { length: atRisk } = groupsAtRisk(node, {
      running: new Set([...running, ...silent]),
      staying: new Set([...staying].filter((other) => !behind.includes(other))),
    });
    const mayStop = isWholeStop || atRisk === 0;
    consent?.report(mayStop);
    if (mayStop) {
      if (consent === undefined) return;
      await node.waitFor(isOver, WAITING_POLL_MS);
      continue;
    }
    const isAnyDown = others.some(({ nodeId }) => !running.has(nodeId));
    const mayMove = !isAnyDown || machineCount(others.filter(({ nodeId }) => staying.has(nodeId))) > 1;
    if (mayMove) await handOverVotes(node, Number.POSITIVE_INFINITY, isOver);
    // A hand-over usually ends the wait after the first round.
    if (++roundsNeeded === 2)
      node.log(
        "warn",
        `waiting with the stop until another member has caught up or all stop, because ${atRisk} groups would lose their majority`,
      );
    await node.waitFor(isOver, WAITING_POLL_MS);
  }
}

function mayRun({ gossip }: Member, other: NodeId): boolean {
  const state = gossip.member(other)?.state;
  return state === "alive" || state === "suspect";
}

async function laggingVoters({ control, nodeId: self }: Member): Promise<readonly NodeId[]> {
  const reports = [...(await control.gatherReports()).values()];
  return reports.flatMap(({ voters, lagging }) => (voters.includes(self) ? lagging : []));
}

/**
 * Moves this node's votes to other members if stopping it would cost a Raft group its quorum. Resolves when no group is at risk,
 * when no member can take the votes, or at `untilMs`.
 */
export async function handOverVotes(
  node: StoppingMember,
  untilMs: number,
  isCancelled = (): boolean => false,
): Promise<void> {
  if (groupsAtRisk(node, await presenceOf(node, node.groups.coReplicas())).length === 0) return;
  await drainVotes(node, untilMs, isCancelled);
  if (!node.lifecycle.isClosed) node.standing.movingVotes(false);
}

async function drainVotes(node: StoppingMember, untilMs: number, isCancelled: () => boolean): Promise<void> {
  const { clock, control, lifecycle, log, standing } = node;
  const beganMs = clock.nowMs();
  let isDraining = false;
  while (!lifecycle.isClosed && control.isListed && !isCancelled()) {
    const presence = await presenceOf(node);
    const atRisk = groupsAtRisk(node, presence, isDraining);
    if (atRisk.length === 0 || !canMove(node, presence, isDraining ? null : atRisk)) return;
    if (clock.nowMs() >= untilMs) {
      log(
        "warn",
        `stopping with votes that the majorities of ${atRisk.length} groups need: no other node took them over in time`,
      );
      return;
    }
    standing.movingVotes(true);
    if (clock.nowMs() - beganMs >= WHOLE_STOP_MS) {
      if (!isDraining)
        log(
          "info",
          `handing over replicas before the stop, because ${atRisk.length} groups would lose their majority`,
        );
      isDraining = true;
      await markUnavailable(node, presence);
      if (untilMs - clock.nowMs() <= EXIT_NOTICE_MS) control.driver.exits.send();
      control.askForMap();
    }
    await node.waitFor(() => lifecycle.isClosed, POLL_MS);
  }
}

async function presenceOf(node: StoppingMember, only?: readonly NodeId[]): Promise<Presence> {
  const steps = new Map(await askMembers(node, STOP_STEP_CALL, null, only));
  const going = membersLeavingWith(node);
  const staying = new Set<NodeId>();
  for (const { nodeId, state } of holdersIn(node.control.map)) {
    if (typeof steps.get(nodeId) === "number") node.ending.add(nodeId);
    if (steps.get(nodeId) === null && state === "alive" && !going.includes(nodeId)) staying.add(nodeId);
  }
  return { running: new Set(steps.keys()), staying };
}

/**
 * Finds the groups that have a quorum now, but would lose it without this node and the other stopping nodes. Returns the number
 * of replicas of each.
 */
function groupsAtRisk(
  { groups, nodeId: self }: Member,
  { running, staying }: Presence,
  isDraining = false,
): readonly number[] {
  const isAtRisk = (configuration: Configuration): boolean => {
    const { voters, votersOutgoing, learners } = configuration;
    const isPair = voters.length === 1 && votersOutgoing.length === 0;
    const replicas = [...voters, ...votersOutgoing, ...(isPair ? learners : [])];
    // If all other replicas stay, this is an ordinary restart and must not be delayed, even for a sole replica. In a pair, the
    // standby gets the vote when the leadership is transferred.
    if (
      !replicas.includes(self) ||
      (!isDraining && replicas.every((node) => node === self || staying.has(node)))
    )
      return false;
    const works = hasQuorum(configuration, (node) => node === self || running.has(node));
    return works && !hasQuorum(configuration, (node) => staying.has(node));
  };
  return [...groups.groups()].flatMap(({ raft }) => {
    // Both the latest and the applied configuration must be safe, because an uncommitted change can still be lost.
    const both = [raft.configuration, raft.snapshotMetadata(raft.applied).configuration];
    const { voters } = raft.configuration;
    return both.some(isAtRisk) ? voters.length + Number(voters.length === 1) : [];
  });
}

/**
 * Whether votes can move: a healthy member must stay, and the system group must be able to change the map. Before the drain
 * begins, `sizes` holds the sizes of the groups at risk. Then either all members must be running, or the fleet must have more
 * machines than one of those groups needs.
 */
function canMove(
  { control, gossip, nodeId: self }: Member,
  { running, staying }: Presence,
  sizes: readonly number[] | null,
): boolean {
  const members = holdersIn(control.map).filter(({ state }) => state !== "dead");
  const voters = control.map?.systemVoters ?? [];
  // Half of the wanted voters may be enough, because only one member of a pair votes.
  if (isMajority(voters, (node) => node !== self && !running.has(node))) return false;
  if (![...staying].some((node) => gossip.member(node)?.meta.reluctant === false)) return false;
  if (sizes === null || members.every(({ nodeId }) => nodeId === self || running.has(nodeId))) return true;
  return sizes.some((size) => machineCount(members) > Math.min(size, VOTERS_NEEDED_MAX));
}

/** Marks this node as draining and absent members as dead in the cluster map, so that no replica is planned for them. */
async function markUnavailable(node: Member, { running }: Presence): Promise<void> {
  const { control, gossip, nodeId: self } = node;
  const { map } = control;
  if (map === null) return;
  const isAbsent = ({ nodeId, state }: MapMember): boolean =>
    state === "alive" && nodeId !== self && !running.has(nodeId) && gossip.member(nodeId)?.state !== "alive";
  try {
    if (findMember(map, self)?.state === "alive") await control.drain(self, REQUEST_TIMEOUT_MS);
    await Promise.all(
      holdersIn(map)
        .filter(isAbsent)
        .map((member) => control.declareDead(member, REQUEST_TIMEOUT_MS)),
    );
  } catch (error) {
    if (!(error instanceof CremaError)) throw error;
    node.log("debug", `the request to hand over will be repeated: ${error.message}`);
  }
}
