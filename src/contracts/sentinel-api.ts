/** What the Sentinel server needs of the cluster. */

/** A node, or all workers of a machine, as Sentinel clients see it. */
export interface SentinelNode {
  /** The id of the node or the machine. */
  readonly id: string;
  readonly host: string;
  readonly respPort: number;
  /** 0 if it has none. */
  readonly sentinelPort: number;
  readonly isSelf: boolean;
}

export interface SentinelView {
  /** The nodes that may be named as the primary. */
  readonly primaries: readonly SentinelNode[];
  /** The other sentinels. */
  readonly sentinels: readonly SentinelNode[];
}

export interface SentinelApi {
  /** Reports this node's port and state to the members that lack them, and returns the current view. Call it several times a second. */
  refresh(port: number, isReady: boolean): SentinelView;
}
