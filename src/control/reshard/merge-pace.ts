/**
 * Keeps the writers of a merging child from outrunning its copy. The copy would otherwise lose its place in the backlog of changes, and
 * begin again for as long as the writes last. A short lag also keeps the final step short, during which requests wait.
 * @see docs/decisions/0079-catching-up.md
 */
import { PacedCopy } from "../../consensus/host/catch-up/credit-source.ts";
import type { ChangeLog } from "../../streams/changes/stream/change-log.ts";

/** All shards of a node share the backlog. One child may lag by this part of it, or by less if there are many. */
const BACKLOG_PARTS_MIN = 16;
/** The lag is measured in whole segments of the backlog, so a lower limit would slow writers without need. */
const LAG_BYTES_MIN = 512 * 1024;
/** Half of a step may be keys that have not changed. The lag shrinks if writers add less than the other half. */
const CREDIT_PER_SENT_BYTE = 1 / 2;

export class MergePace extends PacedCopy {
  override readonly cause = "merge";
  earnedBytes = 0;
  /** The parent has the changes in `log` up to `sequence`. It is null before the first step. */
  position: { readonly log: ChangeLog; readonly sequence: number } | null = null;
  readonly #lagBytesMax: number;

  constructor(backlogBytes: number, shardCount: number) {
    super();
    this.#lagBytesMax = Math.max(LAG_BYTES_MIN, backlogBytes / Math.max(BACKLOG_PARTS_MIN, 2 * shardCount));
  }

  get creditBytes(): number {
    return this.#lagBytesMax - (this.position?.log.bytesAfter(this.position.sequence) ?? 0);
  }

  /** Records that the parent has stored a batch of `bytes`. */
  sent(bytes: number): void {
    this.earnedBytes += CREDIT_PER_SENT_BYTE * bytes;
  }
}
