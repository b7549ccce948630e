/**
 * Turns the requests that end a running node (leave, stop, close, terminate) into transitions of its lifecycle and steps of
 * its current instance. A leave is refused if it would lose data, and then waits as long as it takes. A program that is
 * ending cannot wait, so stop and close have a timeout. To other members, terminate looks like a crash.
 */

import { CremaError } from "../../../foundation/base/errors.ts";
import type { NodeId } from "../../../foundation/base/ids.ts";
import type { LeaveOptions } from "../../../servers/admin/admin-api.ts";
import type { ClusterNode } from "../cluster-node.ts";
import type { DrainPolicy } from "./drain-policy.ts";
import { membersLeavingWith } from "./going-together.ts";
import { refuseLoss, refuseLossAtEnd } from "./leave-check.ts";
import type { Lifecycle } from "./lifecycle.ts";
import type { CloseServers } from "./shutdown.ts";
import { holdsNothing } from "./without-data.ts";

export interface ShutdownRequestsDeps {
  /** The lifecycle of the running node, which outlives its instances. */
  readonly lifecycle: Lifecycle;
  /** Returns the current instance of the node. */
  readonly current: () => ClusterNode;
  readonly closeServers: CloseServers;
}

export class ShutdownRequests {
  readonly #deps: ShutdownRequestsDeps;
  /** The first leave or stop, whose result later requests share. */
  #procedure: Promise<void> | null = null;
  /** The program is ending or the leave is forced, so no leave is refused any more. */
  #acceptsLoss = false;
  #neverReturns = false;

  constructor(deps: ShutdownRequestsDeps) {
    this.#deps = deps;
  }

  /** Leaves the cluster. Rejects with CREMA_LEAVE_REFUSED if data would be lost. The node then goes on serving. */
  leave({ force = false }: LeaveOptions = {}): Promise<void> {
    if (force) this.#acceptLoss("until-timeout");
    this.#procedure ??= this.#leave("until-safe-or-all-leave");
    return this.#procedure;
  }

  /** Follows a drain that the cluster map shows. The member that took the request has checked it for loss. */
  leaveAsAsked(): Promise<void> {
    this.#procedure ??= this.#leave("until-safe");
    return this.#procedure;
  }

  /** Resolves when the cluster map marks this node, and the workers that go with it, as draining. {@link leaveAsAsked} follows. */
  async beginDrain({ force = false }: LeaveOptions = {}): Promise<void> {
    if (force) this.#acceptLoss("until-timeout");
    if (this.#deps.lifecycle.isEnding) return;
    const node = this.#deps.current();
    if (!force) await refuseLoss(node, node.nodeId);
    try {
      await markDraining(node, membersLeavingWith(node), force);
    } catch (error) {
      if (!force || !(error instanceof CremaError)) throw error;
    }
  }

  /** A durable node stops and stays a member, unless it has `leaveOnStop`. A node in memory or without data has nothing to come back with, so it leaves. */
  stop(): Promise<void> {
    this.#acceptLoss("until-timeout");
    this.#procedure ??= this.#stop();
    return this.#procedure;
  }

  /** Stops like {@link stop} with `leaveOnStop`. */
  stopForGood(): Promise<void> {
    this.#neverReturns = true;
    return this.stop();
  }

  /** Stops like {@link stop}, but waits only briefly for unreachable members, and logs failures instead of rejecting. */
  async close(): Promise<void> {
    const { log } = this.#deps.current();
    this.#acceptLoss("while-peers-reachable");
    await this.stop().catch((error: unknown) => log("warn", `graceful shutdown failed: ${String(error)}`));
  }

  terminate(): Promise<void> {
    return this.#deps.lifecycle.close();
  }

  #acceptLoss(policy: DrainPolicy): void {
    this.#acceptsLoss = true;
    this.#deps.current().shutdown.limitDrain(policy);
  }

  async #leave(policy: DrainPolicy): Promise<void> {
    const { lifecycle, current, closeServers } = this.#deps;
    const node = current();
    lifecycle.enter("draining");
    try {
      if (policy !== "until-safe" && !this.#acceptsLoss) await refuseLossAtEnd(node);
    } catch (error) {
      // A stop or a forced leave may have arrived during the check.
      if (!this.#acceptsLoss) {
        this.#procedure = null;
        lifecycle.enter("serving");
        throw error;
      }
    }
    await node.leave(closeServers, { policy }).finally(() => lifecycle.close());
  }

  #stop(): Promise<void> {
    const { lifecycle, current, closeServers } = this.#deps;
    const node = current();
    const staysMember =
      node.durable && !node.options.leaveOnStop && !this.#neverReturns && !holdsNothing(node);
    lifecycle.enter(staysMember ? "stopping" : "draining");
    return (staysMember ? node.stop(closeServers) : node.leave(closeServers)).finally(() =>
      lifecycle.close(),
    );
  }
}

async function markDraining(node: ClusterNode, members: readonly NodeId[], force: boolean): Promise<void> {
  await Promise.all(members.map((member) => node.control.drain(member, node.options.requestTimeoutMs)));
  const others = members.filter((member) => member !== node.nodeId);
  if (force) await Promise.all(others.map((member) => node.shutdown.acceptLossOf(member)));
}

/** Drains the member `target` and the other workers of its machine, and resolves when the cluster map no longer lists them. */
export async function drainOther(
  node: ClusterNode,
  target: NodeId,
  timeoutMs: number,
  { force = false }: LeaveOptions,
): Promise<void> {
  if (!node.view.members().some(({ nodeId }) => nodeId === target))
    throw new CremaError("CREMA_UNREACHABLE", `no member has the node id ${target}`);
  if (!force) await refuseLoss(node, target);
  const going = membersLeavingWith(node, target);
  await markDraining(node, going, force);
  const isGone = (): boolean =>
    !(node.control.map?.members ?? []).some(({ nodeId }) => going.includes(nodeId));
  if (await node.waitFor(isGone, timeoutMs)) return;
  throw new CremaError("CREMA_TIMEOUT", `node ${target} is draining, but still holds replicas`, {
    retryable: true,
  });
}
