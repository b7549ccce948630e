/** The parts in which a collection keeps its members. A frozen copy shares them with its original, until writes replace them there. */

/** Receives a part, by anything that identifies it, and its size. */
export type PartVisitor = (part: unknown, bytes: number) => void;

/** A collection that is small enough to be one string visits nothing. */
export interface HasParts {
  visitParts(visit: PartVisitor): void;
}

/** Returns the bytes that only `frozen` keeps alive, and the number of parts that were compared to find them. */
export function unsharedBytes(
  frozen: HasParts,
  live: HasParts,
): { readonly bytes: number; readonly parts: number } {
  const shared = new Set<unknown>();
  live.visitParts((part) => shared.add(part));
  let [bytes, parts] = [0, shared.size];
  frozen.visitParts((part, partBytes) => {
    parts++;
    if (!shared.has(part)) bytes += partBytes;
  });
  return { bytes, parts };
}
