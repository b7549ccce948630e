/** The status of a read replica, and the admin API that its servers use. @see docs/guides/read-replicas.md */
import type { ClusterId } from "../../foundation/base/ids.ts";

/**
 * `loading`: the replica has no consistent copy yet. `following`: it keeps up with its source. `disconnected`: it has not caught up
 * for some seconds. `source-replaced`: another cluster answers at the source's addresses. `full`: the copy exceeds the memory limit.
 */
export type ReplicaState = "loading" | "following" | "disconnected" | "source-replaced" | "full";

/** The status of a read replica. */
export interface ReplicaStatus {
  readonly state: ReplicaState;
  /** The cluster that was copied, or null before the first contact. */
  readonly sourceClusterId: ClusterId | null;
  /** The cluster addresses of the source's members, as last known. */
  readonly sourceAddresses: readonly string[];
  /** The copy includes every write that was acknowledged this many milliseconds ago. The lag is null if that is not known. */
  readonly lagMs: number | null;
  /** The position of the copy that reads see, or null if there is none. */
  readonly position: string | null;
  /** The key prefixes that the replica holds. An empty list means all keys. */
  readonly prefixes: readonly string[];
  /** The number of keys in all databases, including expired ones that the source has not removed yet. */
  readonly keys: number;
  /** Accounted bytes, as the memory limit counts them. */
  readonly bytes: number;
  /** Whether the data directory holds the copy and follows its changes. */
  readonly stored: boolean;
  /** Human-readable problems. */
  readonly problems: readonly string[];
}

/** Options of {@link CremaReplica.promote}. */
export interface PromoteOptions {
  /** Promotes although the source is reachable, or the copy is partial. Default false. */
  readonly force?: boolean;
  /** The cluster port of the new node, or 0 for any free port. Default 7946. */
  readonly port?: number;
  /** The address that other nodes connect to, as `host` or `host:port`. Default: the bound address. */
  readonly advertise?: string;
}

/** The cluster that a promotion has founded. */
export interface Promoted {
  readonly clusterId: ClusterId;
  /** The new node's `host:port`, which further nodes use as a seed. */
  readonly address: string;
  readonly keys: number;
}

export interface ReplicaAdmin {
  status(): ReplicaStatus;
  /** Resolves when the copy includes `position`. Rejects with `TypeError` for an invalid one, CREMA_CLUSTER_MISMATCH or CREMA_TIMEOUT. */
  waitFor(position: string, timeoutMs: number): Promise<void>;
  /** Resolves when the copy includes every write that was acknowledged before the call. Rejects with CREMA_TIMEOUT. */
  catchUp(timeoutMs: number): Promise<void>;
  /** Resolves when the new cluster has the data. The servers then close, and the node opens them again. */
  promote(options: PromoteOptions, by: string): Promise<Promoted>;
}
