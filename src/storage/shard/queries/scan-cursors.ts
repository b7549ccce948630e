/**
 * What a replica remembers of running scans. A scan's position is the creation revision of the last key that it looked at, so any replica can
 * continue it.
 *
 * A scan ends at the keys that were created after it began. Otherwise it might never catch up with a client that replaces keys. This end does
 * not fit into a position, so it is remembered here. A replica that does not know it, after a change of leaders, uses its newest key.
 */
import type { Keyspace } from "../../store/keyspace.ts";
import type { Reply } from "../reply.ts";

/** Positions for which the end of the scan is remembered. */
const ENDS_MAX = 4_096;
const TRANSFER_IDLE_MS = 15_000;
/** The ordered index is dropped when no range has been read for this long. */
const ORDER_IDLE_MS = 3_600_000;

/** Where the last search for a random key stopped. */
export interface RandomPosition {
  readonly keyspace: Keyspace;
  readonly database: number;
  readonly position: number;
}

export class ScanCursors {
  random: RandomPosition | null = null;
  /** Whether a range has been read since the last sweep. */
  hasUsedOrder = false;
  /** The machine time of the first sweep after that, or null without an ordered index. */
  #orderUsedAtMs: number | null = null;
  /** Collections that are being read in pieces. `usedAtMs` is machine time. @see copy-piece.ts */
  readonly transfers = new Map<string, { readonly pieces: Iterator<Reply>; readonly usedAtMs: number }>();
  /** By position: the last revision that a scan at this position returns. The most recently used one is last. */
  readonly #ends = new Map<number, number>();

  /**
   * The last revision that the scan at `position` returns. This is `revision`, the newest one, if the scan
   * starts here or started on another replica.
   */
  endOf(position: number, revision: number): number {
    return position === 0 ? revision : (this.#ends.get(position) ?? revision);
  }

  /** Notes that a scan that ends at `end` is at `position`. If there are several, all use the latest end. */
  stands(position: number, end: number): void {
    const known = this.#ends.get(position) ?? 0;
    this.#ends.delete(position);
    this.#ends.set(position, Math.max(known, end));
    if (this.#ends.size <= ENDS_MAX) return;
    for (const oldest of this.#ends.keys()) {
      this.#ends.delete(oldest);
      return;
    }
  }

  /** Drops the reference to a keyspace that has been replaced, abandoned transfers and an unused index, so that their memory is freed. Called between entries. */
  sweep({ keyspace, machineTimeMs }: { readonly keyspace: Keyspace; readonly machineTimeMs: number }): void {
    if (keyspace.order.bytes === 0) this.#orderUsedAtMs = null;
    else if (this.hasUsedOrder || this.#orderUsedAtMs === null) this.#orderUsedAtMs = machineTimeMs;
    else if (machineTimeMs - this.#orderUsedAtMs > ORDER_IDLE_MS) keyspace.order.drop();
    this.hasUsedOrder = false;
    if (this.random?.keyspace !== keyspace) this.random = null;
    if (this.transfers.size === 0) return;
    for (const [name, { usedAtMs }] of this.transfers)
      if (machineTimeMs - usedAtMs > TRANSFER_IDLE_MS) this.transfers.delete(name);
  }
}
