/**
 * The steps of the `draining` state: the node hands over its leaderships and replicas, is removed from the cluster map,
 * releases its clients, and gossips that it has left. Shortly before `drainTimeoutMs` it gives up the votes that it
 * still has. The {@link DrainPolicy} decides how long it may exceed that timeout rather than take the last copy of some data with it.
 */

import { type ClusterMap, findMember } from "../../../fleet/cluster/cluster-map.ts";
import { type Loss, lossText } from "../../../fleet/cluster/loss.ts";
import type { Member } from "../../../fleet/member/member.ts";
import { CremaError } from "../../../foundation/base/errors.ts";
import { SYSTEM_GROUP } from "../../../foundation/base/ids.ts";
import { DRAIN_OVERTIME_MS_MAX } from "../../../foundation/base/limits.ts";
import type { Timer } from "../../../foundation/ports/clock.ts";
import type { Eventual } from "../../../keyspaces/eventual/eventual.ts";
import { quorumLoss } from "../../../requests/routing/group-quorum.ts";
import type { Router } from "../../../requests/routing/router.ts";
import type { StartingNodes } from "../membership/starting-nodes.ts";
import { acceptsLoss, type DrainPolicy, shorterPolicy } from "./drain-policy.ts";
import { fewerCopiesWarning, overrunWarning } from "./drain-warnings.ts";
import { handOverEventual } from "./eventual-hand-over.ts";
import { lossNow } from "./leave-check.ts";
import {
  canHandOver,
  canPrevent,
  decidesAlone,
  isSurvivor,
  isWholeStop,
  otherMembers,
} from "./whole-stop.ts";
import { holdsNothing } from "./without-data.ts";

export interface DrainingMember extends Member {
  readonly router: Pick<Router, "outstanding" | "locks" | "refusal">;
  readonly eventual: Pick<Eventual, "beforeLeaving" | "replica" | "seal">;
  readonly membership: { readonly startingNodes: Pick<StartingNodes, "evidence"> };
}

/** How long the leave message may take to spread before the node closes anyway. */
const LEAVE_GOSSIP_MS = 1_500;
/** Timeout of one drain request to the system leader. */
const REQUEST_TIMEOUT_MS = 5_000;
/** A removed node is not notified any more, so it polls for the map at this interval. */
const MAP_POLL_MS = 500;
/** The drain request is repeated if the map does not show it within this time. */
const MAP_DELAY_MS = 2_000;
/** A node that may not lose data checks again at this interval after its timeout. */
const RECHECK_MS = 10_000;
/** If no member can take over, a node that accepts loss waits this long for one to return or join. */
const NO_SUCCESSOR_MS_MAX = 5_000;
/** The node gives up its votes this long before its timeout: enough for a transfer of leadership, its retry and a change of voters. */
export const EXIT_NOTICE_MS = 5_000;
const EXIT_NOTICE_REPEAT_MS = 250;
const OVERTIME_RECHECK_MS = 1_000;
const SUCCESSOR_RECHECK_MS = 1_000;

export class Drain {
  readonly #node: DrainingMember;
  readonly #beganMs: number;
  #deadlineMs: number;
  #policy: DrainPolicy;
  #isLeaveGossiped = false;
  #isOverrunLogged = false;
  #overtimeSinceMs: number | null = null;
  #noticeTimer: Timer | null = null;
  #recordsHandedOver: Promise<boolean> | null = null;
  /** The cluster no longer needs the node, and other members have confirmed its eventual records. */
  hasHandedOver = false;
  /** The node has given up handing over, and no member stays. A node that joined now would be left without a majority. */
  takesClusterAlong = false;

  constructor(node: DrainingMember, policy: DrainPolicy) {
    this.#node = node;
    this.#policy = policy;
    this.#beganMs = node.clock.nowMs();
    this.#deadlineMs = this.#beganMs + this.#budgetMs;
  }

