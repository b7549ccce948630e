/**
 * Bounds what a node holds for the consumers that copy its shards: the former values of their snapshots in memory, and their spilled
 * frames on disk. A consumer that is faster than the writers stays within both. A slower one loses its copy, unless it may pace them.
 * @see docs/decisions/0055-change-stream.md
 */
import { PacedCopy } from "../../../consensus/host/catch-up/credit-source.ts";
import type { Member } from "../../../fleet/member/member.ts";
import type { ShardId } from "../../../foundation/base/ids.ts";
import type { ServedConsumer, ServedConsumers } from "./served-consumers.ts";
import type { ServedSnapshot } from "./served-snapshot.ts";

/** Spilled frames may take this multiple of the node's data and backlog. */
const SPILL_FACTOR = 4;
/** Writers are paced from these shares of the limits on. */
const PACED_SHARE = Object.freeze({ formerValues: 2 / 3, spill: 1 / 2 });
/** At this ratio, a snapshot frees former values about as fast as writers add them. */
const CREDIT_PER_SENT_BYTE = 1 / 4;

export interface BudgetDeps {
  readonly consumers: ServedConsumers;
  readonly memory: Member["groups"]["memory"];
  /** Returns the accounted size of all replicas of the node. */
  readonly heldBytes: () => number;
  readonly backlogBytes: number;
  readonly log: Member["log"];
}

export class CopyBudget {
  readonly #deps: BudgetDeps;
  #formerBytesMax = 0;
  #spilledBytesMax = 0;

  constructor(deps: BudgetDeps) {
    this.#deps = deps;
  }

  get spilledBytes(): number {
    let bytes = 0;
    for (const { spills } of this.#deps.consumers.values())
      for (const { queue } of spills.values()) bytes += queue.bytes;
    return bytes;
  }

  /** Returns the account by which `snapshot` paces the writers of its shard. */
  paceOf(snapshot: ServedSnapshot): PacedCopy {
    this.#updateLimits();
    const credit = (): number =>
      Math.min(
        PACED_SHARE.formerValues * this.#formerBytesMax - this.#formerBytes,
        PACED_SHARE.spill * this.#spilledBytesMax - this.spilledBytes,
      );
    return new (class extends PacedCopy {
      get creditBytes(): number {
        return credit();
      }

      get earnedBytes(): number {
        return CREDIT_PER_SENT_BYTE * snapshot.sentBytes;
      }
    })();
  }

  /** Abandons the most expensive copies while a limit is exceeded. Call it about once a second. */
  enforce(): void {
    if (this.#formerBytes + this.spilledBytes === 0) return;
    this.#updateLimits();
    while (this.#formerBytes > this.#formerBytesMax)
      this.#abandonLargest("memory", ({ snapshots }, shard) => snapshots.get(shard)?.snapshot.formerBytes);
    while (this.spilledBytes > this.#spilledBytesMax)
      this.#abandonLargest("temporary files", ({ spills }, shard) => spills.get(shard)?.queue.bytes);
  }

  /** Frees what `consumer` holds of `shard`, which it then has to copy again. */
  abandon(consumer: ServedConsumer, shard: ShardId, reason: string): void {
    consumer.endCopy(shard);
    this.#deps.log(
      "warn",
      `abandoned a copy of shard ${shard} for a backup, replica or change feed: ${reason}`,
    );
  }

  get #formerBytes(): number {
    let bytes = 0;
    for (const { snapshots } of this.#deps.consumers.values())
      for (const { snapshot } of snapshots.values()) bytes += snapshot.formerBytes;
    return bytes;
  }

  #updateLimits(): void {
    const { memory, backlogBytes } = this.#deps;
    const heldBytes = this.#deps.heldBytes();
    this.#formerBytesMax = memory.budgetFor(heldBytes) / PACED_SHARE.formerValues;
    this.#spilledBytesMax = SPILL_FACTOR * (heldBytes + backlogBytes);
  }

  #abandonLargest(
    limit: string,
    bytesOf: (consumer: ServedConsumer, shard: ShardId) => number | undefined,
  ): void {
    const { consumer, shard } = [...this.#deps.consumers.values()]
      .flatMap((each) =>
        [...each.snapshots.keys(), ...each.spills.keys()].map((id) => ({
          consumer: each,
          shard: id,
          bytes: bytesOf(each, id) ?? 0,
        })),
      )
      .reduce((largest, copy) => (copy.bytes > largest.bytes ? copy : largest));
    const advice = "check the receiver, its network and --snapshot-bandwidth";
    this.abandon(
      consumer,
      shard,
      `it is slower than the writes, and has reached the limit of ${limit}; ${advice}`,
    );
  }
}
