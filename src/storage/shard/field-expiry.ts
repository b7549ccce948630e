/**
 * Removes expired fields of hashes. A field is absent as soon as machine time has reached its deadline, so a removal changes no reply, and each
 * can be bounded however many fields expire at once.
 * @see docs/decisions/0007-machine-time.md
 */
import type { Hash } from "../store/collections/hash.ts";
import { dueHashOf, type Entry, type ExpiryItem, type Keyspace } from "../store/keyspace.ts";
import { type ErrorReply, refusal } from "./reply.ts";

/** The part of a shard that field expiry uses. */
interface ExpiringShard {
  readonly keyspace: Keyspace;
  readonly machineTimeMs: number;
  readonly clockMarks: object | null;
  readonly entry: { readonly isApplying: boolean };
  expireFields(key: string, entry: Entry, fields: readonly string[] | null): void;
}

/** A sentinel for the expiry of an {@link ExpiryItem}: the key is a hash whose expired fields are to be removed. */
export const EXPIRED_FIELDS = -1;

/** A write removes the expired fields of its hash if there are no more than this. */
const FIELDS_PER_WRITE_MAX = 128;
/** Bytes of field names in one removal, beyond the first name. The change stream lists them. */
const NAME_BYTES_MAX = 64 * 1024;

const NO_CLOCK = refusal("TRYAGAIN the leader of the shard has not seen the cluster upgrade yet: retry");

/** Why the entry that is being applied cannot give a field an expiry; null if it can. */
export function refusalOfFieldExpiry(shard: ExpiringShard): ErrorReply | null {
  return shard.clockMarks === null && shard.entry.isApplying ? NO_CLOCK : null;
}

/** Returns up to `max` keys that have expired at `nowMs` or have expired fields. Neither kind can starve the other. */
export function dueRemovals(keyspace: Keyspace, nowMs: number, max: number): ExpiryItem[] {
  const hashes = keyspace.fieldExpiries.dueKeys(nowMs, Math.ceil(max / 2));
  const items = keyspace.dueExpiries(nowMs, max - hashes.length);
  for (const key of hashes) items.push({ key, expiresAtMs: EXPIRED_FIELDS });
  return items;
}

/** The earliest expiry of a key or a field; null if there is none. */
export function nextRemovalMs(keyspace: Keyspace): number | null {
  const keyMs = keyspace.nextExpiryMs();
  const { size, nextMs } = keyspace.fieldExpiries;
  return size === 0 ? keyMs : Math.min(keyMs ?? nextMs, nextMs);
}

/**
 * Prepares a key for a write or a check of its version. If any of its fields have expired, at least one is removed, so that the version changes.
 * Returns whether the key still exists.
 */
export function settleFields(shard: ExpiringShard, key: string, entry: Entry): boolean {
  const hash = dueHashOf(shard.keyspace, entry, shard.machineTimeMs);
  if (hash === null) return true;
  const due = hash.countDue(shard.machineTimeMs);
  const remains = due < hash.size;
  removeDueFields(shard, key, entry, hash, due <= FIELDS_PER_WRITE_MAX ? due : 1);
  return remains;
}

/** Removes up to `max` expired fields of `hash`, or its key if it has no others. Returns the work that was done, in fields. */
export function removeDueFields(
  shard: ExpiringShard,
  key: string,
  entry: Entry,
  hash: Hash,
  max: number,
): number {
  if (hash.countDue(shard.machineTimeMs) === hash.size) {
    shard.expireFields(key, entry, null);
    return 1;
  }
  const fields = hash.dueFields(shard.machineTimeMs, max);
  let bytes = 0;
  const end = fields.findIndex(({ length }, at) => {
    bytes += length;
    return at > 0 && bytes > NAME_BYTES_MAX;
  });
  shard.expireFields(key, entry, end < 0 ? fields : fields.slice(0, end));
  return end < 0 ? fields.length + Math.floor(bytes / 64) : max;
}

/** Removes the expired fields among `names`, so that a command which names them finds them absent. The key has other fields. */
export function removeNamedFields(
  shard: ExpiringShard,
  key: string,
  entry: Entry,
  names: readonly string[],
): void {
  const hash = dueHashOf(shard.keyspace, entry, shard.machineTimeMs);
  const fields = hash === null ? [] : names.filter((name) => hash.isDue(name, shard.machineTimeMs));
  if (fields.length > 0) shard.expireFields(key, entry, fields);
}
