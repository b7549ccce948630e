/**
 * The cluster version decides which features of newer releases the members of a cluster may use. It is stored in the cluster map, and
 * only rises. A release speaks its own version and the previous one, and rises to its own only on an operator's order.
 *
 * A message that the previous release does not know gets a name in {@link SINCE}. The rules of stored data are in `stored-versions.ts`.
 * @see docs/decisions/0028-cluster-version.md
 */
import { CremaError } from "./errors.ts";

/** Oldest and newest cluster version that this program speaks. */
export const CLUSTER_VERSION_MIN = 9;
export const CLUSTER_VERSION_MAX = 10;

/** The version of release 0.1.0. The handshake and the founding probe work with every release from there. */
export const CLUSTER_VERSION_FIRST = 1;

/** The version that each feature of the wire needs. A name goes, with its other branch, when {@link CLUSTER_VERSION_MIN} reaches it. */
export const SINCE = Object.freeze({
  /** The cluster owns the options whose scope is `cluster`, and leaders refuse writes that a store in memory cannot back up. */
  clusterOptions: 10,
  /** A shard does not split for the number of its keys. */
  largeShards: 10,
  /** The operation `pipeline`, and the parts of batches in two-phase commit. */
  batches: 10,
  /** The operation `renew-all`, and the query `holder-news`. */
  sharedRenewals: 10,
  /** Steps whose refusal undoes their transaction. */
  requiredSteps: 10,
  /** The operation `group-work`, its queries, and the blocking command `await-jobs`. */
  jobQueues: 10,
});

/** Cluster versions that a program speaks, both ends included. */
export interface VersionRange {
  readonly min: number;
  readonly max: number;
}

export const SPOKEN_VERSIONS: VersionRange = Object.freeze({
  min: CLUSTER_VERSION_MIN,
  max: CLUSTER_VERSION_MAX,
});

/** Tells whether the rules of a cluster version apply, to a node or to a log entry. */
export interface VersionGate {
  allows(needed: number): boolean;
}

/** Throws CREMA_UPGRADE_REQUIRED unless `version` allows the feature `what`. */
export function requireVersion(version: VersionGate, needed: number, what: string): void {
  if (version.allows(needed)) return;
  throw new CremaError(
    "CREMA_UPGRADE_REQUIRED",
    `${what} needs cluster version ${needed}: upgrade all nodes to ${firstRelease(needed)}, and run 'crema upgrade'`,
  );
}

/** The oldest release that speaks `version`, such as "0.2.0", or "newer than 0.10.0" if this program does not know the version. */
export function firstRelease(version: number): string {
  return version <= CLUSTER_VERSION_MAX
    ? `0.${version}.0`
    : `newer than ${firstRelease(CLUSTER_VERSION_MAX)}`;
}

/** What one node knows of the version in force. */
export class ClusterVersion implements VersionGate {
  /** What this program speaks. */
  readonly speaks: VersionRange;
  #current = CLUSTER_VERSION_MIN;
  #isOutdated = false;

  constructor(speaks: VersionRange = SPOKEN_VERSIONS) {
    this.speaks = speaks;
  }

  /** The version that every member must speak. It is never below {@link CLUSTER_VERSION_MIN}. */
  get current(): number {
    return this.#current;
  }

  /** Whether the cluster map is still below {@link CLUSTER_VERSION_MIN}, as it is after a start on the data of an old release. */
  get isOutdated(): boolean {
    return this.#isOutdated;
  }

  /** Whether a feature of version `needed` may be used: `version.allows(SINCE.feature)`. */
  allows(needed: number): boolean {
    return needed <= this.#current;
  }

  /** Records the version of a new cluster map. Returns whether {@link current} has risen. */
  learn(version: number): boolean {
    this.#isOutdated = version < CLUSTER_VERSION_MIN;
    if (version <= this.#current) return false;
    this.#current = version;
    return true;
  }
}
