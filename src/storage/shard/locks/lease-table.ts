/**
 * The leases of one shard, and the keys that end with them. A process renews its lease on every shard to which it has written such keys.
 *
 * Invariant: a key that was written with a lease is listed by that lease until it is written again or removed, and the lease is forgotten
 * only after its last key. The lists also have outdated attachments, which are found by sampling.
 * @see docs/decisions/0043-lock-table.md
 */
import { LEASES_MAX } from "../../../foundation/base/limits.ts";
import type { Entry, Keyspace } from "../../store/keyspace.ts";
import { FAULTS, type Reply } from "../reply.ts";
import { type Attachment, attachmentOf, keyOfAttachment, type LeaseRecord } from "./lease-records.ts";
import type { TicketName } from "./lock-records.ts";

/** The heap size of a lease, and of an attachment without its text. */
const LEASE_BYTES = 200;
const ATTACHMENT_BYTES = 72;
/** The attachments that are checked for each new one. At most about a third of a list is then outdated. */
const SAMPLES = 3;
/** Successive samples lie this far apart in a list. It is a prime, so they reach every position. */
const SAMPLE_STRIDE = 1_000_003;
/** One command removes the keys of ended leases until it has looked at this many, or at this many bytes of names. */
const REMOVALS_MAX = 1_000;
const NAME_BYTES_MAX = 64 * 1024;

interface Lease extends TicketName {
  untilMs: number;
  readonly attachments: Attachment[];
}

/** The shard state that the table uses. */
export interface LeaseDeps {
  readonly keyspace: Keyspace;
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
  readonly #attached = new Set<Attachment>();
  /** The lease of each attachment that the current log entry has added. */
  #grown: Lease[] = [];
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

  /** Whether the key with this version ends with a lease. */
  has(key: string, version: number): boolean {
    return this.#attached.size !== 0 && this.#attached.has(attachmentOf(key, version));
  }

  /** Extends a live lease, or with `opens` begins one. Returns 1, or 0 if the lease has ended. */
  renew(name: TicketName, ttlMs: number, opens: boolean): Reply {
    const known = this.#leases.get(indexOf(name));
    // A split can leave an empty copy of a lease on a shard where its owner has not renewed it.
    if (!this.isLive(name) && !(opens && (known?.attachments.length ?? 0) === 0)) return 0;
    if (known === undefined && this.#leases.size >= LEASES_MAX) return FAULTS["shard-full"];
    this.#extend(name, this.#shard.machineTimeMs + ttlMs);
    return 1;
  }

  /** Lets a key end with a lease. If the lease has gone since a prepared transaction checked it, the next sweep removes the key. */
  attach(name: TicketName, key: string, version: number): void {
    const lease = this.#extend(name, 0);
    this.#add(lease, attachmentOf(key, version));
    this.#grown.push(lease);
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

  /** Drops some outdated attachments of the leases that have grown. It runs between entries, because a rollback could make one current again. */
  endEntry(): void {
    if (this.#grown.length === 0) return;
    let position = this.#shard.revision * SAMPLES;
    for (const { attachments } of this.#grown)
      for (let left = SAMPLES; left > 0 && attachments.length > 0; left--) {
        const at = ((position-- % attachments.length) * SAMPLE_STRIDE) % attachments.length;
        if (this.#entryOf(attachments[at] as Attachment) === undefined) this.#drop(attachments, at);
      }
    this.#grown = [];
  }

  /** A copy of the whole table. */
  *records(): Generator<LeaseRecord, void> {
    for (const { owner, id, untilMs, attachments } of this.#leases.values()) {
      let end = 0;
      do {
        const start = end;
        for (let bytes = 0; end < attachments.length && bytes < NAME_BYTES_MAX; end++)
          bytes += (attachments[end] as Attachment).length;
        yield { type: "lease", owner, id, untilMs, attachments: attachments.slice(start, end) };
      } while (end < attachments.length);
    }
  }

  /** Adds one of the {@link records} of this or another shard. A lease that both have gets the later end, and the keys of both. */
  restore(record: LeaseRecord): void {
    const lease = this.#extend(record, record.untilMs);
    for (const attachment of record.attachments) this.#add(lease, attachment);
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
        const attachment = attachments[at] as Attachment;
        const key = keyOfAttachment(attachment);
        if (this.#shard.isClaimed(key)) continue;
        const entry = this.#entryOf(attachment);
        this.#drop(attachments, at);
        if (entry !== undefined) this.#shard.remove(key, entry);
        removals++;
        nameBytes += key.length;
      }
      if (attachments.length === 0 && this.#leases.delete(indexOf(lease))) this.bytes -= LEASE_BYTES;
    }
    return false;
  }

  /** Returns the entry of the key, unless the attachment is outdated. */
  #entryOf(attachment: Attachment): Entry | undefined {
    const entry = this.#shard.keyspace.get(keyOfAttachment(attachment));
    return entry?.version === Number.parseInt(attachment, 10) ? entry : undefined;
  }

  #add({ attachments }: Lease, attachment: Attachment): void {
    attachments.push(attachment);
    this.#attached.add(attachment);
    this.bytes += ATTACHMENT_BYTES + attachment.length;
  }

  #drop(attachments: Attachment[], at: number): void {
    const attachment = attachments[at] as Attachment;
    attachments[at] = attachments.at(-1) as Attachment;
    attachments.pop();
    this.#attached.delete(attachment);
    this.bytes -= ATTACHMENT_BYTES + attachment.length;
  }
}

function indexOf({ owner, id }: TicketName): string {
  return `${owner}${id}`;
}
