/**
 * Work on very many members, done a piece at a time: whoever drives it lets others have their turn in between, or does
 * it in one go. A piece takes about a millisecond.
 */

/** Ends with its result. */
export type Work<Result> = Generator<undefined, Result, undefined>;

/** Members in one piece. */
export const PIECE_MEMBERS = 1_024;

/** Does all of it now. */
export function finish<Result>(work: Work<Result>): Result {
  for (;;) {
    const { done, value } = work.next();
    if (done === true) return value;
  }
}

/**
 * The numbers below `count` in the order that `compare` wants for what they stand for. Equal ones stay as they are, and
 * what is in order already costs little.
 */
export function* orderOf(count: number, compare: (left: number, right: number) => number): Work<Uint32Array> {
  let order = Uint32Array.from({ length: count }, (_, at) => at);
  for (let from = 0; from < count; from += PIECE_MEMBERS) {
    order.subarray(from, from + PIECE_MEMBERS).sort(compare);
    yield;
  }
  let merged = new Uint32Array(count);
  for (let length = PIECE_MEMBERS; length < count; length *= 2) {
    for (let from = 0; from < count; from += 2 * length)
      yield* merge(
        order,
        merged,
        from,
        Math.min(from + length, count),
        Math.min(from + 2 * length, count),
        compare,
      );
    [order, merged] = [merged, order];
  }
  return order;
}

/** Two neighbouring parts of `from`, each in order, become one of `into`. */
function* merge(
  from: Uint32Array,
  into: Uint32Array,
  start: number,
  middle: number,
  end: number,
  compare: (left: number, right: number) => number,
): Work<void> {
  if (middle === end || compare(from[middle - 1] as number, from[middle] as number) <= 0) {
    into.set(from.subarray(start, end), start);
    return;
  }
  let left = start;
  let right = middle;
  for (let at = start; at < end; at++) {
    const takesLeft =
      right === end || (left < middle && compare(from[left] as number, from[right] as number) <= 0);
    into[at] = from[takesLeft ? left++ : right++] as number;
    if ((at - start) % (4 * PIECE_MEMBERS) === 0) yield;
  }
}
