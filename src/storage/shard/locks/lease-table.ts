/**
 * The leases of one shard, and the keys that end with them. A process renews its lease on every shard to which it has written such keys.
 *
 * Invariant: a key that was written with a lease is listed by that lease until it is removed or gets another lifetime, and the lease is
 * forgotten only after its last key. An attachment names one version of its key, so a rollback needs no change here. Outdated attachments
 * are dropped at the end of their entry.
 * @see docs/decisions/0043-lock-table.md
 */
import { LEASES_MAX } from "../../../foundation/base/limits.ts";
import { STORED_SINCE } from "../../../foundation/base/stored-versions.ts";
import type { Entry, Keyspace } from "../../store/keyspace.ts";
import { ENGINE_COSTS, entryBytes } from "../../store/memory-cost.ts";
import type { CurrentEntry } from "../current-entry.ts";
import { FAULTS, type Reply } from "../reply.ts";
import { attachmentOf, keyOfAttachment, type LeaseRecord } from "./lease-records.ts";
import type { TicketName } from "./lock-records.ts";

/** The heap size of a lease, and of an attachment without its key. */
const LEASE_BYTES = 200;
const ATTACHMENT_BYTES = 140;
/** Entries before `STORED_SINCE.keptLeases` check this many attachments for each new one. */
const SAMPLES = 3;
/** Successive samples lie this far apart in a list. It is a prime, so they reach every position. */
const SAMPLE_STRIDE = 1_000_003;
/** One command removes the keys of ended leases until it has looked at this many, or at this many bytes of names. */
const REMOVALS_MAX = 1_000;
const NAME_BYTES_MAX = 64 * 1024;

/** The position of an attachment that its lease no longer lists. */
const DROPPED = -1;

interface Lease extends TicketName {
  untilMs: number;
  readonly attachments: AttachedKey[];
}

interface AttachedKey {
  readonly key: string;
  readonly version: number;
  readonly lease: Lease;
  /** The position in the list of its lease. */
  at: number;
  /** The accounted size of the key, or 0 if the attachment is outdated. */
  keyBytes: number;
  /** Another attachment with this version. A merge unites two sequences of versions. */
  next: AttachedKey | undefined;
}

/** The shard state that the table uses. */
export interface LeaseDeps {
  readonly keyspace: Keyspace;
  readonly entry: CurrentEntry;
  readonly machineTimeMs: number;
  readonly revision: number;
  isClaimed(key: string): boolean;
  remove(key: string, entry: Entry): void;
}

export class LeaseTable {
  /** The heap size of the table. It counts towards the memory limit. */
  bytes = 0;
  readonly #shard: LeaseDeps;
  readonly #leases = new Map<string, Lease>();
  readonly #byVersion = new Map<number, AttachedKey>();
  /** The attachments that the current log entry has added, and those whose keys it has changed otherwise. */
  #added: AttachedKey[] = [];
  #changed: AttachedKey[] = [];
  #wasCleared = false;
  /** The attachment that the running operation has passed on to the new version of its key. */
  #kept: AttachedKey | null = null;
  /** The total size of the attached keys. It is not replicated, and lacks restored attachments until {@link pinned} measures them. */
  readonly #keys = { bytes: 0, entries: 0 };
  #isMeasured = true;
  /** A lower bound on the end of all leases. It is not replicated, and only saves the leader scans. */
  #nextEndMs = Number.POSITIVE_INFINITY;

  constructor(shard: LeaseDeps) {
    this.#shard = shard;
  }

  get size(): number {
    return this.#leases.size;
  }

