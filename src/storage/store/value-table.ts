/** Finds the declaration of a value's kind, by the value or by its tag in a snapshot. */
// @public
import { assert, InvariantError } from "../../foundation/base/assert.ts";
import { VALUE_BYTES_MAX } from "../../foundation/base/limits.ts";
import { PagedString } from "./collections/paged-string.ts";
import type { CollectionKind, ValueKind, ValueOf } from "./value-kind.ts";
import * as all from "./values/all-values.ts";

/** Whatever a key may have. */
export type StoredValue = ValueOf<(typeof all)[keyof typeof all]>;

/** What Redis calls a string. Replicas may hold the same one in different forms. */
export type StringValue = string | PagedString;

/** A value that is changed in place and transferred in parts: all but flat strings. */
export type Collection = Exclude<StoredValue, string>;

/** Each declaration accepts only its own values, so look it up by the value. */
export type AnyValueKind = ValueKind<StoredValue>;

const { stringKind, ...others } = all;
const collectionKinds = Object.values(others) as readonly CollectionKind<Collection>[];

const byTag: (AnyValueKind | undefined)[] = [];
for (const kind of [stringKind, ...collectionKinds] as readonly AnyValueKind[]) {
  for (const tag of kind.tags) {
    assert(byTag[tag] === undefined, "a tag belongs to one kind of value", { tag });
    byTag[tag] = kind;
  }
}

export function isString(value: unknown): value is StringValue {
  return typeof value === "string" || value instanceof PagedString;
}

/**
 * `value` as it leaves its shard. A string within the value limit is flat, which every release can read, and a longer one is paged. So the
 * encoding does not depend on the form in which a replica holds it.
 */
export function portable(value: StoredValue): StoredValue {
  return value instanceof PagedString && value.length <= VALUE_BYTES_MAX ? value.toString() : value;
}

export function kindOf(value: StoredValue): AnyValueKind {
  // Most values are strings, and each write asks several times: a search took 3 % of its time.
  if (typeof value === "string") return stringKind as AnyValueKind;
  return collectionKindOf(value) as AnyValueKind;
}

export function collectionKindOf(value: Collection): CollectionKind<Collection> {
  for (const kind of collectionKinds) if (kind.is(value)) return kind;
  throw new InvariantError("invariant broken: each collection has a kind");
}

/** undefined: no entry starts with this byte. */
export function kindOfTag(tag: number): AnyValueKind | undefined {
  return byTag[tag];
}

export function bytesOf(value: StoredValue): number {
  return typeof value === "string" ? value.length : collectionKindOf(value).bytesOf(value);
}

/** As {@link bytesOf}, if nothing of it were compressed: about what it takes on its way. */
export function plainBytesOf(value: StoredValue): number {
  if (typeof value === "string") return value.length;
  const kind = collectionKindOf(value);
  return kind.bytesOf(value) + (kind.savedBytesOf?.(value) ?? 0);
}
