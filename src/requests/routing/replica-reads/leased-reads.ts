/**
 * Linearizable reads that the replica on this node answers at once under its lease. They do not enter the lane, where they would wait for
 * the writes of other callers. A read that cannot be answered here has no effect, and its caller sends it through the lane.
 * @see docs/decisions/0076-read-leases.md
 */

import type { ArgumentBytes, ArgumentEncoder } from "../../../foundation/base/argument-bytes.ts";
import type { ShardId } from "../../../foundation/base/ids.ts";
import { ByteWriter } from "../../../foundation/encoding/byte-writer.ts";
import type { Clock } from "../../../foundation/ports/clock.ts";
import type { CacheMachine } from "../../../storage/shard/cache-machine.ts";
import type { Query } from "../../../storage/shard/query.ts";
import type { Reply } from "../../../storage/shard/reply.ts";
import type { LocalStringSink } from "../../../storage/shard/shard-api.ts";
import { readQuery } from "../../../storage/shard-codec/query-codec.ts";
import type { LeasedByteReads } from "../../contracts/request-api.ts";
import { isKeyRead } from "../../replica/batched-requests.ts";
import { acceptingPacked, stringsQuery } from "../../replica/confirmed-reads.ts";
import type { LeasedReplica } from "../../replica/leases/leased-replica.ts";
import type { Replicas } from "../../replica/shard-service.ts";
import type { Lanes } from "../lanes.ts";

/**
 * A program that awaits reads in a loop never returns to the event loop while they are answered at once, and its node would receive no
 * writes. After this many reads in one turn, the next goes through the lane.
 */
const READS_PER_TURN_MAX = 4_096;

export class LeasedReads implements LeasedByteReads {
  readonly #shards: Replicas;
  readonly #lanes: Lanes;
  readonly #counters: { reads: number; leasedReads: number };
  readonly #writer = new ByteWriter(256);
  readonly #clock: Clock;
  #recentReads = 0;

  constructor(
    shards: Replicas,
    lanes: Lanes,
    clock: Clock,
    counters: { reads: number; leasedReads: number },
  ) {
    this.#shards = shards;
    this.#lanes = lanes;
    this.#clock = clock;
    this.#counters = counters;
  }

  /** @see ShardApi.readLeased */
  read(shard: ShardId, query: Query, followsWrites: boolean): Reply | undefined {
    const replica = isKeyRead(query) ? this.#shards.leased(shard) : undefined;
    const cache = replica && this.#open(shard, replica);
    if (replica === undefined || cache === undefined) return undefined;
    if (followsWrites && (this.#mustYield() || this.#lanes.of(shard).mayChange(query, cache)))
      return undefined;
    const reply = replica.answer(query, cache);
    if (reply !== undefined) this.#count(shard, query);
    return reply;
  }

  readEncoded(shard: ShardId, encode: ArgumentEncoder, args: ArgumentBytes): Reply | undefined {
    this.#writer.reset();
    return encode(args, this.#writer)
      ? this.read(shard, acceptingPacked(readQuery(this.#writer.reader(0))), false)
      : undefined;
  }

  readStrings(shard: ShardId, args: ArgumentBytes, to: LocalStringSink): boolean {
    const replica = this.#shards.leased(shard);
    const cache = replica && this.#open(shard, replica);
    if (replica === undefined || cache === undefined) return false;
    if (!replica.readStrings(args, cache, to)) return false;
    const needsKeys = this.#shards.sample !== null || this.#shards.reportsLocalReads();
    this.#count(shard, needsKeys ? stringsQuery(args) : null);
    return true;
  }

  /** During a split or merge, the shard must first confirm the layout by which this node routes. */
  #open(shard: ShardId, replica: LeasedReplica): CacheMachine | undefined {
    return this.#lanes.handover.admits(this.#lanes.of(shard)) ? replica.open() : undefined;
  }

  /** Counts a read, and returns whether this turn has had too many. The reset is scheduled at half the limit, so most turns need no callback. */
  #mustYield(): boolean {
    if (++this.#recentReads === READS_PER_TURN_MAX / 2)
      this.#clock.defer(() => {
        this.#recentReads = 0;
      });
    return this.#recentReads > READS_PER_TURN_MAX;
  }

  #count(shard: ShardId, query: Query | null): void {
    this.#counters.reads++;
    this.#counters.leasedReads++;
    if (query === null) return;
    this.#shards.sample?.noteQuery(query);
    this.#shards.onLocalRead?.(shard, query);
  }
}