  isLive(name: TicketName): boolean {
    return (this.#leases.get(indexOf(name))?.untilMs ?? 0) > this.#shard.machineTimeMs;
  }

  hasKeys(name: TicketName): boolean {
    return (this.#leases.get(indexOf(name))?.attachments.length ?? 0) > 0;
  }

  /** Whether the key with this version ends with a lease. */
  has(key: string, version: number): boolean {
    return this.#find(key, version) !== undefined;
  }

  /** Whether a key with the version of `record` may have a lease. The check needs no name. */
  mayHave(record: { readonly version: number }): boolean {
    return this.#byVersion.size !== 0 && this.#byVersion.has(record.version);
  }

  /** Returns the accounted size of the leases and their keys, which eviction cannot free. */
  pinned(): { readonly bytes: number; readonly entries: number } {
    if (!this.#isMeasured) for (const attached of this.#all()) this.#measure(attached);
    this.#isMeasured = true;
    return { bytes: this.bytes + this.#keys.bytes, entries: this.#keys.entries };
  }

  /** Extends a live lease, or with `opens` begins one. Returns 1, or 0 if the lease has ended. */
  renew(name: TicketName, ttlMs: number, opens: boolean): Reply {
    const known = this.#leases.get(indexOf(name));
    // A split can leave an empty copy of a lease on a shard where its owner has not renewed it.
    if (!this.isLive(name) && !(opens && !this.hasKeys(name))) return 0;
    if (known === undefined && this.#leases.size >= LEASES_MAX) return FAULTS["shard-full"];
    this.#extend(name, this.#shard.machineTimeMs + ttlMs);
    return 1;
  }

  /** Lets a key end with a lease. If the lease has gone since a prepared transaction checked it, the next sweep removes the key. */
  attach(name: TicketName, key: string, version: number): void {
    this.#added.push(this.#add(this.#extend(name, 0), key, version));
  }

  /** Called before a key is changed, copied or removed. Returns the lease that a write passes on if it keeps the key's expiry. */
  beforeChange(key: string, entry: Entry): TicketName | undefined {
    const attached = this.#byVersion.size === 0 ? undefined : this.#find(key, entry.version);
    if (attached === undefined) return undefined;
    this.#changed.push(attached);
    return this.#shard.entry.allows(STORED_SINCE.keptLeases) ? attached.lease : undefined;
  }

  /** Passes a lease on to the new version of its key, unless the same operation goes on to set the expiry. */
  keep(name: TicketName, key: string, version: number): void {
    this.attach(name, key, version);
    this.#kept = this.#added.at(-1) as AttachedKey;
  }

  beginOperation(): void {
    this.#kept = null;
  }

  /** Called before the expiry of a key is set or removed. Together with a new value, that gives the key another lifetime. */
  beforeExpiry(key: string, entry: Entry): void {
    const attached = this.#byVersion.size === 0 ? undefined : this.#find(key, entry.version);
    if (attached === this.#kept) this.#drop(attached);
    else if (attached !== undefined) this.#changed.push(attached);
  }

  /** Called when the keys of a database are removed together. */
  beforeClear(): void {
    this.#wasCleared = true;
  }

  /** Ends a lease, and removes some of its keys. Returns the number of attachments that are left. */
  end(name: TicketName): number {
    const lease = this.#leases.get(indexOf(name));
    if (lease === undefined) return 0;
    lease.untilMs = 0;
    this.#nextEndMs = 0;
    this.#removeKeys([lease]);
    return lease.attachments.length;
  }

  /** Removes some keys of the leases that have ended. Returns whether another sweep would find more at once. */
  sweep(): boolean {
    const { machineTimeMs } = this.#shard;
    return this.#removeKeys([...this.#leases.values()].filter(({ untilMs }) => untilMs <= machineTimeMs));
  }

  /** For the leader: whether a lease has ended by `nowMs`. */
  isDue(nowMs: number): boolean {
    if (nowMs < this.#nextEndMs) return false;
    this.#nextEndMs = Number.POSITIVE_INFINITY;
    for (const { untilMs } of this.#leases.values()) this.#nextEndMs = Math.min(this.#nextEndMs, untilMs);
    return this.#nextEndMs <= nowMs;
  }

  /** Drops the attachments that the entry has outdated. It runs after the last command, because a rollback could make one current again. */
  endEntry(): void {
    if (this.#added.length + this.#changed.length === 0 && !this.#wasCleared) return;
    const isExact = this.#shard.entry.allows(STORED_SINCE.keptLeases);
    for (const attached of this.#wasCleared ? this.#all() : [...this.#changed, ...this.#added])
      if (attached.at !== DROPPED && !this.#measure(attached) && isExact) this.#drop(attached);
    if (!isExact) this.#dropSamples();
    this.#added = [];
    this.#changed = [];
    this.#wasCleared = false;
  }

  #dropSamples(): void {
    let position = this.#shard.revision * SAMPLES;
    for (const { attachments } of this.#added.map(({ lease }) => lease))
      for (let left = SAMPLES; left > 0 && attachments.length > 0; left--) {
        const at = ((position-- % attachments.length) * SAMPLE_STRIDE) % attachments.length;
        const attached = attachments[at] as AttachedKey;
        if (this.#entryOf(attached) === undefined) this.#drop(attached);
      }
  }

  /** A copy of the whole table. */
  *records(): Generator<LeaseRecord, void> {
    for (const { owner, id, untilMs, attachments: attached } of this.#leases.values()) {
      const attachments = attached.map(({ key, version }) => attachmentOf(key, version));
      let end = 0;
      do {
        const start = end;
        for (let bytes = 0; end < attachments.length && bytes < NAME_BYTES_MAX; end++)
          bytes += (attachments[end] as string).length;
        yield { type: "lease", owner, id, untilMs, attachments: attachments.slice(start, end) };
      } while (end < attachments.length);
    }
  }

  /** Adds one of the {@link records} of this or another shard. A lease that both have gets the later end, and the keys of both. */
  restore(record: LeaseRecord): void {
    const lease = this.#extend(record, record.untilMs);
    for (const each of record.attachments) this.#add(lease, keyOfAttachment(each), Number.parseInt(each, 10));
    this.#isMeasured = false;
  }

  /** Returns the lease, which then lasts until `untilMs` at least. */
  #extend({ owner, id }: TicketName, untilMs: number): Lease {
    const index = indexOf({ owner, id });
    let lease = this.#leases.get(index);
    if (lease === undefined) {
      lease = { owner, id, untilMs, attachments: [] };
      this.#leases.set(index, lease);
      this.bytes += LEASE_BYTES;
    }
    lease.untilMs = Math.max(lease.untilMs, untilMs);
    this.#nextEndMs = Math.min(this.#nextEndMs, lease.untilMs);
    return lease;
  }

  /** Returns whether the limits of a command have stopped the removal. A key that a transaction has locked stays for a later sweep. */
  #removeKeys(ended: readonly Lease[]): boolean {
    let [removals, nameBytes] = [0, 0];
    for (const lease of ended) {
      const { attachments } = lease;
      for (let at = attachments.length - 1; at >= 0; at--) {
        if (removals >= REMOVALS_MAX || nameBytes >= NAME_BYTES_MAX) return true;
        const attached = attachments[at] as AttachedKey;
        const { key } = attached;
        if (this.#shard.isClaimed(key)) continue;
        const entry = this.#entryOf(attached);
        this.#drop(attached);
        if (entry !== undefined) this.#shard.remove(key, entry);
        removals++;
        nameBytes += key.length;
      }
      if (attachments.length === 0 && this.#leases.delete(indexOf(lease))) this.bytes -= LEASE_BYTES;
    }
    return false;
  }

  /** Returns the entry of the key, unless the attachment is outdated. */
  #entryOf({ key, version }: AttachedKey): Entry | undefined {
    const entry = this.#shard.keyspace.get(key);
    return entry?.version === version ? entry : undefined;
  }

  #find(key: string, version: number): AttachedKey | undefined {
    let attached = this.#byVersion.get(version);
    while (attached !== undefined && attached.key !== key) attached = attached.next;
    return attached;
  }

  /** Returns all attachments, in an order that is equal on all replicas. */
  #all(): readonly AttachedKey[] {
    return [...this.#leases.values()].flatMap(({ attachments }) => attachments);
  }

  /** Counts the present size of the key. Returns false if the attachment is outdated. */
  #measure(attached: AttachedKey): boolean {
    const entry = this.#entryOf(attached);
    this.#resize(
      attached,
      entry ? entryBytes(ENGINE_COSTS, attached.key, entry.valueBytes, entry.hasExpiry) : 0,
    );
    return entry !== undefined;
  }

  #resize(attached: AttachedKey, keyBytes: number): void {
    this.#keys.bytes += keyBytes - attached.keyBytes;
    this.#keys.entries += Math.sign(keyBytes) - Math.sign(attached.keyBytes);
    attached.keyBytes = keyBytes;
  }

  #add(lease: Lease, key: string, version: number): AttachedKey {
    const next = this.#byVersion.get(version);
    const attached = { key, version, lease, at: lease.attachments.length, keyBytes: 0, next };
    lease.attachments.push(attached);
    this.#byVersion.set(version, attached);
    this.bytes += ATTACHMENT_BYTES + key.length;
    return attached;
  }

  #drop(attached: AttachedKey): void {
    const { key, version, lease, at, next } = attached;
    const last = lease.attachments.pop() as AttachedKey;
    if (last !== attached) lease.attachments[at] = last;
    last.at = at;
    attached.at = DROPPED;
    let before = this.#byVersion.get(version) as AttachedKey;
    if (before !== attached) {
      while (before.next !== attached) before = before.next as AttachedKey;
      before.next = next;
    } else if (next === undefined) this.#byVersion.delete(version);
    else this.#byVersion.set(version, next);
    this.#resize(attached, 0);
    this.bytes -= ATTACHMENT_BYTES + key.length;
  }
}

function indexOf({ owner, id }: TicketName): string {
  return `${owner}${id}`;
}
