/**
 * The locks, semaphores and elections of one shard: replicated state beside the keyspace, so that nothing which removes keys touches it.
 *
 * Invariant: a ticket that its owner may rely on (`granted` or `held`) ends only by its owner's release, or by a sweep after its lease
 * has ended in machine time, and never while a prepared transaction relies on it. Waiters and offers may be dropped at any time; their owner queues them again at their old place.
 * @see docs/decisions/0043-lock-table.md
 */
import type { BootNonce } from "../../../foundation/base/ids.ts";
import { LOCK_TABLE_BYTES_MAX } from "../../../foundation/base/limits.ts";
import { countKeyLeases, lineKeyOf } from "../migration/key-based-locks.ts";
import { FAULTS, type Reply } from "../reply.ts";
import { keyOfAttachment, type LeaseRecord } from "./lease-records.ts";
import { type LeaseDeps, LeaseTable } from "./lease-table.ts";
import { LockQueue, type Ticket } from "./lock-queue.ts";
import type { LockRecord, TicketName, TicketRecord, TokensRecord } from "./lock-records.ts";

export type LockTableRecord = LeaseRecord | LockRecord | TokensRecord;

/** The increase of the token counter for a new era. It skips tokens that only lost replicas knew, even if the wall clock is behind. */
const ERA_GAP = 2 ** 22;
/** The cap on tokens taken from the wall clock, which reaches it in 2223. It leaves 10^15 safe integers for later tokens. */
const CLOCK_TOKEN_MAX = 8e15;

/**
 * The counter from which a shard draws fencing tokens. It must also rise where the log has no continuity: in a new cluster, and after a
 * forced recovery. Each such era therefore starts at the leader's wall clock in microseconds, which grows faster than any shard counts.
 */
class FencingTokens {
  /** The current era, or 0 until the first lock is requested. */
  era = 0;
  last = 0;

  /** Returns the next token. It exceeds the shard's `revision`, because key-based locks use revisions as tokens. */
  next(revision: number): number {
    this.last = Math.max(this.last, revision) + 1;
    return this.last;
  }

  /** Begins `era`, unless it or a later era has already begun. */
  beginEra(era: number, wallMs: number): void {
    if (era <= this.era) return;
    this.era = era;
    this.last += ERA_GAP;
    this.raiseTo(wallMs);
  }

  /** Raises the counter, so that later tokens exceed those of every era that began before `wallMs`. */
  raiseTo(wallMs: number): void {
    this.last = Math.max(this.last, Math.min(wallMs * 1_000, CLOCK_TOKEN_MAX));
  }
}

/** The heap size of a lock without its name, and of a ticket. */
const LOCK_BYTES = 320;
const TICKET_BYTES = 200;
/** A ticket that arrived this recently gets its whole lease at once. The owner of an older one may have died, so it gets an offer. */
const DIRECT_GRANT_MS = 200;
const OFFER_MS = 2_000;
/** The duration of an offer to key-based clients, which poll every 100 ms when they are first in their queue. */
const STAND_IN_OFFER_MS = 500;
/** The maximum number of grants per lock and command. Further readers follow with the next sweep. */
const GRANTS_MAX = 1_000;
/** The maximum number of locks, and of owners, in one sweep. */
export const SWEEP_ITEMS_MAX = 256;
const SWEEP_NAME_BYTES_MAX = 256 * 1024;

/** While the lock with this name is held, no other is granted. No client can name it. */
const GRANT_PAUSE = "recovery";
/** How long grants pause after a recovery. Holders renew when their cluster map shows it, and clients fetch that map every 5 s. */
export const GRANT_PAUSE_MS = 7_000;

/** The shard state that the lock table reads. */
export interface LockDeps extends LeaseDeps {
  readonly limitScale: number;
  readonly claimed: { reliesOn(lock: string, ticket: Pick<TicketRecord, "owner" | "id">): boolean };
}

export interface LockRequest extends TicketName, Pick<TicketRecord, "permits" | "ttlMs" | "value"> {
  readonly name: string;
  /** The place that an earlier reply named for this ticket; 0: the end of the queue. */
  readonly place: number;
  /** Whether the request is queued if the lock is taken. */
  readonly waits: boolean;
}

