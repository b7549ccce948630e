import type { VersionGate } from "../../foundation/base/cluster-version.ts";
import type { ShardId } from "../../foundation/base/ids.ts";
import type { HashModulo } from "../../foundation/sharding/shard-map.ts";
import type { ShardCommands } from "../../storage/shard/execution/command-table.ts";
import type { LaneDeps } from "./lane-deps.ts";
import type { KnownLayout } from "./splits/routing-layout.ts";

/** The parts of a node or client that the router uses. */
export interface RouterDeps extends Omit<LaneDeps, "batching" | "counters" | "finish" | "reply"> {
  /** Runs `work` once at the end of this turn, if possible before the turn's messages leave. */
  beforeSending(work: () => void): void;
  /** Returns the time by which requests may exceed their deadlines at `nowMs`, because a long entry has delayed them. A client cannot tell. */
  graceMs?(nowMs: number): number;
  /** Marks the router of a `CremaClient`. */
  readonly isClient?: true;
  /** The cluster version, on a member. */
  readonly version?: VersionGate;
  readonly commands: ShardCommands;
  /** Returns the shard layout, or null until the cluster map is known. */
  layout(): KnownLayout | null;
  /** Returns why there is no layout, if more can be said than that the node has not joined. */
  whyNoLayout?(): string | undefined;
  readonly hashModulo: HashModulo;
  /** Reports that a request failed because `shard` had no leader or quorum, or did not respond in time. */
  undecided(shard: ShardId): void;
  /** Reports that a shard refused a key, has split or has merged, so {@link layout} may be outdated. */
  misplaced?(): void;
  /** The budget for requests and replies in transit. A client has none. @see TransitBudget */
  readonly transit?: {
    readonly freeReplyBytes: number;
    backedUpMs: number;
    noteStored(identity: object, isStored: () => boolean): void;
  };
}
