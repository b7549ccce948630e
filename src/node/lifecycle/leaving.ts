/**
 * How a node goes: for good, or for a while. Whoever orders it may be patient, and may lose patience on the way.
 */
import type { NodeId } from "../../base/ids.ts";
import { StopNotice } from "../../cluster/stop-notice.ts";
import type { Router } from "../../routing/router.ts";
import type { Rpc } from "../../transport/rpc.ts";
import { Departure, type LeaveManner, type LeavingMember } from "./drain.ts";
import { lessPatient, type Patience } from "./drain-policy.ts";
import type { NodeStanding } from "./standing.ts";
import { stopForAWhile } from "./stopping.ts";

/** Whoever has ordered a node to leave accepts what is lost with it. */
const METHOD_ACCEPT_LOSS = "node.accept-loss";
const ACCEPT_LOSS_TIMEOUT_MS = 2_000;

export interface LeavingDeps {
  readonly node: LeavingMember & {
    readonly standing: NodeStanding;
    readonly router: Pick<Router, "locks">;
    readonly farewellSpread: boolean;
  };
  readonly calls: Rpc;
  /** It leaves for good: what it did for its own future ends. */
  readonly onLeave: () => void;
}

export class Leaving {
  readonly #parts: LeavingDeps;
  readonly #stopNotice: StopNotice;
  /** null unless it leaves for good. */
  #departure: Departure | null = null;
  #patienceMost: Patience = "always";
  #stopping = false;

  constructor(parts: LeavingDeps) {
    this.#parts = parts;
    const { node, calls } = parts;
    this.#stopNotice = new StopNotice(node.nodeId, node.groups, calls);
    calls.handle(METHOD_ACCEPT_LOSS, () => {
      this.hurry("in-budget");
      return null;
    });
  }

  /** For good, or for a while. */
  get begun(): boolean {
    return this.isForGood || this.#stopping;
  }

  get isForGood(): boolean {
    return this.#departure !== null;
  }

  /**
   * Drains this node within the budget: leaderships and replicas go elsewhere, the map forgets it, then `closeServers`
   * lets the clients go while requests can still be forwarded.
   */
  async leave(closeServers: () => Promise<void>, manner: LeaveManner): Promise<void> {
    const { node, onLeave } = this.#parts;
    if (this.#departure !== null || node.closed) return;
    const farewellSpread = () => node.farewellSpread;
    const patience = lessPatient(this.#patienceMost, manner.patience ?? "in-budget");
    this.#departure = new Departure({
      node,
      patience,
      closeServers: this.#withLocks(closeServers),
      farewellSpread,
    });
    onLeave();
    node.events.emit({ type: "leaving" });
    await this.#departure.run();
  }

  /** It is no more patient than this: now if it is leaving, or when it does. */
  hurry(patience: Patience): void {
    this.#patienceMost = lessPatient(this.#patienceMost, patience);
    this.#departure?.hurry(patience);
  }

  /** Tells `target`, which is to leave, that it need not wait until others hold what it holds. */
  async acceptLossOf(target: NodeId): Promise<void> {
    const { node, calls } = this.#parts;
    await calls
      .call(target, METHOD_ACCEPT_LOSS, null, { timeoutMs: ACCEPT_LOSS_TIMEOUT_MS })
      .catch((error: unknown) => {
        node.log("warn", `failed to send forced leave to node ${target}: ${String(error)}`);
      });
  }

  /**
   * Stops for a while: leaderships go elsewhere, `closeServers` lets the clients go, and the node closes. It stays a member, and its
   * disk stays what it is.
   */
  async stop(closeServers: () => Promise<void>): Promise<void> {
    const { node } = this.#parts;
    if (this.#departure !== null || this.#stopping || node.closed) return;
    this.#stopping = true;
    node.events.emit({ type: "stopping" });
    node.standing.stops();
    await stopForAWhile(node, this.#stopNotice, this.#withLocks(closeServers));
  }

  /** The locks of an embedding program are released while requests can still be forwarded. */
  #withLocks(closeServers: () => Promise<void>): () => Promise<void> {
    return async () => {
      await Promise.all([this.#parts.node.router.locks.releaseAll(), closeServers()]);
    };
  }
}
