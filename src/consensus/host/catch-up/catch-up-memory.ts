/**
 * The memory that a node gives to replicas that catch up: for the entries that they lack, and for the former values that a snapshot
 * still has to send. It is a part of what the manual's rule adds to the memory limit. @see docs/guides/deploying.md
 */
import type { HostOptions } from "../options.ts";

/** The share of the limit that is available even on a full node. */
const LIMIT_SHARE = 1 / 5;
/** The share of the unused limit that is available in addition. The data may grow into the rest meanwhile. */
const FREE_SHARE = 1 / 3;
/** Any copy may use this multiple of the usual log, so that a small shard with many writes is rarely slowed. */
const LOG_FACTOR = 4;
/** A snapshot is cheaper than a log of more than this share of the shard. */
const REACH_SHARE_MAX = 1 / 2;

/** The accounted bytes of all replicas of a node, and their limit, which may be infinite. */
export interface DataUsage {
  readonly heldBytes: number;
  readonly limitBytes: number;
}

export class CatchUpMemory {
  /** Returns the current usage. The node sets it once it knows its limits. */
  usage: () => DataUsage = () => ({ heldBytes: 0, limitBytes: Number.POSITIVE_INFINITY });
  readonly #bytesMin: number;

  constructor({ logBytesMax }: Pick<HostOptions, "logBytesMax">) {
    this.#bytesMin = LOG_FACTOR * logBytesMax;
  }

  /** Returns how much may be written to a shard of `shardBytes` while it is copied. */
  budgetFor(shardBytes: number): number {
    return Math.max(this.#bytesMin, shardBytes * Math.min(1, this.#sparePerHeldByte));
  }

  /** Returns how far a member of such a shard may lag before its entries are dropped. */
  reachFor(shardBytes: number): number {
    return shardBytes * Math.min(REACH_SHARE_MAX, this.#sparePerHeldByte);
  }

  /** Returns how many bytes of entries the node may buffer while it receives snapshots of `arrivingBytes` in all. */
  bufferBytesMax(arrivingBytes: number): number {
    const { heldBytes, limitBytes } = this.usage();
    return Math.max(this.#bytesMin, spareBytes(heldBytes + arrivingBytes, limitBytes));
  }

  /** Returns whether a replica of `oldBytes` can stay while the node receives snapshots of `arrivingBytes` in all. */
  canKeep(oldBytes: number, arrivingBytes: number): boolean {
    const { heldBytes, limitBytes } = this.usage();
    return (
      LOG_FACTOR * oldBytes <= this.#bytesMin || heldBytes + arrivingBytes <= limitBytes + this.#bytesMin
    );
  }

  get #sparePerHeldByte(): number {
    const { heldBytes, limitBytes } = this.usage();
    return spareBytes(heldBytes, limitBytes) / Math.max(1, heldBytes);
  }
}

function spareBytes(heldBytes: number, limitBytes: number): number {
  return LIMIT_SHARE * limitBytes + FREE_SHARE * Math.max(0, limitBytes - heldBytes);
}
