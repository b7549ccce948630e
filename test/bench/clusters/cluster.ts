/**
 * What the benchmark needs of a cluster, whoever's it is.
 */
import type { WorkerProcess } from "../worker-process.ts";

export type ClusterKind =
  | "crema"
  | "crema-durable"
  | "crema-store"
  | "crema-secret"
  | "crema-followed"
  | "crema-cache"
  | "etcd"
  | "redis"
  | "redis-cache"
  | "redis-durable"
  | "embedded-one"
  | "embedded-three"
  | "embedded-near"
  | "embedded-follower"
  | "local-store"
  | "map"
  | "lru-cache";

export interface Cluster {
  /** Where clients connect: of every node, or of the primary. Empty when the load runs inside. */
  readonly ports: readonly number[];
  /** Where nodes and clients of the product connect; absent: it is not the product. */
  readonly clusterPorts?: readonly number[];
  /** The HTTP ports of Crema's nodes. */
  readonly httpPorts?: readonly number[];
  /** Server processes, except the one of `inside`. */
  readonly pids: readonly number[];
  /** The process that does the jobs; null: a load process of its own does. */
  readonly inside: WorkerProcess | null;
  /** Throws when a server has ended. */
  expectRunning(): void;
  /** Ends all processes and removes their data. */
  close(): Promise<void>;
}
