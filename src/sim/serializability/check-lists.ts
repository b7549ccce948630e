/**
 * Whether a history of transactions over lists is strictly serializable: whether there is one order of all of them that explains every answer,
 * and in which a transaction that was answered stands before every one that was asked later.
 *
 * Each transaction appends its own number to its lists, and nobody ever takes one away. So a list tells who wrote to it in which order, and what is
 * left is to see whether the orders of all lists, the reads and the clock contradict each other: whether there is a circle.
 * @see Kingsbury and Alvaro, "Elle", VLDB 2020
 */

/** What one transaction asked, and what it was told. Those that were refused are not here. */
export interface ListTransaction {
  /** Unique, above 0. */
  readonly id: number;
  readonly appends: readonly string[];
  /** The lists that it read after its own appends; null: nobody knows whether it happened. */
  readonly reads: ReadonlyMap<string, readonly number[]> | null;
  readonly invokedAtMs: number;
  /** Infinity: never. */
  readonly returnedAtMs: number;
}

/** What is wrong with `history`, in words; null when nothing is. */
export function findAnomaly(history: readonly ListTransaction[]): string | null {
  const byId = new Map(history.map((transaction) => [transaction.id, transaction]));
  const lists = longestLists(history);
  for (const [key, list] of lists) {
    if (new Set(list).size < list.length) return `${key} has an entry twice: ${list.join(" ")}`;
    for (const id of list) {
      const writer = byId.get(id);
      if (writer === undefined) return `${key} has ${id}, whose transaction was refused`;
      if (!writer.appends.includes(key)) return `${key} has ${id}, which did not write to it`;
    }
  }
  const graph = new Precedence();
  for (const { id, appends, reads } of history) {
    for (const [key, seen] of reads ?? []) {
      const list = lists.get(key) ?? [];
      if (seen.some((entry, at) => entry !== list[at]))
        return `${id} read ${key} as ${seen.join(" ")}, another one as ${list.join(" ")}`;
      if (appends.includes(key) && seen.at(-1) !== id)
        return `${id} did not find itself at the end of ${key}`;
      graph.add(seen.at(-1), id);
      graph.add(id, list[seen.length]);
    }
  }
  for (const list of lists.values()) for (const [at, id] of list.entries()) graph.add(id, list[at + 1]);
  graph.addTimes(history.filter(({ id, reads }) => reads !== null || isSeen(lists, byId.get(id))));
  const circle = graph.circle();
  return circle === null ? null : `no serial order explains ${circle.join(", ")}`;
}

/** By key, the longest that anybody read: all others have to be its beginnings. */
function longestLists(history: readonly ListTransaction[]): ReadonlyMap<string, readonly number[]> {
  const lists = new Map<string, readonly number[]>();
  for (const { reads } of history)
    for (const [key, seen] of reads ?? [])
      if (seen.length >= (lists.get(key)?.length ?? 0)) lists.set(key, seen);
  return lists;
}

function isSeen(lists: ReadonlyMap<string, readonly number[]>, transaction?: ListTransaction): boolean {
  return transaction?.appends.some((key) => lists.get(key)?.includes(transaction.id)) === true;
}

/** Who has to come before whom. Moments of the clock are members, too, by numbers below 0. */
class Precedence {
  readonly #after = new Map<number, Set<number>>();

  add(before: number | undefined, after: number | undefined): void {
    if (before === undefined || after === undefined || before === after) return;
    const known = this.#after.get(before);
    if (known === undefined) this.#after.set(before, new Set([after]));
    else known.add(after);
  }

  /** What was answered comes before all that was asked later. */
  addTimes(history: readonly ListTransaction[]): void {
    const moments = history.flatMap(({ id, invokedAtMs, returnedAtMs }) => [
      { id, atMs: invokedAtMs, isAnswer: false },
      { id, atMs: returnedAtMs, isAnswer: true },
    ]);
    // Of two at the same moment nobody knows which was first.
    moments.sort((one, other) => one.atMs - other.atMs || Number(one.isAnswer) - Number(other.isAnswer));
    let moment = -1;
    for (const { id, atMs, isAnswer } of moments) {
      if (atMs === Number.POSITIVE_INFINITY) break;
      if (isAnswer) {
        this.add(moment, moment - 1);
        this.add(id, --moment);
      } else this.add(moment, id);
    }
  }

  /** The transactions of one circle; null when there is none. */
  circle(): readonly number[] | null {
    const done = new Set<number>();
    for (const start of this.#after.keys()) {
      const path: number[] = [];
      const onPath = new Set<number>();
      const open: { readonly id: number; readonly next: Iterator<number> }[] = [];
      const enter = (id: number): void => {
        path.push(id);
        onPath.add(id);
        open.push({ id, next: (this.#after.get(id) ?? new Set<number>()).values() });
      };
      if (!done.has(start)) enter(start);
      while (open.length > 0) {
        const { id, next } = open[open.length - 1] as (typeof open)[number];
        const step = next.next();
        if (step.done === true) {
          done.add(id);
          onPath.delete(id);
          path.pop();
          open.pop();
        } else if (onPath.has(step.value)) {
          return path.slice(path.indexOf(step.value)).filter((member) => member > 0);
        } else if (!done.has(step.value)) enter(step.value);
      }
    }
    return null;
  }
}
