import type { SlowCause } from "../../fleet/cluster/cluster-map.ts";
import type { DiscardedWrites } from "../../fleet/cluster/settings/discard-reports.ts";
import type { Address } from "../../foundation/base/address.ts";
import type { ClusterId, GroupId, NodeId, ShardId } from "../../foundation/base/ids.ts";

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

/** An unresponsive member that a majority needs. */
export interface MissingMember {
  readonly nodeId: NodeId;
  /** null if the address is unknown. */
  readonly address: Address | null;
  /** Only of a worker: the id of its machine. */
  readonly machine?: string;
}

/** What an event about a worker means for its machine. */
export interface EventMachine {
  readonly id: string;
  /** The address of its first worker. */
  readonly address: Address;
  /** The number of the worker, from 1. */
  readonly worker: number;
  /** `machine`: it happened to the whole machine. `worker`: to this worker alone. `detail`: a step that is not news by itself. */
  readonly scope: "machine" | "worker" | "detail";
}

/** An event of a node. @see docs/reference/events.md */
export type NodeEvent =
  | {
      readonly type: "member-joined" | "member-suspected" | "member-died" | "member-left";
      readonly nodeId: NodeId;
      readonly address: Address;
      /** Present if the member transferred its leaderships before it went silent, as in a graceful stop. */
      readonly handedOver?: true;
      /** Present if the member is a worker. */
      readonly machine?: EventMachine;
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
  /** A shard has a new stable set of voters. Emitted once on every node. */
  | {
      readonly type: "shard-moved";
      readonly shard: ShardId;
      readonly from: readonly NodeId[];
      readonly to: readonly NodeId[];
    }
  /** The cluster begins to split its shards, or has raised the target of a split. */
  | { readonly type: "split-started"; readonly target: number }
  /** The cluster has `shardCount` shards now. The split continues until it has `target`. */
  | { readonly type: "shards-doubled"; readonly shardCount: number; readonly target: number }
  /** All shards of a split serve, or the rest of the split was cancelled. */
  | { readonly type: "split-completed"; readonly shardCount: number }
  /** The cluster begins to merge its shards, or has lowered the target of a merge. */
  | { readonly type: "merge-started"; readonly target: number }
  /** The cluster has `shardCount` shards now. The merge continues until it has `target`. */
  | { readonly type: "shards-halved"; readonly shardCount: number; readonly target: number }
  /** A merge has reached its target, or its rest was cancelled. */
  | { readonly type: "merge-completed"; readonly shardCount: number }
  | { readonly type: "founded" | "joined"; readonly clusterId: ClusterId }
  /** Nodes with seeds founded a new, empty cluster, where an older one with data may have been expected. */
  | { readonly type: "cold-start"; readonly clusterId: ClusterId }
  | { readonly type: "seed-unreachable" | "seed-reachable"; readonly seed: Address; readonly reason: string }
  /** The machine has a new address, which the node announces. */
  | { readonly type: "address-changed"; readonly address: Address; readonly previous: Address }
  /** UDP or TCP on the cluster port is blocked between this node and others, or passes again. */
  | {
      readonly type: "port-blocked" | "port-open";
      readonly protocol: "udp" | "tcp";
      readonly reason: string;
    }
  | { readonly type: "cluster-conflict"; readonly address: Address; readonly clusterId: ClusterId }
  /** The node has reached its limits, or is well below them again. The counts cover all its replicas. */
  | {
      readonly type: "capacity-reached" | "capacity-left";
      readonly bytes: number;
      readonly entries: number;
    }
  /** Writes that add data will soon be refused. `usedShare` (0 to 1) is the used share of the limit. */
  | {
      readonly type: "capacity-near";
      readonly bytes: number;
      readonly entries: number;
      readonly usedShare: number;
    }
  /** The disk is full or nearly full, confirms no writes, or works again. */
  | { readonly type: "disk-full" | "disk-stalled" | "disk-recovered"; readonly reason: string }
  /** This node responds more slowly than its peers, and transfers its leaderships to them. */
  | { readonly type: "node-slow"; readonly cause: SlowCause; readonly reason: string }
  /** This node has been fast for long enough, and takes its leaderships back. */
  | { readonly type: "node-responsive" }
  /** The replica on this node cannot apply the log entry at `index`, or differs from the majority. It serves nothing. */
  | {
      readonly type: "shard-quarantined";
      readonly shard: ShardId;
      readonly index: number;
      readonly reason: string;
    }
  /** The replica on this node differed from others at `index`. If a majority agreed, it is rebuilt. Otherwise it keeps serving. */
  | {
      readonly type: "replica-differs";
      readonly shard: ShardId;
      readonly index: number;
      readonly hasMajority: boolean;
    }
  /** The quarantine at `index` is over on this node. */
  | { readonly type: "shard-resumed"; readonly shard: ShardId; readonly index: number }
  /**
   * A shard that had lost its majority continues from the replica on this node, whose log ends at `lastIndex`. Later writes are lost. With
   * 0 no replica was left, and the shard is empty.
   */
  | { readonly type: "shard-recovered"; readonly shard: ShardId; readonly lastIndex: number }
  /** A forced recovery has superseded the state of this node, which reached further. The node rejoins under a new id. */
  | ({ readonly type: "writes-discarded" } & DiscardedWrites)
  /** The stored data of a group was damaged, and its leader restores it. */
  | { readonly type: "store-damaged"; readonly group: GroupId; readonly reason: string }
  | {
      readonly type: "checkpoint-taken";
      readonly group: GroupId;
      readonly index: number;
      readonly bytes: number;
      readonly durationMs: number;
    }
  /**
   * Groups have had no leader for longer than an election takes, so writes to `shards` fail. Emitted again if more
   * groups fail.
   */
  | {
      readonly type: "outage";
      readonly shards: readonly ShardId[];
      /** Whether the system group is affected, so that no member can join, leave or be replaced. */
      readonly system: boolean;
      /** The start of the outage, in wall-clock milliseconds. */
      readonly sinceWallMs: number;
      /** The unresponsive members that a majority needs. Empty if enough members respond. */
      readonly missing: readonly MissingMember[];
      /** Instructions for the operator. */
      readonly advice: string;
    }
  /** All groups of an outage have had leaders again for some time. */
  | {
      readonly type: "outage-over";
      readonly shards: readonly ShardId[];
      readonly system: boolean;
      readonly lastedMs: number;
      /** Requests of this node's clients that failed because of the outage. */
      readonly requestsFailed: number;
    }
  /** The node cannot serve requests. */
  | { readonly type: "not-ready"; readonly reason: string }
  | { readonly type: "leaving" | "stopping" | "ready" };

/** The severity of a log line. */
export type LogLevel = "debug" | "info" | "warn" | "error";

/** A log line, or the description of an event, in which members appear under their `name`. */
export type LogEntry = {
  readonly message: string;
  /** By id, the names that have replaced an id in `message`. */
  readonly nodes: Readonly<Record<string, string>>;
} & ({ readonly level: LogLevel } | { readonly event: NodeEvent });
