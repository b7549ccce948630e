/**
 * The one next step by which a group's leader brings its replicas to where the cluster map wants them: first learners,
 * then, once they hold the log, one change of the voters, at last the leadership to where it is preferred.
 *
 * Never removes before adding, unless a voter is about to exit. Never acts without a live majority before and after the step, never
 * needs a node that is dead. Knows no past: asked twice in the same situation it answers the same, so a step that was refused or lost,
 * or a leader that was deposed half-way, costs nothing but time.
 *
 * Of two wanted replicas one votes, and the other is its standby: see `electorate.ts`.
 *
 * A replica that moves between two workers of one machine never gives that machine a second vote, and never takes the place of a
 * standby on another machine. Only a group that has no other machine has two voters on one, for the moment of the hand-over.
 */

import { isJoint } from "../../../consensus/raft/configuration.ts";
import type { MembershipChange, MembershipStep } from "../../../consensus/raft/configuration-change.ts";
import type { NodeId } from "../../../foundation/base/ids.ts";
import { electorate, isPair, stillNeeded } from "./electorate.ts";
import type { ShardSituation } from "./shard-situation.ts";
import { ShardStanding } from "./shard-standing.ts";

export type ShardStep =
  /** As wanted, or as near to it as the dead allow: worth asking again when the map, gossip or the group changes. */
  | { readonly type: "none" }
  /** Something is under way: ask again soon. */
  | { readonly type: "wait"; readonly why: string }
  | { readonly type: "propose"; readonly change: MembershipChange }
  | { readonly type: "transfer"; readonly to: NodeId };

const NONE: ShardStep = Object.freeze({ type: "none" });

/** What the leader should do next. The caller may ignore the answer and ask again. */
export function nextShardStep(situation: ShardSituation): ShardStep {
  const { self, configuration, wanted, transferee } = situation;
  const standing = new ShardStanding(situation);
  if (isJoint(configuration)) {
    if (configuration.autoLeave) return wait("leaving the joint configuration");
    if (!standing.hasLiveMajority(configuration.voters))
      return wait("the incoming voters lack a live majority");
    if (!standing.hasLiveMajority(configuration.votersOutgoing))
      return wait("the outgoing voters lack a live majority");
    return { type: "propose", change: { type: "leave-joint" } };
  }
  if (!configuration.voters.includes(self)) return wait("this leader is stepping down");
  if (transferee !== null) return wait(`transferring leadership to ${transferee}`);
  if (!standing.hasLiveMajority(configuration.voters)) return wait("the voters lack a live majority");
  if (wanted.length === 0) return NONE;

  if (standing.isRetiring(self)) {
    const successor = standing.successor(configuration.voters);
    if (successor !== null) return { type: "transfer", to: successor };
  }
  const better = standing.successor(configuration.voters.filter((node) => standing.outranksLeader(node)));
  // Sending a copy can itself make a leader count as slow, and each successor would begin that copy again.
  if (better !== null && situation.hasLongCopy !== true) return { type: "transfer", to: better };
  const step =
    learnerStep(situation, standing) ?? voterStep(situation, standing) ?? leaderStep(situation, standing);
  return step.type === "propose" ? step : (exitStep(situation, standing) ?? step);
}

/**
 * Removes the voters that are about to exit, although their replacements are not ready. Dead voters go with them if the rest would
 * otherwise lack a majority. Learners keep copying, and restore the number of voters later.
 */
function exitStep(
  { self, configuration: { voters }, wanted, exiting }: ShardSituation,
  standing: ShardStanding,
): ShardStep | null {
  const exits = (node: NodeId) => node !== self && standing.isRetiring(node) && exiting?.has(node) === true;
  if (!voters.some(exits)) return null;
  // A cluster that stops as a whole keeps all its copies to the end.
  if (![...voters, ...wanted].some((node) => standing.mayRecover(node))) return null;
  const others = voters.filter((node) => !exits(node));
  const living = others.filter((node) => node === self || standing.stateOf(node) !== "dead");
  const staying = [others, living].find((nodes) => standing.hasCaughtUpMajority(nodes));
  if (staying === undefined) return wait("the voters that stay lack a majority");
  return propose(voters.filter((node) => !staying.includes(node)).map((node) => ({ type: "remove", node })));
}

