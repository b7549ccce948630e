/**
 * Removes expired keys of the shards that this node leads, by committed entries. While more is due the next one follows as background work,
 * so expiry keeps up with any rate that the node has time for, and requests go first.
 *
 * A node has one removal under way at a time, whichever shards are due: every replica applies it between two requests, and those of all shards
 * together would keep each request waiting for all of them. If one is not applied within a tenth of a second, another shard has its turn.
 */

import type { MultiRaft } from "../../consensus/host/multi-raft.ts";
import type { RaftGroup } from "../../consensus/host/raft-group.ts";
import type { ShardId } from "../../foundation/base/ids.ts";
import { shardOfGroup } from "../../foundation/base/ids.ts";
import type { Background } from "../../foundation/scheduler/background.ts";
import { IDLE } from "../../foundation/scheduler/tasks.ts";
import type { Reply } from "../../storage/shard/reply.ts";
import type { ExpiryItem } from "../../storage/store/keyspace.ts";
import { ShardMachine } from "./shard-machine.ts";
import type { ShardService } from "./shard-service.ts";

/** Keys that one entry removes, at most. */
const EXPIRIES_PER_ENTRY_MAX = 1_000;
/** Bytes of keys in one entry: keys can be long. */
const KEY_BYTES_MAX_PER_ENTRY = 256 * 1024;

export class ExpirySweep {
  readonly #groups: MultiRaft;
  readonly #service: ShardService;
  readonly #background: Background;
  /** Shards with a removal under way, also those that are not waited for any more. */
  readonly #underWay = new Set<ShardId>();
  /** The shard whose removal the next one waits for. */
  #awaited: ShardId | null = null;
  /** A removal was applied since the last look. */
  #goesOn = false;
  /** Shards that had no turn since they were found to be due, in their order. */
  readonly #line = new Set<ShardId>();

  constructor(groups: MultiRaft, service: ShardService, background: Background) {
    this.#groups = groups;
    this.#service = service;
    this.#background = background;
  }

  /** Starts removals on the shards that have expired keys. Returns the delay until the next key expires. */
  look(): number {
    let delayMs = IDLE;
    for (const group of this.#groups.groups()) {
      if (!(group.machine instanceof ShardMachine)) continue;
      const dueInMs = nextExpiryInMs(group, group.machine);
      if (dueInMs <= 0 && this.#service.expiresByItself) this.#line.add(shardOfGroup(group.id));
      delayMs = Math.min(delayMs, dueInMs);
    }
    if (!this.#service.expiresByItself) return delayMs;
    if (!this.#goesOn) this.#awaited = null;
    this.#goesOn = false;
    this.#removeNext();
    return delayMs;
  }

  #removeNext(): void {
    if (this.#awaited !== null) return;
    for (const shard of this.#line) {
      this.#line.delete(shard);
      if (!this.#remove(shard)) continue;
      this.#awaited = shard;
      return;
    }
  }

  /** Whether a removal has begun. */
  #remove(shard: ShardId): boolean {
    const group = this.#service.group(shard);
    const machine = this.#service.machine(shard);
    if (group === undefined || machine === undefined || this.#underWay.has(shard)) return false;
    if (nextExpiryInMs(group, machine) > 0) return false;
    const due = machine.cache.dueExpiries(group.machineClock.nowMs(), EXPIRIES_PER_ENTRY_MAX);
    this.#underWay.add(shard);
    this.#service.removeExpired(group, withinBytes(due), {
      answered: (removed) => {
        // Those that an undecided transaction claims wait for the next look.
        if (removed !== 0 && nextExpiryInMs(group, machine) <= 0) this.#line.add(shard);
        this.#goesOn = true;
        this.#ended(shard);
      },
      dropped: () => this.#ended(shard),
    });
    return true;
  }

  #ended(shard: ShardId): void {
    this.#underWay.delete(shard);
    if (this.#awaited !== shard) return;
    this.#awaited = null;
    if (this.#line.size > 0) this.#background.queue("expiry", () => this.#removeNext());
  }
}

/** Returns the time until the next key expires, or infinity if this node has none to remove. */
function nextExpiryInMs(group: RaftGroup<unknown> | RaftGroup<Reply>, machine: ShardMachine): number {
  const nextMs = group.isReadyLeader ? machine.cache.nextExpiryMs() : null;
  return nextMs === null ? Number.POSITIVE_INFINITY : nextMs - group.machineClock.nowMs();
}

/** The first of `items` that fit one entry; one at least. */
function withinBytes(items: readonly ExpiryItem[]): readonly ExpiryItem[] {
  let bytes = 0;
  const end = items.findIndex(({ key }, at) => {
    bytes += key.length;
    return at > 0 && bytes > KEY_BYTES_MAX_PER_ENTRY;
  });
  return end < 0 ? items : items.slice(0, end);
}
