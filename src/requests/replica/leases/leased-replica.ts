/**
 * Linearizable reads at a replica that holds a lease. Its log has every entry that may be visible anywhere, so a read is current
 * unless an entry that is not applied yet concerns its keys. Splits, merges and cross-shard transactions concern all keys.
 *
 * A read takes effect at {@link LeasedReplica.open}, which checks the lease. The caller must then read without yielding. The state cannot
 * change in between, so a pause after the check is harmless.
 * @see docs/decisions/0076-read-leases.md
 */

import { isSkipRecord } from "../../../consensus/host/quarantine/skip-record.ts";
import type { RaftGroup } from "../../../consensus/host/raft-group.ts";
import type { DataEntry } from "../../../consensus/raft/entry.ts";
import { CLOCK_RATIO_MAX } from "../../../consensus/raft/leases/lease-host.ts";
import { WireError } from "../../../foundation/encoding/wire-error.ts";
import type { CacheMachine } from "../../../storage/shard/cache-machine.ts";
import { hasReference } from "../../../storage/shard/long-strings/references.ts";
import type { Query } from "../../../storage/shard/query.ts";
import type { Reply } from "../../../storage/shard/reply.ts";
import type { StringsRead } from "../../../storage/shard/shard-api.ts";
import { decodeBatch } from "../../../storage/shard-codec/log-op-codec.ts";
import { isKeyRead } from "../batched-requests.ts";
import { answerConfirmed, cacheAt, copyConfirmed, stringsQuery } from "../confirmed-reads.ts";
import { keysReadBy, WrittenKeys } from "./written-keys.ts";

/** If the unapplied entries exceed this size, they are not searched for keys, and reads wait until all of them are applied. */
const SEARCHED_BYTES_MAX = 256 * 1024;
/** The table of written keys is rebuilt at this size, which removes the keys of applied entries. */
const KEYS_MAX = 32_768;
/** The commands whose reply depends on the time at which they run. */
const TIMED_COMMAND = /ttl$|expiretime$/i;

export class LeasedReplica {
  readonly group: RaftGroup<Reply>;
  /**
   * The keys that the unapplied entries up to `#searchedTo` write. The table is valid for one term, because a log is truncated
   * only when the term changes.
   */
  #written = new WrittenKeys();
  #searchedTo = 0;
  #searchedTerm = 0;
  /** The newest stamp among those entries. Applying it expires keys that the entry does not name. */
  #stampMs = 0;

  constructor(group: RaftGroup<Reply>) {
    this.group = group;
  }

  /** Returns the state if a lease covers the reads that have arrived by now. The other methods may be called only then. */
  open(): CacheMachine | undefined {
    const { group } = this;
    if (!group.useLease() || (group.isLeader && !group.isReadyLeader)) return undefined;
    return cacheAt(group, group.raft.applied, group.raft.term);
  }

  /**
   * The machine time against which a read checks expiry. It is never earlier than the leader's time. If a key has expired by this
   * time, the read goes to the leader.
   */
  get nowMs(): number {
    const { group } = this;
    return group.isLeader
      ? group.machineClock.nowMs()
      : Math.max(this.#stampMs, group.raft.leaderMsAtMost(CLOCK_RATIO_MAX));
  }

  /** Whether every entry that may be visible anywhere is applied here. */
  get isCurrent(): boolean {
    const { raft } = this.group;
    return raft.applied >= raft.visibleIndex;
  }

  /** Whether the reply to `query` may contain a remaining time, which {@link nowMs} would shorten. */
  needsExactTime(query: Query, cache: CacheMachine): boolean {
    const isTimed =
      query.type === "get-versioned" || (query.type === "call" && TIMED_COMMAND.test(query.args[0] ?? ""));
    return isTimed && !this.group.isLeader && (cache.nextExpiryMs() !== null || !this.isCurrent);
  }

  /** The index that must be applied before `query` is answered. */
  indexFor(query: Query, cache: CacheMachine): number {
    const { raft } = this.group;
    if (this.isCurrent) return raft.applied;
    const { visibleIndex } = raft;
    const isAppliedSoon = this.group.isLeader && visibleIndex === raft.commit;
    if (isAppliedSoon || raft.unappliedBytes > SEARCHED_BYTES_MAX) return visibleIndex;
    this.#search(cache);
    return Math.max(
      raft.applied,
      Math.min(visibleIndex, this.#written.lastWriteOf(keysReadBy(query, cache), raft.applied)),
    );
  }

  /** Checks the lease, and returns the reply to `read`, or undefined if it has to wait or needs the leader. @see ShardService.readNow */
  read(read: Query | StringsRead): Reply | undefined {
    const cache = read.type === "strings" || isKeyRead(read) ? this.open() : undefined;
    if (cache === undefined) return undefined;
    if (read.type !== "strings") return this.#answer(read, cache);
    if (!this.isCurrent && this.indexFor(stringsQuery(read.args), cache) > this.group.raft.applied)
      return undefined;
    return copyConfirmed(cache, read, cache.nextExpiryMs() === null ? 0 : this.nowMs) ? null : undefined;
  }

  #answer(query: Query, cache: CacheMachine): Reply | undefined {
    const { raft } = this.group;
    if (this.indexFor(query, cache) > raft.applied) return undefined;
    const nowMs = cache.nextExpiryMs() === null ? 0 : this.nowMs;
    const isTimed = this.needsExactTime(query, cache);
    if (isTimed && query.type !== "get-versioned") return undefined;
    const reply = answerConfirmed(cache, query, nowMs);
    if (reply !== undefined && hasReference(reply)) {
      // Only the router's usual path fetches long strings. Resolving the references releases their pins.
      cache.pinned.resolve(reply);
      return undefined;
    }
    if (!isTimed || !Array.isArray(reply) || reply[2] < 0) return reply;
    // The allowance for drift decides whether the key exists, but is no part of its remaining time.
    return [reply[0], reply[1], reply[2] + nowMs - Math.max(raft.leaderMsAtMost(1), cache.machineTimeMs)];
  }

  #search(cache: CacheMachine): void {
    const { raft } = this.group;
    const isSameTerm = this.#searchedTerm === raft.term;
    if (isSameTerm && this.#searchedTo === raft.lastIndex) return;
    if (!isSameTerm || this.#searchedTo <= raft.applied || this.#written.size > KEYS_MAX) {
      this.#written = new WrittenKeys();
      this.#searchedTo = raft.applied;
      this.#searchedTerm = raft.term;
      this.#stampMs = 0;
    }
    for (const entry of raft.entriesAfter(this.#searchedTo))
      if (entry.kind === "data") this.#add(entry, cache);
    this.#searchedTo = raft.lastIndex;
  }

  #add({ index, data }: DataEntry, cache: CacheMachine): void {
    try {
      if (isSkipRecord(data)) {
        this.#written.addUnknown(index);
        return;
      }
      const { stampMs, commands } = decodeBatch(data, true);
      this.#stampMs = Math.max(this.#stampMs, stampMs);
      for (const sent of commands) this.#written.add(sent, index, cache.commands);
    } catch (error) {
      // A damaged entry is reported when it is applied.
      if (!(error instanceof WireError)) throw error;
      this.#written.addUnknown(index);
    }
  }
}
