/**
 * A leader's account of one member that catches up: first by a snapshot, if it needs one, and then by the *backlog*, the entries that
 * were written meanwhile.
 *
 * Writers get a part of the budget at once, the rest in step with the snapshot, and then one byte for every two that the member takes
 * from the backlog. So the backlog stays within the budget, and is empty after at most twice the budget has been replayed.
 * @see docs/decisions/0079-catching-up.md
 */
import { CremaError } from "../../../foundation/base/errors.ts";
import type { LogIndex } from "../../../foundation/base/ids.ts";
import type { Raft } from "../../raft/raft.ts";
import type { SnapshotSource, StateMachine } from "../state-machine.ts";
import { PacedCopy, type WriteCost } from "./credit-source.ts";

/** The memory of an entry's objects, beyond the bytes that the log counts. */
const ENTRY_HEAP_BYTES = 96;
/** The share of the budget that may be written before the snapshot has made any progress. */
const ADVANCE_SHARE = 1 / 4;
/** Credit is low below this share of the budget. */
const LOW_CREDIT_SHARE = 3 / 16;
/** A snapshot is sped up while its backlog exceeds these shares of the budget and of the bytes that it has sent, together. */
const PRESSING_BACKLOG = Object.freeze({ ofBudget: 1 / 64, ofSent: 1 / 16 });
const CREDIT_PER_REPLAYED_BYTE = 1 / 2;
/** A copy is abandoned at this multiple of its budget. Only writers that are no longer slowed get that far. */
const OVERRUN_FACTOR = 3 / 2;

export type CatchUpLog = Pick<Raft, "lastIndex" | "bytesThrough">;

/** Returns a position in the memory of `log`. The difference of two positions is the memory of the entries between them. */
export function offsetOf(log: CatchUpLog, index: number): number {
  return log.bytesThrough(index) + ENTRY_HEAP_BYTES * index;
}

export interface CatchUpStart {
  readonly log: CatchUpLog;
  readonly machine: Pick<StateMachine<unknown>, "sizeBytes">;
  /** The backlog begins after this index. */
  readonly index: LogIndex;
  /** The snapshot at that index, or null if the member needs none. */
  readonly snapshot: Pick<SnapshotSource, "copiedBytes"> | null;
  readonly budgetBytes: number;
  /** @see PacedCopy.mayBeSlow */
  readonly mayBeSlow: boolean;
  /** Whether the member's previous catch-up was abandoned. */
  readonly isRetry: boolean;
}

export class CatchUp extends PacedCopy {
  /** `snapshot`: the snapshot is being sent. `buffer`: the member replays the entries that came beside it. `log`: Raft sends the rest. */
  phase: "snapshot" | "buffer" | "log";
  /** The accounted size of the snapshot, which is close to the bytes that it sends. */
  readonly snapshotBytes: number;
  sentBytes = 0;
  /** The member holds or has buffered everything up to this index, so the leader keeps only the later entries. */
  position: LogIndex;
  /** Whether writers have been slowed during this catch-up. */
  hasSlowed = false;
  ageMs = 0;
  /** The time for which the member has not responded. */
  silentMs = 0;
  #hasGivenWay = false;
  readonly #start: CatchUpStart;
  readonly #startOffset: number;
  #replayedOffset: number;
  readonly #cancellation = new AbortController();

  constructor(start: CatchUpStart) {
    super();
    this.mayBeSlow = start.mayBeSlow;
    this.#start = start;
    this.phase = start.snapshot === null ? "log" : "snapshot";
    this.snapshotBytes = start.snapshot === null ? 0 : start.machine.sizeBytes;
    this.position = start.index;
    this.#startOffset = offsetOf(start.log, start.index);
    this.#replayedOffset = this.#startOffset;
  }

  /** Aborts when the leader no longer keeps entries for this catch-up. */
  get signal(): AbortSignal {
    return this.#cancellation.signal;
  }

  get backlogBytes(): number {
    return this.#endOffset - this.#replayedOffset;
  }

  get earnedBytes(): number {
    const progress = this.phase === "snapshot" ? Math.min(1, this.sentBytes / (this.snapshotBytes + 1)) : 1;
    const replayedBytes = this.#replayedOffset - this.#startOffset;
    return (
      (1 - ADVANCE_SHARE) * this.#start.budgetBytes * progress + CREDIT_PER_REPLAYED_BYTE * replayedBytes
    );
  }

  get creditBytes(): number {
    const { budgetBytes } = this.#start;
    const grantedBytes = ADVANCE_SHARE * budgetBytes + this.earnedBytes;
    return Math.min(grantedBytes - (this.#endOffset - this.#startOffset), budgetBytes - this.#leaderBytes);
  }

  /** A short command such as EXPIRE makes the snapshot copy a whole value, and then costs far more than its entry. */
  override get costFactor(): number {
    const leaderBytes = this.#leaderBytes;
    if (leaderBytes < this.#start.budgetBytes) return 1;
    // One large collection frees nothing until it is sent whole, and must stay below the overrun nevertheless.
    return Math.max(1, (OVERRUN_FACTOR * leaderBytes) / (this.backlogBytes + 1));
  }

  get isLowOnCredit(): boolean {
    return this.creditBytes < LOW_CREDIT_SHARE * this.#start.budgetBytes;
  }

  /** Whether the snapshot should hurry. On a busy shard, each rest adds to the backlog and to the former values. */
  get isPressing(): boolean {
    const { ofBudget, ofSent } = PRESSING_BACKLOG;
    return (
      this.isLowOnCredit || this.backlogBytes > ofBudget * this.#start.budgetBytes + ofSent * this.sentBytes
    );
  }

  get isOverrun(): boolean {
    return Math.max(this.backlogBytes, this.#leaderBytes) > OVERRUN_FACTOR * this.#start.budgetBytes;
  }

  override covers(write: WriteCost): boolean {
    return this.#hasGivenWay || super.covers(write);
  }

  /** Writers have already waited in vain for a member that is tried again, so they wait only until the first of them is overdue. */
  override yields(): boolean {
    this.#hasGivenWay = this.#start.isRetry;
    return true;
  }

  /** Records that the member's log has reached `offset`. @see offsetOf */
  replayedTo(offset: number): void {
    this.#replayedOffset = Math.max(this.#replayedOffset, offset);
  }

  cancel(): void {
    this.#cancellation.abort(new CremaError("CREMA_ABORTED", "the catch-up has ended"));
  }

  get #endOffset(): number {
    return offsetOf(this.#start.log, this.#start.log.lastIndex);
  }

  /** The memory that the leader holds for this member. The former values of deleted keys take no more than they did before. */
  get #leaderBytes(): number {
    const { log, snapshot, machine } = this.#start;
    const freedBytes = Math.max(0, this.snapshotBytes - machine.sizeBytes);
    const copiedBytes = Math.max(0, (snapshot?.copiedBytes?.() ?? 0) - freedBytes);
    return copiedBytes + this.#endOffset - offsetOf(log, this.position);
  }
}
