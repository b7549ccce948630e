/**
 * Evens out loads by moving single items along chains. If a node with too many items cannot give one to a
 * node with too few, it gives it to a third node, which passes on one of its own. The shortest chain is
 * taken, so no item moves without need. When no chain exists, the loads are as even as the rules allow.
 *
 * @see Edmonds and Karp, "Theoretical improvements in algorithmic efficiency for network flow problems"
 * (1972)
 */
import type { Quota } from "./quotas.ts";

/** What moves between nodes: replicas in one use, leaderships in the other. */
export interface Movables {
  /** Nodes are 0 .. nodes-1. */
  readonly nodes: number;
  countOf(node: number): number;
  /** Items that `node` could give, in an order that depends on the data alone. */
  itemsOf(node: number): Iterable<number>;
  /** Nodes worth asking whether they may take `item`; null for all. */
  receiversOf(item: number): readonly number[] | null;
  canMove(item: number, from: number, to: number): boolean;
  /** How well `item` suits this move. Of several items the one with the highest value moves. */
  preference(item: number, from: number, to: number): number;
  move(item: number, from: number, to: number): void;
}

interface Step {
  readonly item: number;
  readonly from: number;
  readonly to: number;
}

/** Items compared for one direct move. It bounds the work when a node gives away thousands. */
const COMPARED_MAX = 64;

/** Moves items until every node is within its quota, or no further move helps. */
export function evenOut(movables: Movables, quotas: readonly Quota[]): void {
  const belowLow = (node: number): boolean => movables.countOf(node) < (quotas[node]?.low ?? 0);
  const belowHigh = (node: number): boolean => movables.countOf(node) < (quotas[node]?.high ?? 0);
  const aboveLow = (node: number): boolean => movables.countOf(node) > (quotas[node]?.low ?? 0);
  const aboveHigh = (node: number): boolean => movables.countOf(node) > (quotas[node]?.high ?? 0);
  // Surplus goes to nodes below their quota first, and only then to nodes that may take one more.
  flow(movables, aboveHigh, belowLow);
  flow(movables, aboveHigh, belowHigh);
  flow(movables, aboveLow, belowLow);
}

/** Moves items from nodes that give to nodes that take, until one side is satisfied or no chain is left. */
function flow(movables: Movables, gives: (node: number) => boolean, takes: (node: number) => boolean): void {
  const nodes = Array.from({ length: movables.nodes }, (_, node) => node);
  let takers = nodes.filter(takes).length;
  let lastTaker: number | undefined;
  for (const giver of nodes) {
    while (takers > 0 && gives(giver)) {
      // The last taker can usually take again, which saves the search.
      const again =
        lastTaker !== undefined && takes(lastTaker) ? directStep(movables, giver, lastTaker) : null;
      const chain = again === null ? shortestChain(movables, giver, takes) : [again];
      // Once blocked, always blocked: no chain of another giver can lead through here either.
      if (chain === null) break;
      if (!moveAlong(movables, chain)) break;
      lastTaker = chain[0]?.to;
      if (lastTaker !== undefined && !takes(lastTaker)) takers--;
    }
  }
}

/** A move from `giver` straight to `taker`, if one is found among the first items. */
function directStep(movables: Movables, giver: number, taker: number): Step | null {
  let compared = 0;
  for (const item of movables.itemsOf(giver)) {
    if (movables.canMove(item, giver, taker)) return { item, from: giver, to: taker };
    if (++compared === COMPARED_MAX) break;
  }
  return null;
}

/** The steps from `giver` to the nearest taker, last step first; null when there is no way. */
function shortestChain(movables: Movables, giver: number, takes: (node: number) => boolean): Step[] | null {
  const reachedBy: (Step | undefined)[] = new Array(movables.nodes);
  let unreached = Array.from({ length: movables.nodes }, (_, node) => node);
  const queue = [giver];
  for (const from of queue) {
    for (const item of movables.itemsOf(from)) {
      const before = queue.length;
      for (const to of movables.receiversOf(item) ?? unreached) {
        if (to === giver || reachedBy[to] !== undefined || !movables.canMove(item, from, to)) continue;
        reachedBy[to] = { item, from, to };
        if (takes(to)) return chainTo(to, giver, reachedBy);
        queue.push(to);
      }
      if (queue.length > before) unreached = unreached.filter((node) => reachedBy[node] === undefined);
    }
  }
  return null;
}

function chainTo(taker: number, giver: number, reachedBy: readonly (Step | undefined)[]): Step[] {
  const chain: Step[] = [];
  let at = taker;
  while (at !== giver) {
    const step = reachedBy[at];
    if (step === undefined) break;
    chain.push(step);
    at = step.from;
  }
  return chain;
}

/**
 * Makes the steps, starting at the taker. Returns false if one step made another impossible, which ends this
 * giver's turn.
 */
function moveAlong(movables: Movables, chain: readonly Step[]): boolean {
  const only = chain.length === 1 ? chain[0] : undefined;
  if (only !== undefined) {
    movables.move(bestItem(movables, only), only.from, only.to);
    return true;
  }
  for (const { item, from, to } of chain) {
    if (!movables.canMove(item, from, to)) return false;
    movables.move(item, from, to);
  }
  return true;
}

function bestItem(movables: Movables, { item, from, to }: Step): number {
  let best = item;
  let bestPreference = movables.preference(item, from, to);
  let compared = 0;
  for (const other of movables.itemsOf(from)) {
    if (compared++ === COMPARED_MAX) break;
    if (!movables.canMove(other, from, to)) continue;
    const preference = movables.preference(other, from, to);
    if (preference <= bestPreference) continue;
    best = other;
    bestPreference = preference;
  }
  return best;
}