/**
 * Every wanted replica that is missing begins as a learner, and learners that are no longer needed are removed. All begin at once,
 * except that the first copy of a group whose voters are all leaving gets the whole bandwidth.
 */
function learnerStep(situation: ShardSituation, standing: ShardStanding): ShardStep | null {
  const { configuration, wanted } = situation;
  const { voters, learners } = configuration;
  const steps: MembershipStep[] = [];
  const isCopying = learners.some(
    (node) => wanted.includes(node) && standing.stateOf(node) === "alive" && standing.isLive(node),
  );
  for (const node of wanted) {
    if (standing.needsFirstCopy && (isCopying || steps.length > 0)) break;
    if (voters.includes(node) || learners.includes(node)) continue;
    if (wouldReplaceStandby(node, situation, standing)) continue;
    if (standing.stateOf(node) === "alive") steps.push({ type: "add-learner", node });
  }
  for (const node of learners)
    if (!wanted.includes(node) && !stillNeeded(node, situation, standing))
      steps.push({ type: "remove", node });
  return steps.length === 0 ? null : { type: "propose", change: { type: "simple", steps } };
}

/** A sole voter waits for its fastest learner. One on its own machine therefore starts only after another machine has got a vote. */
function wouldReplaceStandby(
  node: NodeId,
  { configuration: { voters }, wanted }: ShardSituation,
  standing: ShardStanding,
): boolean {
  if (voters.length > 1 || standing.siblingsOf(node, voters).length === 0) return false;
  return wanted.some((other) => other !== node && standing.stateOf(other) === "alive");
}

/** The learners that shall vote become voters and the other voters go, in one change, once all learners that can are ready. */
function voterStep(situation: ShardSituation, standing: ShardStanding): ShardStep | null {
  const { voters, learners } = situation.configuration;
  const elected = electorate(situation, standing);
  const joining = elected.filter((node) => !voters.includes(node));
  const awaited = joining.find((node) => standing.isAwaited(node));
  const ready = joining.filter((node) => learners.includes(node) && standing.isReady(node));
  const isFirstCopyReady = standing.needsFirstCopy && ready.length > 0;
  if (awaited !== undefined && !isFirstCopyReady) return wait(`${awaited} is catching up`);
  return voterChange(situation, standing, elected, ready);
}

function voterChange(
  situation: ShardSituation,
  standing: ShardStanding,
  elected: readonly NodeId[],
  added: readonly NodeId[],
): ShardStep | null {
  const { self, configuration, wanted } = situation;
  const { voters } = configuration;
  let removed = removable(voters, added, elected, self, standing);
  // A healthy voter keeps its vote while another one is down, unless its own machine takes the vote over. Only repairs go ahead then.
  const down = voters.find((node) => !removed.includes(node) && !standing.isConnected(node));
  const isHealthy = (node: NodeId): boolean =>
    standing.stateOf(node) === "alive" &&
    standing.isLive(node) &&
    standing.siblingsOf(node, added).length === 0;
  const kept = isPair(wanted) || down === undefined ? [] : removed.filter(isHealthy);
  if (kept.length > 0) {
    const repairing = added.slice(0, Math.max(0, added.length - kept.length));
    removed = removed.filter((node) => !kept.includes(node));
    if (repairing.length + removed.length === 0)
      return wait(`${kept[0]} cannot be removed while ${down} is not responding`);
    if (repairing.length < added.length) return voterChange(situation, standing, elected, repairing);
  }
  // Whoever leads steps down with its removal, and then an election timeout passes without a leader: better hand over, and
  // when only those who come could take over, let them come first.
  if (removed.includes(self)) {
    const successor = standing.successor(voters.filter((node) => !removed.includes(node)));
    if (successor !== null) return { type: "transfer", to: successor };
    if (added.length > 0) removed = removed.filter((node) => node !== self);
  }
  const staying = voters.filter((node) => !removed.includes(node));
  const isOneMachine = standing.siblingsOf(self, voters).length === voters.length - 1;
  const apart = added.filter((node) => standing.siblingsOf(node, staying).length === 0);
  if (apart.length < added.length && !(isOneMachine && apart.length === 0)) {
    // Without its new voter, a pair would shrink to this leader, with a learner on the same machine.
    const standby = wanted.find((node) => !added.includes(node) && standing.stateOf(node) === "alive");
    if (isPair(wanted) && standby !== undefined) return wait(`${standby} is catching up`);
    return voterChange(situation, standing, elected, apart);
  }
  if (added.length + removed.length === 0) return null;
  const steps = [
    ...added.map((node): MembershipStep => ({ type: "add-voter", node })),
    ...removed.map((node): MembershipStep => {
      const stays = wanted.includes(node) || stillNeeded(node, situation, standing);
      return { type: stays ? "add-learner" : "remove", node };
    }),
  ];
  return propose(steps);
}

