/**
 * The ways in which a node inside a program ends. An order to leave is refused where it would lose something, and then waits as long as it
 * takes. A program that ends cannot wait for ever: it has a budget. And anybody can end a node at once, which is a crash to the others.
 */
import { CremaError } from "../../base/errors.ts";
import type { NodeId } from "../../base/ids.ts";
import type { LeaveOptions } from "../../contracts/admin-api.ts";
import type { ClusterNode } from "../cluster-node.ts";
import type { Patience } from "./drain-policy.ts";
import { refuseLoss, refuseLossAtEnd } from "./leave-check.ts";

export interface EndingsDeps {
  /** The node as it is now: it may have come back under another id. */
  readonly current: () => ClusterNode;
  readonly closeServers: () => Promise<void>;
  /** Closes everything at once. */
  readonly shut: () => Promise<void>;
}

export class Endings {
  readonly #parts: EndingsDeps;
  /** Leaving or stopping in order. */
  #order: Promise<void> | null = null;
  #closing: Promise<void> | null = null;
  #ended: Promise<void> | null = null;
  /** The program ends, or the loss is accepted: nothing is refused any more. */
  #mustEnd = false;

  constructor(parts: EndingsDeps) {
    this.#parts = parts;
  }

  /** It is on its way out, one way or another. */
  get begun(): boolean {
    return this.#order !== null || this.isClosing;
  }

  get isClosing(): boolean {
    return this.#closing !== null || this.#ended !== null;
  }

  /** Rejects with CREMA_LEAVE_REFUSED when it must not leave; then nothing has happened. */
  leave({ force = false }: LeaveOptions = {}): Promise<void> {
    if (force) this.#mayLose();
    this.#order ??= this.#leave("unless-all-leave");
    return this.#order;
  }

  /** The cluster map says that this node leaves: whoever ordered it has been refused or not. */
  leaveAsAsked(): Promise<void> {
    this.#order ??= this.#leave("always");
    return this.#order;
  }

  /** Resolves when the cluster knows that this node leaves; then it does. */
  async beginDrain({ force = false }: LeaveOptions = {}): Promise<void> {
    if (force) this.#mayLose();
    if (this.begun) return;
    const { control, nodeId, options } = this.#parts.current();
    if (!force) await refuseLoss(this.#parts.current(), nodeId);
    try {
      await control.drain(nodeId, options.requestTimeoutMs);
    } catch (error) {
      if (!force || !(error instanceof CremaError)) throw error;
    }
  }

  stop(): Promise<void> {
    this.#mayLose();
    this.#order ??= this.#end();
    return this.#order;
  }

  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  terminate(): Promise<void> {
    this.#ended ??= this.#parts.shut();
    return this.#ended;
  }

  /** From now on the node goes when its budget is over, whatever is lost. */
  #mayLose(patience: Patience = "in-budget"): void {
    this.#mustEnd = true;
    this.#parts.current().hurry(patience);
  }

  async #leave(patience: Patience): Promise<void> {
    const node = this.#parts.current();
    try {
      // An order has been checked by whoever took it.
      if (patience !== "always" && !this.#mustEnd) await refuseLossAtEnd(node);
    } catch (error) {
      // Somebody may have given up waiting meanwhile.
      if (!this.#mustEnd) {
        this.#order = null;
        throw error;
      }
    }
    await node.leave(this.#parts.closeServers, { patience });
    await this.terminate();
  }

  async #end(): Promise<void> {
    const node = this.#parts.current();
    if (node.durable) await node.stop(this.#parts.closeServers);
    else await node.leave(this.#parts.closeServers);
    await this.terminate();
  }

  /** Whoever closes a node wants it closed, whatever goes wrong on the way. */
  async #close(): Promise<void> {
    const node = this.#parts.current();
    this.#mayLose("in-hope");
    await this.stop().catch((error: unknown) =>
      node.log("warn", `graceful shutdown failed: ${String(error)}`),
    );
    await this.terminate();
  }
}

/** What an operator orders of any member. */
export async function drainOther(
  node: ClusterNode,
  target: NodeId,
  timeoutMs: number,
  { force = false }: LeaveOptions,
): Promise<void> {
  if (!node.view.members().some(({ nodeId }) => nodeId === target))
    throw new CremaError("CREMA_UNREACHABLE", `no member has the node id ${target}`);
  if (!force) await refuseLoss(node, target);
  await node.control.drain(target, node.options.requestTimeoutMs);
  if (force) await node.acceptLossOf(target);
  const isGone = (): boolean => !(node.control.map?.members ?? []).some(({ nodeId }) => nodeId === target);
  if (await node.waitFor(isGone, timeoutMs)) return;
  throw new CremaError("CREMA_TIMEOUT", `node ${target} is draining, but still holds replicas`, {
    retryable: true,
  });
}
