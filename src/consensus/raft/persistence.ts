/**
 * Tracks what is durable, what is being written, and what has to be written next. Writes are confirmed later
 * and in order, and the log may change meanwhile. So each open write remembers how much of what it wrote is
 * still in the log.
 */
import { assert, brokenInvariant } from "../../foundation/base/assert.ts";
import type { LogIndex } from "../../foundation/base/ids.ts";
import type { RaftLog } from "./log.ts";
import type { SnapshotMetadata } from "./messages.ts";
import type { HardState, PersistRequest } from "./ready.ts";

interface OpenRequest {
  readonly receipt: number;
  /** Its confirmation makes the log durable up to here. Lowered if the log is truncated meanwhile. */
  coversTo: LogIndex;
}

/** Invariants: `stableIndex <= requestedIndex <= log.lastIndex`; receipts count 1, 2, 3, ... without gaps. */
export class Persistence {
  readonly #log: RaftLog;
  /** The entries up to here are durable, and are the ones that the log holds. Only this class sets it. */
  stableIndex: LogIndex;
  #requestedIndex: LogIndex;
  #lastReceipt = 0;
  #confirmedReceipt = 0;
  /** The last write that held more than a commit index. Promises wait for it. */
  #lastPromisedReceipt = 0;
  #open: OpenRequest[] = [];
  #voteChanged = false;
  #commitChanged = false;
  #commitDue = false;
  #snapshot: SnapshotMetadata | null = null;

  /** All of `log` is durable already. */
  constructor(log: RaftLog) {
    this.#log = log;
    this.stableIndex = log.lastIndex;
    this.#requestedIndex = log.lastIndex;
  }

  /** Whether a write is due. A new commit index alone waits for other changes, or for {@link commitIsDue}. */
  get due(): boolean {
    return this.#promisesDue || (this.#commitChanged && this.#commitDue);
  }

  /**
   * The receipt that a promise about the current term, vote and log must wait for; 0 if all of it is durable.
   * Nobody is promised a commit index.
   */
  get receiptToAwait(): number {
    if (this.#promisesDue) return this.#lastReceipt + 1;
    return this.#lastPromisedReceipt > this.#confirmedReceipt ? this.#lastPromisedReceipt : 0;
  }

  get #promisesDue(): boolean {
    return this.#voteChanged || this.#snapshot !== null || this.#requestedIndex < this.#log.lastIndex;
  }

  /** Term or vote changed. */
  voteChanged(): void {
    this.#voteChanged = true;
  }

  commitChanged(): void {
    this.#commitChanged = true;
  }

  /** A new commit index has waited long enough for other changes. */
  commitIsDue(): void {
    if (this.#commitChanged) this.#commitDue = true;
  }

  /**
   * The log lost its entries at and above `index`. Confirmations of open writes no longer cover that part,
   * even if an entry with the same index and term returns later.
   */
  truncatedFrom(index: LogIndex, before: LogIndex): void {
    assert(before + 1 === index, "a truncation names the index it keeps", { index, before });
    if (this.stableIndex > before) this.stableIndex = before;
    if (this.#requestedIndex > before) this.#requestedIndex = before;
    for (const request of this.#open) if (request.coversTo > before) request.coversTo = before;
  }

  /** The log was replaced by `snapshot`. Nothing below it needs to be written any more. */
  snapshotInstalled(snapshot: SnapshotMetadata, nothing: LogIndex): void {
    this.#snapshot = snapshot;
    this.stableIndex = snapshot.index;
    this.#requestedIndex = snapshot.index;
    for (const request of this.#open) request.coversTo = nothing;
  }

  /** What has to be written now, if anything. Each item is returned once. */
  request(hardState: () => HardState): PersistRequest | null {
    const hasPromises = this.#promisesDue;
    if (!hasPromises && !(this.#commitChanged && this.#commitDue)) return null;
    const log = this.#log;
    const receipt = this.#lastReceipt + 1;
    if (hasPromises) this.#lastPromisedReceipt = receipt;
    const entries = log.slice(this.#requestedIndex + 1, log.lastIndex, Number.POSITIVE_INFINITY);
    const request: PersistRequest = {
      receipt,
      hardState: this.#voteChanged || this.#commitChanged ? hardState() : null,
      entries,
      snapshot: this.#snapshot,
    };
    this.#lastReceipt = receipt;
    this.#requestedIndex = log.lastIndex;
    this.#open.push({ receipt, coversTo: log.lastIndex });
    this.#voteChanged = false;
    this.#commitChanged = false;
    this.#commitDue = false;
    this.#snapshot = null;
    return request;
  }

  /** The store confirmed everything up to `receipt`. */
  confirm(receipt: number): void {
    if (receipt > this.#lastReceipt)
      throw brokenInvariant("only what was requested is confirmed", { receipt });
    if (receipt <= this.#confirmedReceipt) return;
    this.#confirmedReceipt = receipt;
    while (this.#open.length > 0) {
      const oldest = this.#open[0] as OpenRequest;
      if (oldest.receipt > receipt) return;
      if (oldest.coversTo > this.stableIndex) this.stableIndex = oldest.coversTo;
      this.#open.shift();
    }
  }
}