  /** Waits no longer than `policy` allows. The timeout starts again when loss is first accepted. */
  limit(policy: DrainPolicy): void {
    if (acceptsLoss(policy) && !acceptsLoss(this.#policy))
      this.#deadlineMs = this.#node.clock.nowMs() + this.#budgetMs;
    this.#policy = shorterPolicy(this.#policy, policy);
  }

  leaveGossiped(): void {
    this.#isLeaveGossiped = true;
  }

  /** Resolves when the node may close. `releaseClients` may begin the last hand-over of eventual records itself, to learn its outcome. */
  async run(
    releaseClients: (untilMs: number, handOver: () => Promise<boolean>) => Promise<void>,
  ): Promise<void> {
    const node = this.#node;
    if (this.#budgetMs <= 0 && acceptsLoss(this.#policy)) return;
    // The node that is joining may be the only successor.
    if (node.control.isAdmitting && otherMembers(node).length === 0)
      await node.waitFor(() => !node.control.isAdmitting || otherMembers(node).length > 0, this.#leftMs);
    // Its leave message is enough for the cluster to remove such a node.
    const isEmpty = holdsNothing(node);
    const mapBefore = node.control.map;
    if (!isEmpty && isSurvivor(node)) await this.#awaitSuccessor();
    if (!isEmpty && node.control.isListed && otherMembers(node).length > 0) {
      // One early attempt moves the bulk, and leaves the last hand-over little to do.
      const earlyUntilMs = node.clock.nowMs() + this.#leftMs / 2;
      await node.eventual.beforeLeaving({
        keepsDisk: false,
        untilMs: () => earlyUntilMs,
        retries: () => false,
      });
      this.#giveUpVotesInTime();
      await this.#drain().finally(() => this.#noticeTimer?.cancel());
      logFewerCopies(node, mapBefore);
    }
    this.takesClusterAlong = node.control.isListed && isWholeStop(node);
    if (!isEmpty) await logLoss(node);
    await releaseClients(this.#deadlineMs, () => this.#handOverRecords());
    this.hasHandedOver = (await this.#handOverRecords()) && (isEmpty || !node.control.isListed);
    node.gossip.leave();
    await node.waitFor(() => this.#isLeaveGossiped, Math.max(0, Math.min(LEAVE_GOSSIP_MS, this.#leftMs)));
  }

  get #budgetMs(): number {
    return this.#node.options.drainTimeoutMs;
  }

  get #leftMs(): number {
    return this.#deadlineMs - this.#node.clock.nowMs();
  }

  /** Resolves when the cluster no longer counts on this node, or the policy gives up. */
  async #drain(): Promise<void> {
    const node = this.#node;
    // The last living member, with no data, has nothing to hand over.
    if (isSurvivor(node) && (await lossNow(node)) === null) return;
    for (;;) {
      await this.#handOver();
      if (await this.#awaitSuccessor()) continue;
      if (this.#isFree()) return;
      const loss = await lossNow(node);
      if (loss !== null && acceptsLoss(this.#policy) && this.#extendFor(loss)) continue;
      if (loss === null || acceptsLoss(this.#policy)) {
        node.log(
          "warn",
          "leaving with replicas that the cluster still needs: no other node took them over in time",
        );
        return;
      }
      const held = lossText(loss);
      node.log("warn", `waiting for other nodes to take over before leaving: the cluster would lose ${held}`);
      this.#deadlineMs = node.clock.nowMs() + RECHECK_MS;
    }
  }

  /**
   * Waits for a new member if none stays, the cluster's data is only in memory, and there is evidence that a node is starting.
   * Resolves with true if a member that stays has appeared meanwhile.
   */
  async #awaitSuccessor(): Promise<boolean> {
    const node = this.#node;
    const hasSuccessor = (): boolean => !isWholeStop(node) && !isSurvivor(node);
    // Under `until-safe` the drain itself waits, without evidence.
    if (node.durable || this.#policy === "until-safe" || hasSuccessor()) return false;
    const canAdmit = (): boolean =>
      !node.lifecycle.isClosed && node.control.isListed && quorumLoss(node, SYSTEM_GROUP) === null;
    // The final backup keeps half of the time.
    const reserveMs = node.options.backupTo === "" ? 0 : this.#budgetMs / 2;
    const isOver = (): boolean => hasSuccessor() || !canAdmit() || this.#leftMs <= reserveMs;
    for (let isFirst = true; !isOver(); isFirst = false) {
      const evidence = await node.membership.startingNodes.evidence();
      if (evidence === null || (isFirst && !(await hasData(node)))) break;
      if (isFirst)
        node.log("info", `waiting for a new node to take over the last copies, because ${evidence}`);
      await node.waitFor(isOver, SUCCESSOR_RECHECK_MS);
    }
    return hasSuccessor();
  }

  #giveUpVotesInTime(): void {
    const { clock, control, lifecycle } = this.#node;
    this.#noticeTimer = clock.setTimer(EXIT_NOTICE_REPEAT_MS, () => {
      if (lifecycle.isClosed) return;
      // A node that can wait keeps its votes: fewer voters tolerate fewer failures.
      if (acceptsLoss(this.#policy) && this.#leftMs <= EXIT_NOTICE_MS) {
        control.driver.exits.send();
        this.#logOverrun();
      }
      this.#giveUpVotesInTime();
    });
  }

  #logOverrun(): void {
    const warning = this.#isOverrunLogged ? null : overrunWarning(this.#node);
    if (warning === null) return;
    this.#isOverrunLogged = true;
    this.#node.log("warn", warning);
  }

  /** Moves the deadline if waiting can still prevent some of `loss`. Returns whether it did. */
  #extendFor(loss: Loss): boolean {
    const node = this.#node;
    if (node.lifecycle.isClosed || !canPrevent(node, loss)) return false;
    const nowMs = node.clock.nowMs();
    if (this.#overtimeSinceMs === null) {
      this.#overtimeSinceMs = nowMs;
      node.log("warn", `draining beyond the timeout, because the cluster would lose ${lossText(loss)}`);
    }
    if (nowMs - this.#overtimeSinceMs >= DRAIN_OVERTIME_MS_MAX) return false;
    this.#deadlineMs = nowMs + OVERTIME_RECHECK_MS;
    return true;
  }

  async #handOver(): Promise<void> {
    const node = this.#node;
    const until = (condition: () => boolean, limitMs = Number.POSITIVE_INFINITY) =>
      node.waitFor(() => condition() || this.#isOver(), limitMs);
    let isLogged = false;
    do {
      try {
        await node.control.drain(node.nodeId, Math.max(1, Math.min(this.#leftMs, REQUEST_TIMEOUT_MS)));
      } catch (error) {
        if (!(error instanceof CremaError)) throw error;
        if (!isLogged)
          node.log("warn", `failed to notify the cluster that this node is leaving: ${error.message}`);
        isLogged = true;
        await until(() => this.#isFree(), MAP_DELAY_MS);
        continue;
      }
      // What was committed may take a moment to arrive here, or may be undone before it does.
      await until(() => this.#isFree() || !isCountedOn(node), MAP_DELAY_MS);
      while (!(await until(() => this.#isFree() || isCountedOn(node), MAP_POLL_MS))) node.control.askForMap();
    } while (!this.#isFree() && !this.#isOver());
  }

  /** Idempotent. @see handOverEventual */
  #handOverRecords(): Promise<boolean> {
    const untilMs = (): number => (acceptsLoss(this.#policy) ? this.#deadlineMs : Number.POSITIVE_INFINITY);
    this.#recordsHandedOver ??= handOverEventual(this.#node, { keepsDisk: false, untilMs });
    return this.#recordsHandedOver;
  }

  /** Whether the timeout has passed, or waiting is pointless. */
  #isOver(): boolean {
    const node = this.#node;
    if (this.#leftMs <= 0) return true;
    if (!acceptsLoss(this.#policy) || node.clock.nowMs() - this.#beganMs < NO_SUCCESSOR_MS_MAX) return false;
    // Where it lacks a majority the others may only be cut off, and hold what is needed when they are back.
    return decidesAlone(node) || (this.#policy === "while-peers-reachable" && !canHandOver(node));
  }

  #isFree(): boolean {
    return !this.#node.control.isListed || (this.#policy !== "until-safe" && isWholeStop(this.#node));
  }
}

/** Whether the cluster has data. A member that holds none of it may still be needed for a majority. */
async function hasData({ control, eventual }: DrainingMember): Promise<boolean> {
  if (!eventual.replica.isUnused) return true;
  const reports = await control.gatherReports();
  return [...reports.values()].some(({ group, stateBytes }) => group !== SYSTEM_GROUP && stateBytes > 0);
}

function logFewerCopies(node: DrainingMember, before: ClusterMap | null): void {
  const { map, isListed } = node.control;
  if (isListed || before === null || map === null) return;
  const warning = fewerCopiesWarning(node.nodeId, before, map);
  if (warning !== null) node.log("warn", warning);
}

/** A durable node loses nothing: its data stays on its disk. A final backup reports its own failure. */
async function logLoss(node: DrainingMember): Promise<void> {
  const isBackedUp = node.options.backupTo !== "" && isWholeStop(node);
  const loss = node.durable || isBackedUp ? null : await lossNow(node);
  if (loss !== null) node.log("warn", `lost with this node: ${lossText(loss)}`);
}

/** The map counts on this node: it was never told, or it gave the node up for dead meanwhile and took it back. */
function isCountedOn(node: DrainingMember): boolean {
  const { map } = node.control;
  return map !== null && findMember(map, node.nodeId)?.state === "alive";
}
