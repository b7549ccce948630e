import type { ShardId } from "../../foundation/base/ids.ts";
import type { HashModulo } from "../../foundation/sharding/shard-map.ts";
import type { ShardCommands } from "../../storage/shard/execution/command-table.ts";
import type { LaneDeps } from "./lane-deps.ts";
import type { KnownLayout } from "./splits/routing-layout.ts";

/** What the router asks of the rest of the node. */
export interface RouterDeps extends Omit<LaneDeps, "batching" | "counters" | "finish" | "reply"> {
  /** Runs `work` once at the end of this turn, if possible before the turn's messages leave. */
  beforeSending(work: () => void): void;
  /** Marks the router of a `CremaClient`. */
  readonly isClient?: true;
  readonly commands: ShardCommands;
  /** null until the cluster map is known. */
  layout(): KnownLayout | null;
  /** Why there is no layout, if more can be said than that the node has not joined. */
  whyNoLayout?(): string | undefined;
  readonly hashModulo: HashModulo;
  /** A request failed because nobody could decide it, or answered in time. */
  undecided(shard: ShardId): void;
  /** A shard refused a key, has split or has merged, so {@link layout} may be outdated. */
  misplaced?(): void;
  /** The budget for replies in transit. A client has none. @see TransitBudget */
  readonly transit?: {
    readonly freeReplyBytes: number;
    noteStored(identity: object, isStored: () => boolean): void;
  };
}
