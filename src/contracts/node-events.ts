import type { Address } from "../base/address.ts";
import type { ClusterId, GroupId, NodeId, ShardId } from "../base/ids.ts";

export class NodeEvents {
  readonly #listeners = new Set<(event: NodeEvent) => void>();
  readonly #onListenerFailure: (error: unknown) => void;
  emitted = 0;

  constructor(onListenerFailure: (error: unknown) => void) {
    this.#onListenerFailure = onListenerFailure;
  }

  add(listener: (event: NodeEvent) => void): () => void {
    this.#listeners.add(listener);
    return () => {
      this.#listeners.delete(listener);
    };
  }

  emit(event: NodeEvent): void {
    this.emitted++;
    for (const listener of [...this.#listeners]) {
      try {
        listener(event);
      } catch (error) {
        this.#listeners.delete(listener);
        this.#onListenerFailure(error);
      }
    }
  }

  clear(): void {
    this.#listeners.clear();
  }
}

/** A member that is needed and does not answer. */
export interface MissingMember {
  readonly nodeId: NodeId;
  /** null: nobody remembers it. */
  readonly address: Address | null;
}

export type NodeEvent =
  | {
      readonly type: "member-joined" | "member-suspected" | "member-died" | "member-left";
      readonly nodeId: NodeId;
      readonly address: Address;
      /** It does not answer, and had handed over what it led: so does a node that stops in order. Else absent. */
      readonly handedOver?: true;
    }
  | {
      readonly type: "leader-changed";
      readonly group: GroupId;
      readonly leader: NodeId | null;
      readonly term: number;
    }
  | {
      readonly type: "configuration-changed";
      readonly group: GroupId;
      readonly voters: readonly NodeId[];
      readonly votersOutgoing: readonly NodeId[];
      readonly learners: readonly NodeId[];
    }
  | { readonly type: "map-changed"; readonly version: number }
  /** The voters of a shard have changed from one stable set to another: told once, on every node. */
  | {
      readonly type: "shard-moved";
      readonly shard: ShardId;
      readonly from: readonly NodeId[];
      readonly to: readonly NodeId[];
    }
  | { readonly type: "founded" | "joined"; readonly clusterId: ClusterId }
  /** A new, empty cluster was founded by nodes that were given seeds: where somebody may expect an older one with data. */
  | { readonly type: "cold-start"; readonly clusterId: ClusterId }
  | { readonly type: "seed-unreachable" | "seed-reachable"; readonly seed: Address; readonly reason: string }
  /** The machine of this node has another address, and the others are told. */
  | { readonly type: "address-changed"; readonly address: Address; readonly previous: Address }
  /** A firewall, perhaps: one of the two protocols of the cluster port does not pass between this node and others; or does again. */
  | {
      readonly type: "port-blocked" | "port-open";
      readonly protocol: "udp" | "tcp";
      readonly reason: string;
    }
  | { readonly type: "cluster-conflict"; readonly address: Address; readonly clusterId: ClusterId }
  /** This node holds as much as it may; or again much less. Both over all its replicas. */
  | {
      readonly type: "capacity-reached" | "capacity-left";
      readonly bytes: number;
      readonly entries: number;
    }
  /** Writes that add something will be refused before long: `usedShare` (0 .. 1) of what this node may hold is in use. */
  | {
      readonly type: "capacity-near";
      readonly bytes: number;
      readonly entries: number;
      readonly usedShare: number;
    }
  /** The disk is full or nearly so, confirms nothing, or does again what it should (`reason`, for people). */
  | { readonly type: "disk-full" | "disk-stalled" | "disk-recovered"; readonly reason: string }
  /** The replica on this node cannot apply the log entry at `index`, and serves nothing. */
  | {
      readonly type: "shard-quarantined";
      readonly shard: ShardId;
      readonly index: number;
      readonly reason: string;
    }
  /** The quarantine at `index` is over on this node. */
  | { readonly type: "shard-resumed"; readonly shard: ShardId; readonly index: number }
  /** What the store had kept of a group was damaged: a leader fills it again. */
  | { readonly type: "store-damaged"; readonly group: GroupId; readonly reason: string }
  | {
      readonly type: "checkpoint-taken";
      readonly group: GroupId;
      readonly index: number;
      readonly bytes: number;
      readonly durationMs: number;
    }
  /** Groups have had no leader for longer than an election takes: nobody can write to the keys of `shards`. Told once, and again for more of them. */
  | {
      readonly type: "outage";
      readonly shards: readonly ShardId[];
      /** The system group, too: nobody can join, leave or be replaced. */
      readonly system: boolean;
      /** Of the wall clock, in milliseconds. */
      readonly sinceWallMs: number;
      /** Members without whom there is no majority. Empty: enough of them answer. */
      readonly missing: readonly MissingMember[];
      /** What to do, for people. */
      readonly advice: string;
    }
  /** All of them have had leaders again for a while. */
  | {
      readonly type: "outage-over";
      readonly shards: readonly ShardId[];
      readonly system: boolean;
      readonly lastedMs: number;
      /** Of this node's clients, because nobody led the shard. */
      readonly requestsFailed: number;
    }
  /** `reason`: for people. Absent from a node of release 0.1. */
  | { readonly type: "not-ready"; readonly reason?: string }
  | { readonly type: "leaving" | "stopping" | "ready" };

/** How much a line for people matters. */
export type LogLevel = "debug" | "info" | "warn" | "error";
