/**
 * `Map` and `Set` within values that are packed: MessagePack has neither. Each becomes an object with one field whose name begins with a zero
 * character, and so does an object that has such a field itself. What contains none of them is passed on as it is.
 */
import { WireError } from "./wire-error.ts";

/** Tags a list of the pairs of a `Map`. */
export const MAP = "\0map";
/** Tags a list of the items of a `Set`. */
export const SET = "\0set";
/** Tags a list of the fields of an object, as pairs. */
export const OBJECT = "\0object";

/** Throws {@link WireError} for tags that `storable` has not written. */
export function untagCollections(value: unknown): unknown {
  if (typeof value !== "object" || value === null || ArrayBuffer.isView(value)) return value;
  if (Array.isArray(value)) return value.map(untagCollections);
  const fields = Object.entries(value);
  const [tag, content] = fields[0] ?? ["", null];
  if (!tag.startsWith("\0")) return withFields(value, fields, untagCollections);
  if (tag === SET) return new Set(listOf(content).map(untagCollections));
  const pairs = listOf(content).map(pairOf);
  if (tag === MAP) return new Map(pairs);
  if (tag === OBJECT) return Object.fromEntries(pairs);
  throw new WireError("unknown collection kind", 0);
}

/** `value` itself if no field of it changes, such as a date, which has none. */
function withFields(
  value: object,
  fields: readonly (readonly [string, unknown])[],
  change: (field: unknown) => unknown,
): unknown {
  const changed = fields.map(([name, field]) => [name, change(field)] as const);
  return changed.some(([, field], at) => field !== fields[at]?.[1]) ? Object.fromEntries(changed) : value;
}

function listOf(value: unknown): readonly unknown[] {
  if (Array.isArray(value)) return value;
  throw new WireError("collection without items", 0);
}

function pairOf(value: unknown): readonly [string, unknown] {
  const [key, item] = listOf(value);
  return [untagCollections(key) as string, untagCollections(item)];
}