export interface LockNewsWanted {
  readonly owner: BootNonce;
  /** The highest token that the owner has received from a `lock-news` query. */
  readonly afterToken: number;
  /** A ticket that the owner believes to be waiting; 0: none. */
  readonly probe: number;
}

interface Owner {
  readonly tickets: Map<number, Ticket>;
  /** Offered and granted tickets. */
  readonly news: Set<Ticket>;
  /** At least the highest token in `news`. */
  newestToken: number;
  waiting: number;
}

export class LockTable {
  readonly tokens = new FencingTokens();
  readonly leases: LeaseTable;
  readonly #shard: LockDeps;
  readonly #locks = new Map<string, LockQueue>();
  readonly #owners = new Map<BootNonce, Owner>();
  /** Locks that have waiters. */
  readonly #contended = new Set<LockQueue>();
  #bytes = 0;
  /** A lower bound on the end of all leases. It is not replicated, and only saves the leader scans. */
  #nextExpiryMs = Number.POSITIVE_INFINITY;

  constructor(shard: LockDeps) {
    this.#shard = shard;
    this.leases = new LeaseTable(shard);
  }

  /** The number of locks that are held or waited for. */
  get size(): number {
    return this.#locks.size;
  }

  /** False until the first token has been issued. Until then this table must not affect any result. */
  get isActive(): boolean {
    return this.tokens.last !== 0;
  }

  find({ owner, id }: TicketName): Ticket | undefined {
    return this.#owners.get(owner)?.tickets.get(id);
  }

  /** Whether `name` is a ticket that holds its lock, or a lease, and has not expired. */
  isHeld(name: TicketName): boolean {
    const ticket = this.find(name);
    if (ticket === undefined) return this.leases.isLive(name);
    return isHolder(ticket) && ticket.atMs > this.#shard.machineTimeMs;
  }

  holderOf(name: string): Readonly<Ticket> | undefined {
    const first = this.#locks.get(name)?.firstHolder;
    return first !== undefined && isHolder(first) ? first : undefined;
  }

