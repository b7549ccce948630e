/** A read replica inside a program. The code that runs it is loaded when the first one is opened. */

import { type CremaNode, nodeOf, OPEN_HOOKS, type OpenHooks } from "./crema-node.ts";
import type { Address } from "./foundation/base/address.ts";
import type { GivenNodeOptions } from "./foundation/config/options.ts";
import type { GivenReplicaOptions } from "./foundation/config/replica-options.ts";
import { CremaCache } from "./library/api/crema-cache.ts";
import { ANY_COUNT, limitArguments } from "./requests/contracts/argument-counts.ts";
import { CALL_OPTIONS, type CallOptions, checkOptions } from "./requests/contracts/call-options.ts";
import type { PromoteOptions, ReplicaStatus } from "./requests/contracts/replica-api.ts";
import { BY_PROGRAM } from "./requests/contracts/settings-api.ts";
import type { RunningReplica } from "./runtime/run/running-replica.ts";
import type { NodeMetrics } from "./servers/admin/status.ts";

/** Callbacks for {@link CremaReplica.open}. The inherited hooks also apply to the node that a promotion creates. */
export interface ReplicaHooks extends OpenHooks {
  /** Receives the node after a promotion, including one by `crema promote`. The program must close that node. */
  readonly onPromoted?: (node: CremaNode) => void;
}

/**
 * A local, asynchronously updated copy of a cluster. Reads may be stale, but never show half of a transaction. Writes, locks and watches
 * fail with CREMA_READONLY.
 */
export class CremaReplica extends CremaCache {
  readonly #running: RunningReplica;
  #node: CremaNode | null = null;

  private constructor(running: RunningReplica, onPromoted: ReplicaHooks["onPromoted"]) {
    super(() => running.source);
    this.#running = running;
    running.onPromoted = (node) => {
      this.#node = nodeOf(node);
      onPromoted?.(this.#node);
    };
  }

  /**
   * Opens a replica, and resolves once it has a complete copy: from `dataDir`, or from the source, for which it waits without a time
   * limit. Rejects with the errors of {@link CremaNode.open} and {@link CremaClient.connect}, with CREMA_NOT_ALLOWED, and with
   * CREMA_CAPACITY if the copy exceeds the memory limit.
   */
  static async open(given: GivenReplicaOptions, hooks: ReplicaHooks = {}): Promise<CremaReplica> {
    checkOptions(hooks, { ...OPEN_HOOKS, onPromoted: true });
    const { RunningReplica } = await import("./runtime/run/running-replica.ts");
    const running = await RunningReplica.open(given, hooks);
    const replica = new CremaReplica(running, hooks.onPromoted);
    try {
      await running.replica.ready(hooks);
    } catch (error) {
      await running.close();
      if (replica.#node === null) throw error;
    }
    return replica;
  }

  /** The address of the Redis port, or null if it is closed. */
  get respAddress(): Address | null {
    return this.#running.servers.respAddress;
  }

  /** The address of the HTTP port, or null if it is closed. */
  get httpAddress(): Address | null {
    return this.#running.servers.httpAddress;
  }

  /** Returns the state, lag and size of the copy. */
  status(): ReplicaStatus {
    return this.#running.replica.status();
  }

  /** Returns the current counters and gauges of this replica. */
  metrics(): NodeMetrics {
    return this.#running.metrics();
  }

  /** Returns the position of the copy that reads see. */
  override async position(options: CallOptions = {}): Promise<string> {
    this.#timed(options);
    return this.#running.replica.position();
  }

  /**
   * Resolves when reads include `position`, which comes from {@link CremaCache.position}. Rejects with `TypeError` for an invalid
   * position, CREMA_CLUSTER_MISMATCH for one of another cluster, or CREMA_TIMEOUT.
   */
  async waitFor(position: string, options: CallOptions = {}): Promise<void> {
    return this.#running.replica.waitFor(position, this.#timed(options));
  }

  /** Resolves when reads include every write that was acknowledged before this call. It takes a round trip to the source. */
  async catchUp(options: CallOptions = {}): Promise<void> {
    return this.#running.replica.catchUp(this.#timed(options));
  }

  /** Calls {@link catchUp}, and then reads the copy. */
  override async consistentGet(key: string, options?: CallOptions): Promise<string | null> {
    await this.catchUp(options);
    return super.consistentGet(key, options);
  }

  /** Calls {@link catchUp}, and then reads the value from the copy as bytes. */
  override async consistentGetBytes(key: string, options?: CallOptions): Promise<Uint8Array | null> {
    await this.catchUp(options);
    return super.consistentGetBytes(key, options);
  }

  /**
   * Founds a new cluster with this copy, closes the replica, and returns the cluster's first node. The node has the replica's ports,
   * credentials and data directory, and the further options in `node`. Rejects with CREMA_PROMOTION_REFUSED, and keeps running, if the
   * source is reachable or the copy is partial, unless `force` is set.
   */
  async promote(options: PromoteOptions = {}, node: GivenNodeOptions = {}): Promise<CremaNode> {
    checkOptions(options, { force: true, port: true, advertise: true });
    await this.#running.promote(options, node, BY_PROGRAM);
    return this.#node as CremaNode;
  }

  /** Stores pending changes and closes the replica. Idempotent. */
  close(): Promise<void> {
    return this.#running.close();
  }

  /** Calls `close`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #timed(given: CallOptions): CallOptions {
    const options = checkOptions(given, CALL_OPTIONS);
    const { timeoutMs = this.#running.options.requestTimeoutMs } = options;
    if (!(timeoutMs > 0)) throw new RangeError(`timeoutMs must be > 0, got ${timeoutMs}`);
    return { ...options, timeoutMs };
  }
}

limitArguments<
  Omit<CremaReplica, Exclude<keyof CremaCache, "position" | "consistentGet" | "consistentGetBytes">>
>(CremaReplica.prototype, {
  sync: { status: 0, metrics: 0 },
  async: {
    close: ANY_COUNT,
    position: 1,
    catchUp: 1,
    waitFor: 2,
    consistentGet: 2,
    consistentGetBytes: 2,
    promote: 2,
  },
});
