/** The interface through which nodes and clients ask a platform for addresses. `src/network/discovery` has the built-in providers. */
// @public
import type { Address } from "../base/address.ts";

/** The argument of {@link SeedProvider.list}. */
export interface SeedRequest {
  /** The port for addresses that name none: the node's own cluster port, or 7946 in a client and on port 0. */
  readonly port: number;
  /** Aborted after 10 seconds, and when the node or client closes. */
  readonly signal: AbortSignal;
}

/**
 * A source of seeds that changes over time. Its lists may lag, be partial, and differ between machines.
 * @see docs/guides/discovery.md
 */
export interface SeedProvider {
  /** Names the provider in logs and errors. */
  readonly name: string;
  /** A fixed pause between calls of `list`, in milliseconds. Default: 2 s while there is no cluster, then 30 s. */
  readonly intervalMs?: number;
  /**
   * Returns the cluster addresses (`host` or `host:port`) of the fleet's nodes, including those that are not ready and
   * the caller. If it rejects, the last answer stays in use.
   */
  list(request: SeedRequest): Promise<readonly (string | Address)[]>;
  /** Whether nodes are being created that `list` does not return yet. A stopping node with the last copy of some data waits for them. */
  hasPending?(request: SeedRequest): Promise<boolean>;
  /** Returns advice about listed addresses that may be dead, or null. A node without a cluster adds it to its log and `/readyz`. */
  advice?(): string | null;
  /** Called by a node with its advertised address, before `list` and when the address changes. */
  announce?(address: Address): void;
  /** Called once, when the node or client closes. */
  close?(): void | Promise<void>;
}
