/** The cluster information that the Sentinel server needs. */

/** A node, or all workers of a machine, as Sentinel clients see it. */
export interface SentinelNode {
  /** The id of the node or the machine. */
  readonly id: string;
  readonly host: string;
  readonly respPort: number;
  /** The Sentinel port, or 0 if the node has none. */
  readonly sentinelPort: number;
  readonly isSelf: boolean;
  /** Present if clients in this zone should prefer the node, which they do with read leases. */
  readonly zone?: string;
}

/** A member with a Sentinel port, whatever its state. */
export interface KnownSentinel extends SentinelNode {
  /** The `run_id` in the member's `INFO`, or empty if its release does not report it. */
  readonly runId: string;
  /** Whether the member is unreachable or about to close. */
  readonly isDown: boolean;
  /** The time since the member was last known to be up. */
  readonly silentMs: number;
}

export interface SentinelView {
  /** The nodes that may be named as the primary. */
  readonly primaries: readonly KnownSentinel[];
  /** The other sentinels that clients should know. */
  readonly sentinels: readonly SentinelNode[];
  /** All sentinels, this one included. As in Redis, one that is down stays: clients compute quorums from their number. */
  readonly known: readonly KnownSentinel[];
}

export interface SentinelApi {
  /** Reports this node's port and state to the members that lack them, and returns the current view. Call it several times a second. */
  refresh(port: number, isReady: boolean, runId: string): SentinelView;
}
