/**
 * Decides whether a node can serve, and why not, from what it knows without asking. `/readyz`, `/servingz`, the readiness events, the gauges behind
 * the alerts and the node's health report all use these verdicts.
 */

import type { GroupId, NodeId } from "../../../foundation/base/ids.ts";
import { IDLE, SOON } from "../../../foundation/scheduler/tasks.ts";
import { shardsOf } from "../../../foundation/sharding/shard-map.ts";
import { quorumLoss, quorumLossWithout } from "../../../requests/routing/group-quorum.ts";
import { quorumLossAdvice } from "../loss-advice.ts";
import { ownHindrance, type ServingMember, totalHindrance } from "./member-health.ts";
import type { StartGate } from "./start-gate.ts";

/** The number of shards that a ready node checks at a time. It covers a whole cluster of the default size. */
const SHARDS_AT_ONCE = 64;
/** The polling interval. Readiness also depends on timeouts and on the reports of other members, which cause no wake-up. */
const CHECK_MS = 1_000;

/** A member that knows which members cannot acknowledge writes. */
export interface ReadinessView extends ServingMember {
  readonly health: { readonly unwritable: ReadonlySet<NodeId> };
}

/** A shard's state. A leaderless one is `electing` with a majority, else `unreachable`. Disk problems can make it `unwritable`. */
type ShardVerdict = "serving" | "replaying" | "electing" | "unreachable" | "unwritable";

/** A member that also knows whether its start is complete. */
export interface StartedView extends ReadinessView {
  readonly startGate: StartGate;
}

/** Returns null if `node` is a member of its cluster, and every shard can commit a write. */
export function servingObstacle(node: ReadinessView): string | null {
  return reasonOfNode(node) ?? reasonOfShards(node);
}

/** Returns null if `node` can serve, and its start has made it safe to stop another node. */
export function notReadyReason(node: StartedView): string | null {
  return servingObstacle(node) ?? node.startGate.reason;
}

/** Returns null if `node` is a member, and reaches a majority of at least one shard. Elections and full disks do not count. */
export function outageReason(node: ReadinessView): string | null {
  const hindrance = totalHindrance(node);
  if (hindrance !== null) return hindrance.reason;
  return shardsOf(node.control.map).groups.some((group) => verdictOn(node, group) !== "unreachable")
    ? null
    : reasonOfShards(node);
}

/**
 * Returns null if `node` should be sent requests. A starting node first waits for its replicas, because Kubernetes has one probe
 * for both traffic and rollouts.
 */
export function notServingReason(node: StartedView): string | null {
  return outageReason(node) ?? node.startGate.catchUpReason;
}

/** Detects that a node has become ready, or is no longer ready. */
export class ReadinessWatch {
  readonly #node: StartedView;
  #wasServing = false;
  #wasReady = false;
  #nextShard = 0;

  constructor(node: StartedView) {
    this.#node = node;
  }

  /** Whether the node could serve when it was last asked. */
  get isServing(): boolean {
    return this.#wasServing;
  }

  /** Returns the node's readiness if it has changed since the last call, or null. A pass over a thousand shards takes 1.6 s. */
  change(): boolean | null {
    this.#wasServing = reasonOfNode(this.#node) === null && this.#shardsServe();
    const ready = this.#wasServing && this.#node.startGate.reason === null;
    if (ready === this.#wasReady) return null;
    this.#wasReady = ready;
    return ready;
  }

  /** Checks every shard of a node that does not serve, and the next few shards of one that does. */
  #shardsServe(): boolean {
    const { groups } = shardsOf(this.#node.control.map);
    const count = this.#wasServing ? Math.min(SHARDS_AT_ONCE, groups.length) : groups.length;
    for (let rest = count; rest > 0; rest--) {
      // A shard that does not serve is checked first the next time.
      if (this.#nextShard >= groups.length) this.#nextShard = 0;
      const group = groups[this.#nextShard] as GroupId;
      if (verdictOn(this.#node, group) !== "serving") return false;
      this.#nextShard++;
    }
    return true;
  }
}

/** Emits the readiness events of `node`, and drives its start gate. Returns a function that checks at once. */
export function announceReadiness(node: StartedView & { readonly router: { prepare(): void } }): () => void {
  const { router, events, startGate, control, tasks } = node;
  const watch = new ReadinessWatch(node);
  const check = (): void => {
    const ready = watch.change();
    if (watch.isServing) router.prepare();
    if (startGate.reason !== null && outageReason(node) === null) startGate.poll();
    if (ready === true) events.emit({ type: "ready" });
    if (ready === false) events.emit({ type: "not-ready", reason: notReadyReason(node) ?? "for a moment" });
  };
  tasks.every(CHECK_MS, check);
  tasks.add(() => {
    check();
    const isSettled = watch.isServing && startGate.reason === null;
    return isSettled && shardsOf(control.map).count <= SHARDS_AT_ONCE ? IDLE : SOON;
  });
  return check;
}

function reasonOfNode(node: ReadinessView): string | null {
  return ownHindrance(node)?.reason ?? null;
}

/** Returns a shard's state. Leader transfers and a split's elections are ignored, or many nodes would be unready at once. */
function verdictOn(node: ReadinessView, group: GroupId): ShardVerdict {
  const { splitWatch, knownLeaders, groups, health } = node;
  const lacksLeader =
    node.leaderOf(group) === null &&
    !splitWatch.mayLackLeader(group) &&
    !knownLeaders.mayBeTransferring(group);
  if (lacksLeader && quorumLoss(node, group) !== null) return "unreachable";
  if (health.unwritable.size > 0 && quorumLossWithout(node, group, health.unwritable) !== null)
    return "unwritable";
  if (lacksLeader) return "electing";
  return groups.get(group)?.isReplayingLeader === true && !splitWatch.mayLackLeader(group)
    ? "replaying"
    : "serving";
}

/** Returns the number of shards with each verdict. */
export function shardVerdicts(node: ReadinessView): Readonly<Record<ShardVerdict, number>> {
  const counts = { serving: 0, replaying: 0, electing: 0, unreachable: 0, unwritable: 0 };
  for (const group of shardsOf(node.control.map).groups) counts[verdictOn(node, group)]++;
  return counts;
}

function reasonOfShards(node: ReadinessView): string | null {
  const { count } = shardsOf(node.control.map);
  const { replaying, electing, unreachable, unwritable } = shardVerdicts(node);
  const leaderless = `no leader known for ${electing + unreachable} of ${count} shards`;
  if (unreachable > 0)
    return `${leaderless}; a majority of the voters of ${unreachable} is unreachable: ${quorumLossAdvice(node)}`;
  if (unwritable > 0)
    return `${unwritable} of ${count} shards have no majority that can acknowledge writes: 'crema status' names the full or stalled disks`;
  if (electing > 0) return leaderless;
  return replaying === 0 ? null : `replaying the logs of ${replaying} of ${count} shards`;
}
