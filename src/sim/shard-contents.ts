/** Compares a shard with the copy that a consumer of the change stream has made of it. */

import type { CacheMachine } from "../storage/shard/cache-machine.ts";
import { LEASED_EXPIRY_MS } from "../storage/shard/changes/change-record.ts";
import { isExpiringHash } from "../storage/store/collections/hash.ts";
import { TextHash } from "../storage/store/text-hash.ts";
import { kindOf } from "../storage/store/value-table.ts";

/** By key: a digest of the value, the version and the expiry. Libraries are listed under their source. */
export function contentsOf(cache: CacheMachine): Map<string, string> {
  const contents = new Map<string, string>();
  const hash = new TextHash();
  const snapshot = cache.beginWholeSnapshot();
  for (let chunk = snapshot.next(65_536); chunk !== null; chunk = snapshot.next(65_536))
    for (const record of chunk.records) {
      if (record.type === "library") contents.set(record.source, "library");
      if (record.type !== "entry") continue;
      const { key, value, version, expiresAtMs, momentMs } = record;
      const kind = kindOf(value);
      // A copy knows only the times since 1970 at which fields expire.
      const comparable = isExpiringHash(value) ? value.copy() : null;
      comparable?.rebase(0);
      kind.digest(hash, comparable ?? value);
      const withoutTtl = cache.locks.leases.has(key, version) ? LEASED_EXPIRY_MS : "never";
      const expiry = expiresAtMs === null ? withoutTtl : (momentMs ?? "unknown");
      contents.set(key, `${kind.name} ${hash.take().join(".")}, version ${version}, expires ${expiry}`);
    }
  return contents;
}

/** Describes the first difference, or returns null. An expiry from before cluster version 3 has no exact time, and matches any. */
export function differenceOf(source: CacheMachine, copy: CacheMachine): string | null {
  const [wanted, found] = [contentsOf(source), contentsOf(copy)];
  for (const key of new Set([...wanted.keys(), ...found.keys()])) {
    const [one, other] = [wanted.get(key), found.get(key)];
    if (one !== other && one !== other?.replace(/\d+$/, "unknown"))
      return `${JSON.stringify(key)} is ${one ?? "absent"} in the shard, and ${other ?? "absent"} in the copy`;
  }
  return null;
}
