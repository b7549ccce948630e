/**
 * What a client is told. Options that nodes have, too, mean the same and are checked in the same way.
 */
import type { AbortSignalLike } from "../base/abort-signal.ts";
import type { Address } from "../base/address.ts";
import type { SeedProvider } from "../cluster/seeds/seed-provider.ts";
import { fixedSeeds, type NodeOptions, resolveNodeOptions } from "../config/options.ts";

/** The options that clients share with nodes. */
const SHARED = [
  "secret",
  "secretFile",
  "tlsCert",
  "tlsKey",
  "tlsCa",
  "requestTimeoutMs",
  "defaultTtlMs",
] as const;

type SharedOptions = Pick<NodeOptions, (typeof SHARED)[number]>;

/** Options of {@link CremaClient.connect}. The inherited ones work as for nodes. @see docs/reference/options.md */
export interface GivenClientOptions extends Partial<SharedOptions> {
  /**
   * Cluster addresses (`host:port`) of one or more nodes, or providers of them, as in a node's `seeds`. The other nodes
   * are discovered through them.
   */
  readonly nodes: readonly (string | Address | SeedProvider)[];
  /** How long `connect` tries to reach a node, in milliseconds. Default 10,000. */
  readonly connectTimeoutMs?: number;
  /** Aborts `connect`. */
  readonly signal?: AbortSignalLike;
}

export interface ClientOptions extends SharedOptions {
  readonly nodes: readonly Address[];
  readonly connectTimeoutMs: number;
}

const CONNECT_TIMEOUT_MS = 10_000;
const CONNECT_TIMEOUT_MS_MAX = 24 * 3_600_000;

/** Fills in defaults and validates. Throws `TypeError` or `RangeError` naming the option. */
export function resolveClientOptions(given: GivenClientOptions): ClientOptions {
  const { nodes, connectTimeoutMs = CONNECT_TIMEOUT_MS, signal: _signal, ...shared } = given;
  if (!Array.isArray(nodes) || nodes.length === 0)
    throw new TypeError("option nodes must be a list of cluster addresses, such as ['10.0.0.5:7946']");
  for (const name of Object.keys(shared))
    if (!SHARED.some((known) => known === name)) throw new TypeError(`unknown client option '${name}'`);
  if (!(connectTimeoutMs >= 1 && connectTimeoutMs <= CONNECT_TIMEOUT_MS_MAX))
    throw new RangeError(`option connectTimeoutMs must be 1 .. ${CONNECT_TIMEOUT_MS_MAX}`);
  const options = resolveNodeOptions({ ...shared, seeds: nodes });
  return { ...options, nodes: fixedSeeds(options), connectTimeoutMs };
}
