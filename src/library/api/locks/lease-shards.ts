/**
 * The shards that know one lease. A shard learns of it just before the first write that needs it, so a renewal concerns only shards with
 * keys. A split copies a lease to the new shard, and a merge unites the copies.
 */
import { RETRY_MS } from "../../../foundation/base/backoff.ts";
import { CremaError } from "../../../foundation/base/errors.ts";
import type { ShardId } from "../../../foundation/base/ids.ts";
import { holdersOf } from "../../../foundation/sharding/shard-tree.ts";
import { faultError } from "../../../requests/contracts/promised-reply.ts";
import type { TicketName } from "../../../storage/shard/locks/lock-records.ts";
import type { LogOp } from "../../../storage/shard/log-op.ts";
import { ErrorReply, type Reply } from "../../../storage/shard/reply.ts";
import type { DataSource } from "../data-source.ts";

export class LeaseShards {
  readonly name: TicketName;
  readonly #source: DataSource;
  readonly #ttlMs: number;
  /** Whether each shard has confirmed the lease. */
  #shards = new Map<ShardId, boolean>();
  /** The number of shards in the layout to which `#shards` refers. */
  #count: number;

  constructor(source: DataSource, ttlMs: number) {
    const { locks, shardMap } = source.router;
    this.name = { owner: locks.owner, id: locks.nextTicketId() };
    this.#source = source;
    this.#ttlMs = ttlMs;
    this.#count = shardMap.count;
  }

  /** Includes `shard` from now on. Returns whether it is new. */
  add(shard: ShardId): boolean {
    const shards = this.#current();
    if (shards.has(shard)) return false;
    shards.set(shard, false);
    return true;
  }

  /** Renews the lease on every shard. Resolves to false if one of them has lost it. */
  async renewAll(timeoutMs?: number): Promise<boolean> {
    const shards = [...this.#current().keys()];
    return (await Promise.all(shards.map((shard) => this.renew(shard, timeoutMs)))).every(Boolean);
  }

  async renew(shard: ShardId, timeoutMs?: number): Promise<boolean> {
    const shards = this.#current();
    const opens = shards.get(shard) !== true;
    const command = { type: "renew-lease", ...this.name, ttlMs: this.#ttlMs, opens } as const;
    const isLive = (await this.#send(shard, command, timeoutMs)) === 1;
    if (isLive) shards.set(shard, true);
    return isLive;
  }

  /** Ends the lease on every shard, and resolves when none has a key of it. */
  async endAll(): Promise<void> {
    for (let before = Number.POSITIVE_INFINITY; ;) {
      const ending = [...this.#current().keys()].map((shard) =>
        this.#send(shard, { type: "end-lease", ...this.name }),
      );
      const left = (await Promise.all(ending)).reduce<number>((sum, count) => sum + Number(count), 0);
      if (left === 0) return;
      // Transactions have locked the remaining keys.
      if (left >= before) await this.#source.router.locks.pause(RETRY_MS.urgent);
      before = left;
    }
  }

  #current(): Map<ShardId, boolean> {
    const { count } = this.#source.router.shardMap;
    if (count === this.#count) return this.#shards;
    const shards = new Map<ShardId, boolean>();
    for (const [former, isConfirmed] of this.#shards)
      for (const shard of holdersOf(former, this.#count, count))
        shards.set(shard, isConfirmed || shards.get(shard) === true);
    this.#shards = shards;
    this.#count = count;
    return shards;
  }

  #send(shard: ShardId, command: LogOp, timeoutMs = this.#source.cache.requestTimeoutMs): Promise<Reply> {
    return new Promise((resolve, reject) =>
      this.#source.cache.requests.write(shard, command, timeoutMs, {
        reply: (reply) => (reply instanceof ErrorReply ? reject(errorOf(shard, reply)) : resolve(reply)),
        fail: reject,
      }),
    );
  }
}

function errorOf(shard: ShardId, fault: ErrorReply): CremaError {
  if (fault.code !== "shard-full") return faultError(fault);
  const message = `shard ${shard} has reached its limit of leases`;
  return new CremaError("CREMA_CAPACITY", message, { retryable: true, retryAfterMs: 1_000 });
}
