/** Freezes the decoded values that readers of a near cache share. */

/**
 * Freezes the plain objects and arrays in `value`, also those inside a `Map` or `Set`. Returns false if some part can still be changed: a
 * `Map`, `Set`, `Date`, `Uint8Array` or an instance of another class.
 */
export function freezeDeeply(value: unknown, seen = new Set<object>()): boolean {
  if (typeof value !== "object" || value === null) return typeof value !== "function";
  // A custom codec may return cycles.
  if (seen.has(value)) return true;
  seen.add(value);
  const prototype = Object.getPrototypeOf(value);
  const isPlain = prototype === Object.prototype || prototype === Array.prototype;
  let parts: Iterable<unknown> = [];
  if (isPlain) parts = Object.values(Object.freeze(value));
  else if (value instanceof Map || value instanceof Set) parts = value;
  let isImmutable = isPlain;
  for (const part of parts) isImmutable = freezeDeeply(part, seen) && isImmutable;
  return isImmutable;
}
