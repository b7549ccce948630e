/**
 * What a shard tells its watchers: every change, in order, by revision.
 */

import { DATABASES, nameIn } from "../../foundation/base/databases.ts";
import type { StringValue } from "../store/value-table.ts";

export interface Change {
  /** 1, 2, 3, ... per shard: every change has its own. A key's version is the revision of its last change. */
  readonly revision: number;
  readonly type: "put" | "update" | "delete" | "expire" | "evict" | "clear";
  /** Of `clear`: empty if database 0 was cleared, whether others were or not; else the name of the empty key in the database that was. */
  readonly key: string;
  /** Only for `put`, which gives a key a string; a paged one is frozen. An `update` changed a collection, or a string beyond the value limit. */
  readonly value: StringValue | null;
  /** What Redis calls it where `type` does not tell, or the name of the call that did it; {@link UNTOLD}: it has no event there. */
  readonly event?: string | undefined;
}

/** The event of a change that clients of Redis do not hear of. */
export const UNTOLD = "";

/** The event of the removal of expired hash fields. */
export const FIELDS_EXPIRED = "hexpired";

/** Stands for a revision at which no key has changed. Followers of all changes wait for it; watches of programs skip other databases. */
export function blankChange(revision: number): Change {
  return { revision, type: "update", key: nameIn(DATABASES - 1, ""), value: null, event: UNTOLD };
}

/** What Redis tells of a key although it is no change, such as a new expiry. */
export type KeyNote = "new" | "expire" | "persist" | "xtrim" | "hexpire";
