/** The settings of one consumer of the change stream. */

import type { Position } from "./position.ts";
import type { PartsProgress } from "./stream-batch.ts";

export interface StreamOptions {
  /** `snapshot`: all keys, then their changes. `now`: only changes, from the moment at which `ChangeStream.opened` resolves. */
  readonly from: "snapshot" | "now" | Position;
  /** Up to 256 key prefixes as binary strings, or null for all keys. A position is valid only with the prefixes it was reached with. */
  readonly prefixes: readonly string[] | null;
  /** The policy for a shard that cannot continue from its watermark. `fail` ends the stream with `CREMA_WATCH_LAGGED`. */
  readonly onGap: "snapshot" | "skip" | "fail";
  /** Whether writes wait while this consumer is about to fall out of the backlog. */
  readonly slowsWriters: boolean;
  /** Whether the first snapshots slow the writers if they would otherwise be abandoned. Default false. @see copy-budget.ts */
  readonly pacesWriters?: boolean;
  /** Returns whether the consumer is still busy with its copy, so that nodes keep all its changes. Default: while it is not consistent. */
  readonly isCopying?: (isConsistent: boolean) => boolean;
  /** Whether an entry that exceeds the backlog is received in parts, in place of a gap. @see entry-parts.ts */
  readonly takesLargeEntries: boolean;
  /** The parts that the consumer has received up to the position `from`. They are not delivered again. */
  readonly knownParts?: readonly PartsProgress[];
  /** A batch ends with the event that reaches one of these limits. An event is never split. */
  readonly recordsMax: number;
  readonly bytesMax: number;
  /** How long a batch that is not full waits for more, from its first event; 0: not at all. */
  readonly delayMs: number;
  /** The pause between two rounds of barriers, at most 5,000. Each round that is reached gives a batch, even an empty one. */
  readonly heartbeatMs: number;
}

export const DEFAULT_STREAM_OPTIONS: StreamOptions = Object.freeze({
  from: "snapshot",
  prefixes: null,
  onGap: "snapshot",
  slowsWriters: false,
  takesLargeEntries: false,
  recordsMax: 1_000,
  bytesMax: 1024 * 1024,
  delayMs: 0,
  heartbeatMs: 1_000,
});