  /** The locks of users, for inspection. */
  *queues(): Generator<Readonly<LockQueue>> {
    for (const lock of this.#locks.values()) if (lock.name !== GRANT_PAUSE) yield lock;
  }

  waitersOf(name: string): number {
    return this.#locks.get(name)?.waiters.length ?? 0;
  }

  /** Returns `[place, token, 1 if offered]`, with token 0 for a waiting ticket. Returns null if the lock is taken and `waits` is false. */
  acquire(request: LockRequest): Reply {
    const known = this.find(request);
    if (known !== undefined) return statusOf(known);
    const { name, owner, id, permits, ttlMs, value } = request;
    const lockBytes = this.#locks.has(name) ? 0 : LOCK_BYTES + name.length;
    if (this.#bytes + lockBytes + bytesOf(request) > LOCK_TABLE_BYTES_MAX * this.#shard.limitScale)
      return FAULTS["shard-full"];
    const last = this.#nextNumber();
    const place = request.place === 0 ? last : Math.min(request.place, last);
    const ticket = this.#enqueue(name, { owner, id, permits, ttlMs, place, value });
    this.#advance(ticket.lock);
    // This reply notifies the owner of the grant.
    if (ticket.state === "granted") this.#confirm(ticket);
    if (ticket.state !== "waiting" || request.waits) return statusOf(ticket);
    this.release(request);
    return null;
  }

  /** Extends a lease, or claims an offer. Returns the token; 0 if the ticket holds nothing. */
  renew(name: TicketName): number {
    const ticket = this.find(name);
    if (ticket === undefined || ticket.state === "waiting") return 0;
    this.#confirm(ticket);
    this.#lease(ticket, ticket.ttlMs);
    return ticket.token;
  }

  /** Ends a ticket in any state, and serves the next waiters. Returns whether it was a holder. */
  release(name: TicketName): boolean {
    const ticket = this.find(name);
    if (ticket === undefined) return false;
    if (this.#isReliedOn(ticket)) {
      this.#lease(ticket, 0);
      return true;
    }
    this.#remove(ticket);
    this.#advance(ticket.lock);
    return ticket.state !== "waiting";
  }

  /** After a forced recovery, gives the holders of lost tickets time to learn of it. Requests are queued meanwhile. */
  pauseGrants(): void {
    const token = this.#nextNumber();
    const record = {
      owner: null,
      id: 0,
      permits: 1,
      ttlMs: 0,
      place: token,
      state: "held",
      token,
      atMs: 0,
    } as const;
    this.#lease(this.#locks.get(GRANT_PAUSE)?.standIn ?? this.#add(GRANT_PAUSE, record), GRANT_PAUSE_MS);
  }

  /** Ends the expired leases of `names`, drops the waiters and offers of `absent` owners, and serves the next waiters. */
  sweep(names: readonly string[], absent: readonly BootNonce[]): void {
    const touched = new Set<LockQueue>();
    const owners = new Set(absent);
    for (const name of names) {
      const lock = this.#locks.get(name);
      if (lock === undefined) continue;
      touched.add(lock);
      for (const ticket of lock.holders) {
        if (ticket.atMs > this.#shard.machineTimeMs || this.#isReliedOn(ticket)) continue;
        // An owner that ignored a grant would delay the queue again with each of its waiters.
        if (ticket.state !== "held" && ticket.owner !== null) owners.add(ticket.owner);
        this.#remove(ticket);
      }
    }
    for (const lock of this.#dropWaiters(owners)) touched.add(lock);
    // The order determines the tokens, and the set's iteration order differs after a snapshot.
    const sorted = [...touched].sort((one, other) => (one.name < other.name ? -1 : 1));
    for (const [at, lock] of sorted.entries()) {
      if (at < SWEEP_ITEMS_MAX) this.#advance(lock);
      else this.#removeIfUnused(lock);
    }
  }

  /**
   * Decides whether a key-based client may store a free lease key of `name`. Returns its fencing token, or 0 if it may not. A refused client
   * that queues gets a stand-in ticket, so that holders of the table cannot starve it.
   */
  takeByKey(name: string): number {
    if (this.#isPaused) return 0;
    const lock = this.#locks.get(name);
    if (lock === undefined) return this.#nextNumber();
    const { standIn } = lock;
    if (standIn !== null) {
      if (standIn.state === "waiting") return 0;
      this.#remove(standIn);
      this.#removeIfUnused(lock);
      return this.#nextNumber();
    }
    const permits = Math.max(1, (lock.firstHolder ?? lock.waiters[0])?.permits ?? 1);
    if (lock.waiters.length === 0 && lock.admits(permits, countKeyLeases(this.#shard, name, permits)))
      return this.#nextNumber();
    if (this.#hasKeyWaiters(lock))
      this.#enqueue(name, { owner: null, id: 0, permits, ttlMs: 0, place: this.#nextNumber() });
    return 0;
  }

  /** For the leader: the locks that a sweep at `nowMs` would change. */
  due(nowMs: number): string[] {
    const due = new Set<LockQueue>();
    if (nowMs >= this.#nextExpiryMs) {
      this.#nextExpiryMs = Number.POSITIVE_INFINITY;
      for (const lock of this.#locks.values())
        for (const { atMs } of lock.holders) {
          if (atMs <= nowMs) due.add(lock);
          this.#nextExpiryMs = Math.min(this.#nextExpiryMs, atMs);
        }
    }
    for (const lock of this.#isPaused ? [] : this.#contended)
      if (lock.admits((lock.waiters[0] as Ticket).permits, 0)) due.add(lock);
    const names: string[] = [];
    let bytes = 0;
    for (const { name } of due) {
      if (names.length === SWEEP_ITEMS_MAX || bytes > SWEEP_NAME_BYTES_MAX) break;
      names.push(name);
      bytes += name.length;
    }
    return names;
  }

  /** Owners that have waiters. */
  waitingOwners(): ReadonlySet<BootNonce> {
    const owners = new Set<BootNonce>();
    for (const [owner, { waiting }] of this.#owners) if (waiting > 0) owners.add(owner);
    return owners;
  }

  /** `[id, token, 1 if it is an offer]` for each new grant, and with token 0 for a probe that the table does not know. */
  news({ owner: name, afterToken, probe }: LockNewsWanted): Reply[] {
    const owner = this.#owners.get(name);
    const news: Reply[] = [];
    if (probe !== 0 && owner?.tickets.has(probe) !== true) news.push([probe, 0, 0]);
    if (owner === undefined || owner.newestToken <= afterToken) return news;
    for (const { id, token, state } of owner.news)
      if (token > afterToken) news.push([id, token, state === "offered" ? 1 : 0]);
    return news;
  }

  /** A copy of the whole table. */
  records(): LockTableRecord[] {
    const records: LockTableRecord[] = [...this.leases.records()];
    if (this.isActive) records.push({ type: "tokens", era: this.tokens.era, lastToken: this.tokens.last });
    for (const { name, holders, waiters } of this.#locks.values()) {
      const tickets = [...holders, ...waiters].map(({ lock: _lock, ...record }) => record);
      records.push({ type: "lock", name, tickets });
    }
    return records;
  }

  /** Adds one of {@link records} to a new table. */
  restore(record: LockTableRecord): void {
    if (record.type === "lease") {
      this.leases.restore(record);
      return;
    }
    if (record.type === "tokens") {
      this.tokens.era = record.era;
      this.tokens.last = record.lastToken;
      return;
    }
    for (const ticket of record.tickets) this.#add(record.name, ticket);
    this.#nextExpiryMs = Number.NEGATIVE_INFINITY;
  }

  /** Adds one of the {@link records} of another shard, whose times are already those of this one. */
  absorb(record: LockTableRecord): void {
    if (record.type === "tokens") this.tokens.last = Math.max(this.tokens.last, record.lastToken);
    else if (record.type === "lease") this.leases.restore(record);
    // Only the pause has the same name on two shards.
    else if (!this.#locks.has(record.name))
      this.restore({
        ...record,
        tickets: record.tickets.filter(({ owner, id }) => !owner || !this.find({ owner, id })),
      });
  }

  get #isPaused(): boolean {
    return this.#locks.get(GRANT_PAUSE)?.standIn != null;
  }

  #isReliedOn(ticket: Ticket): boolean {
    return this.#shard.claimed.reliesOn(ticket.lock.name, ticket);
  }

  /** Places and tokens come from one counter. */
  #nextNumber(): number {
    return this.tokens.next(this.#shard.revision);
  }

  #enqueue(name: string, request: Omit<TicketRecord, "state" | "token" | "atMs">): Ticket {
    return this.#add(name, { ...request, state: "waiting", token: 0, atMs: this.#shard.machineTimeMs });
  }

  #add(name: string, { owner, id, permits, ttlMs, place, state, token, atMs, value }: TicketRecord): Ticket {
    let lock = this.#locks.get(name);
    if (lock === undefined) {
      lock = new LockQueue(name);
      this.#locks.set(name, lock);
      this.#bytes += LOCK_BYTES + name.length;
    }
    const ticket: Ticket = { owner, id, permits, ttlMs, place, state, token, atMs, value, lock };
    this.#bytes += bytesOf(ticket);
    if (state === "waiting") {
      lock.enqueue(ticket);
      this.#contended.add(lock);
    } else lock.holders.add(ticket);
    if (owner === null) lock.standIn = ticket;
    else {
      const own = this.#owners.get(owner) ?? {
        tickets: new Map(),
        news: new Set(),
        newestToken: 0,
        waiting: 0,
      };
      this.#owners.set(owner, own);
      own.tickets.set(id, ticket);
      if (state === "waiting") own.waiting++;
      else if (state !== "held") announce(own, ticket);
    }
    return ticket;
  }

  #remove(ticket: Ticket): void {
    ticket.lock.remove(ticket);
    this.#forget(ticket);
  }

  /** Removes a ticket from everything but the holders and waiters of its lock. */
  #forget(ticket: Ticket): void {
    this.#bytes -= bytesOf(ticket);
    const owner = this.#ownerOf(ticket);
    if (ticket.owner === null || owner === undefined) {
      ticket.lock.standIn = null;
      return;
    }
    if (ticket.state === "waiting") owner.waiting--;
    owner.news.delete(ticket);
    owner.tickets.delete(ticket.id);
    if (owner.tickets.size === 0) this.#owners.delete(ticket.owner);
  }

  /** Drops the waiters and offers of `owners`, with one pass over each queue. Returns the locks that have changed. */
  #dropWaiters(owners: ReadonlySet<BootNonce>): ReadonlySet<LockQueue> {
    const changed = new Set<LockQueue>();
    for (const owner of owners)
      for (const ticket of this.#owners.get(owner)?.tickets.values() ?? []) {
        if (ticket.state === "offered") this.#remove(ticket);
        else if (ticket.state === "waiting") this.#forget(ticket);
        else continue;
        changed.add(ticket.lock);
      }
    for (const lock of changed)
      lock.waiters = lock.waiters.filter(({ owner }) => owner === null || !owners.has(owner));
    return changed;
  }

  /** Serves waiters in order, up to the first that does not fit. */
  #advance(lock: LockQueue): void {
    let served = 0;
    let counted = { permits: -1, keyLeases: 0 };
    for (const ticket of this.#isPaused ? [] : lock.waiters) {
      const { permits } = ticket;
      if (served === GRANTS_MAX || !lock.admits(permits, 0)) break;
      // A count for more permits is an upper bound for fewer.
      if (permits > counted.permits)
        counted = { permits, keyLeases: countKeyLeases(this.#shard, lock.name, permits) };
      if (!lock.admits(permits, counted.keyLeases)) break;
      served++;
      if (ticket.owner === null && !this.#hasKeyWaiters(lock)) this.#forget(ticket);
      else this.#grant(ticket);
    }
    if (served > 0) lock.waiters.splice(0, served);
    this.#removeIfUnused(lock);
  }

  #grant(ticket: Ticket): void {
    const owner = this.#ownerOf(ticket);
    const isFresh = owner !== undefined && this.#shard.machineTimeMs - ticket.atMs <= DIRECT_GRANT_MS;
    ticket.state = isFresh ? "granted" : "offered";
    ticket.token = this.#nextNumber();
    ticket.lock.holders.add(ticket);
    if (owner === undefined) {
      this.#lease(ticket, STAND_IN_OFFER_MS);
      return;
    }
    this.#lease(ticket, isFresh ? ticket.ttlMs : OFFER_MS);
    owner.waiting--;
    announce(owner, ticket);
  }

  #confirm(ticket: Ticket): void {
    ticket.state = "held";
    this.#ownerOf(ticket)?.news.delete(ticket);
  }

  #lease(ticket: Ticket, forMs: number): void {
    ticket.atMs = this.#shard.machineTimeMs + forMs;
    this.#nextExpiryMs = Math.min(this.#nextExpiryMs, ticket.atMs);
  }

  #removeIfUnused(lock: LockQueue): void {
    if (lock.waiters.length === 0) this.#contended.delete(lock);
    if (lock.isEmpty && this.#locks.delete(lock.name)) this.#bytes -= LOCK_BYTES + lock.name.length;
  }

  #hasKeyWaiters({ name }: LockQueue): boolean {
    return this.#shard.keyspace.has(lineKeyOf(name));
  }

  #ownerOf({ owner }: Ticket): Owner | undefined {
    return owner === null ? undefined : this.#owners.get(owner);
  }
}

/** Returns the records that one half of a split shard gets. Both get every lease, because its owner may be about to write there. */
export function recordsOfHalf(
  records: readonly LockTableRecord[],
  isOfHalf: (name: string) => boolean,
): LockTableRecord[] {
  return records.flatMap((record): LockTableRecord | [] => {
    if (record.type !== "lease") return record.type === "tokens" || isOfHalf(record.name) ? record : [];
    return { ...record, attachments: record.attachments.filter((each) => isOfHalf(keyOfAttachment(each))) };
  });
}

function isHolder({ state }: Ticket): boolean {
  return state === "granted" || state === "held";
}

function bytesOf({ value = "" }: Pick<TicketRecord, "value">): number {
  return TICKET_BYTES + value.length;
}

function announce(owner: Owner, ticket: Ticket): void {
  owner.news.add(ticket);
  owner.newestToken = Math.max(owner.newestToken, ticket.token);
}

function statusOf({ place, token, state }: Ticket): Reply {
  return [place, token, state === "offered" ? 1 : 0];
}
