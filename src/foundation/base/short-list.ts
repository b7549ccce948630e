/** Lists that are filled at once, to a length that is known. */

/** Longer ones are rare, and V8 keeps a very long one as a slow table if it is made with its length. */
const SHORT_MAX = 16;

/**
 * A list for `count` elements, to be set by their positions in ascending order. A short one has just the room it needs; one that grows from nothing
 * takes that for seventeen at once, and most lists on the way of a command are shorter.
 */
export function listFor<Element>(count: number): Element[] {
  return new Array<Element>(count <= SHORT_MAX ? count : 0);
}