/** A change of several voters needs a joint configuration. */
function propose(steps: readonly MembershipStep[]): ShardStep {
  const change: MembershipChange =
    steps.length === 1 ? { type: "simple", steps } : { type: "joint", autoLeave: true, steps };
  return { type: "propose", change };
}

/**
 * The voters beside `elected` that may cease to vote once `added` have come: as many as leave no fewer voters than there are now or
 * should be, and a live majority, which must be caught up if the group shrinks. Voters whose machine gets another one go first,
 * then the dead, and this leader last.
 */
function removable(
  voters: readonly NodeId[],
  added: readonly NodeId[],
  elected: readonly NodeId[],
  self: NodeId,
  standing: ShardStanding,
): readonly NodeId[] {
  const votersMin = Math.min(voters.length, elected.length);
  const unwanted = voters.filter((node) => !elected.includes(node));
  const cost = (node: NodeId): number => {
    if (standing.siblingsOf(node, added).length > 0) return -1;
    return node === self ? 2 : standing.isLive(node) ? 1 : 0;
  };
  unwanted.sort((left, right) => cost(left) - cost(right));
  let staying = [...voters, ...added];
  const removed: NodeId[] = [];
  for (const node of unwanted) {
    const rest = staying.filter((other) => other !== node);
    if (rest.length < votersMin || !standing.hasLiveMajority(rest)) break;
    if (rest.length < voters.length && !standing.hasCaughtUpMajority(rest)) break;
    staying = rest;
    removed.push(node);
  }
  return removed;
}

/** The voters are as they can be: leadership goes to the preferred replica, if that is fit to lead. */
function leaderStep(situation: ShardSituation, standing: ShardStanding): ShardStep {
  const { self, configuration, wanted } = situation;
  const preferred = wanted[0];
  if (preferred !== undefined && preferred !== self && configuration.voters.includes(preferred)) {
    if (situation.hasLongCopy === true) return wait("a replica is catching up");
    if (standing.canLead(preferred)) return { type: "transfer", to: preferred };
    if (standing.mayRecover(preferred)) return wait(`${preferred} is not ready to lead yet`);
  }
  if (standing.isRetiring(self) && configuration.voters.length > 1)
    return wait("no successor is ready to lead yet");
  const isInPlace = (node: NodeId) =>
    configuration.voters.includes(node) || (isPair(wanted) && standing.isReady(node));
  const absent = wanted.find((node) => !isInPlace(node) && standing.mayRecover(node));
  if (absent !== undefined)
    return wait(`${absent} ${standing.isLive(absent) ? "is catching up" : "is not responding"}`);
  const held = configuration.voters.find((node) => !wanted.includes(node));
  const silent = wanted.find((node) => standing.mayRecover(node) && !standing.isLive(node));
  if (held !== undefined && silent !== undefined)
    return wait(`${held} cannot be removed while ${silent} is not responding`);
  return NONE;
}

function wait(why: string): ShardStep {
  return { type: "wait", why };
}
