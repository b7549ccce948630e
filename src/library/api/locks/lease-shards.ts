/**
 * The shards that know one lease. A shard learns of it just before the first write that needs it, and is left out once it reports that it has
 * no keys. A split copies a lease to the new shard, and a merge unites the copies.
 */
import { RETRY_MS } from "../../../foundation/base/backoff.ts";
import { CremaError } from "../../../foundation/base/errors.ts";
import type { ShardId } from "../../../foundation/base/ids.ts";
import { holdersOf } from "../../../foundation/sharding/shard-tree.ts";
import { faultError } from "../../../requests/contracts/promised-reply.ts";
import { LEASE_STATE } from "../../../storage/shard/locks/lease-records.ts";
import type { TicketName } from "../../../storage/shard/locks/lock-records.ts";
import type { LogOp } from "../../../storage/shard/log-op.ts";
import { ErrorReply, type Reply } from "../../../storage/shard/reply.ts";
import type { DataSource } from "../data-source.ts";
import { sendRenewal } from "./renewal.ts";

export class LeaseShards {
  readonly name: TicketName;
  readonly #source: DataSource;
  readonly #ttlMs: number;
  /** Whether each shard has confirmed the lease. */
  #shards = new Map<ShardId, boolean>();
  /** The number of shards in the layout to which `#shards` refers. */
  #count: number;
  /** The number of writes of each key that have no known outcome. */
  readonly #writes = new Map<string, number>();
  /** The shards to which no write has been on its way since the latest round began. */
  #idle = new Set<ShardId>();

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
    this.#idle.delete(shard);
    if (shards.has(shard)) return false;
    shards.set(shard, false);
    return true;
  }

  /** Keeps the shard of `key` while a write may still attach the key. `change` is 1 when the write begins, and -1 when it has an outcome. */
  countWrite(key: string, change: number): void {
    const count = (this.#writes.get(key) ?? 0) + change;
    if (count === 0) this.#writes.delete(key);
    else this.#writes.set(key, count);
  }

  /** Sends the lease to its first shard, or to the heirs of that. */
  async open(timeoutMs?: number): Promise<void> {
    await Promise.all([...this.#current().keys()].map((shard) => this.renew(shard, timeoutMs)));
  }

  /** Renews the lease on every shard, and forgets all but the last of those without keys. Resolves to false if a shard has lost the lease. */
  async renewAll(): Promise<boolean> {
    const known = this.#current();
    const shards = [...known.keys()];
    const idle = new Set(shards);
    for (const key of this.#writes.keys()) idle.delete(this.#source.router.shardOf(key));
    this.#idle = idle;
    const states = await Promise.all(shards.map((shard) => this.#renewShared(known, shard)));
    // Only the latest round learns of new writes.
    if (this.#idle === idle && this.#current() === known)
      for (const [at, shard] of shards.entries())
        if (states[at] === LEASE_STATE.empty && idle.has(shard) && known.size > 1) known.delete(shard);
    return !states.includes(LEASE_STATE.ended);
  }

  async #renewShared(known: Map<ShardId, boolean>, shard: ShardId): Promise<Reply> {
    const { name } = this;
    const renewal = { id: name.id, ttlMs: this.#ttlMs, opens: known.get(shard) !== true, isLock: false };
    const count = this.#count;
    const sendInLane = async (): Promise<Reply> => {
      // The shards may have split or merged since the round began.
      const heirs = holdersOf(shard, count, this.#source.router.shardMap.count);
      const areLive = await Promise.all(heirs.map((heir) => this.renew(heir)));
      return areLive.every(Boolean) ? LEASE_STATE.live : LEASE_STATE.ended;
    };
    const state = await sendRenewal(this.#source, shard, renewal, sendInLane);
    if (state instanceof ErrorReply) throw errorOf(shard, state);
    if (state !== LEASE_STATE.ended) known.set(shard, true);
    return state;
  }

  /** Renews the lease on one shard, in order with the writes of the process. Resolves to false if the shard has lost the lease. */
  async renew(shard: ShardId, timeoutMs?: number): Promise<boolean> {
    const shards = this.#current();
    const opens = shards.get(shard) !== true;
    const command = { type: "renew-lease", ...this.name, ttlMs: this.#ttlMs, opens } as const;
    const isLive = (await this.#send(shard, command, timeoutMs)) === LEASE_STATE.live;
    if (isLive && shards.has(shard)) shards.set(shard, true);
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
