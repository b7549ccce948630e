/**
 * Weighted rendezvous hashing: each node gets a score for each shard, and the highest wins. A leaving node
 * gives up only what it had won, a new node takes only what it wins, and over many shards a node wins in
 * proportion to its weight. Scores are equal on all machines: integer arithmetic up to one logarithm, whose
 * last bits are rounded away.
 *
 * @see Thaler and Ravishankar, "Using name-based mappings to increase hit rates" (1998); weights after
 * Schindelhauer.
 */
import type { NodeId } from "../../foundation/base/ids.ts";

/** Scores are multiples of 2^-16. */
const SCORE_SCALE = 65_536;

/** The part of the score that depends on the node alone: 32 bits. */
export function nodeSeed(id: NodeId): number {
  const high = Number.parseInt(id.slice(0, 8), 16);
  const low = Number.parseInt(id.slice(8), 16);
  return mix(mix(high) ^ low);
}

/**
 * The score of the node with `seed` and `weight` (above 0) for `shard`. The highest wins; on a tie the caller
 * decides by id.
 */
export function rendezvousScore(seed: number, shard: number, weight: number): number {
  const uniform = (mix(seed ^ mix(shard + 0x9e37_79b9)) + 0.5) / 0x1_0000_0000;
  return Math.round((weight / -Math.log(uniform)) * SCORE_SCALE);
}

/** A hash to 0 .. 2^32-1 in which every bit of the result depends on every bit of `value`. */
function mix(value: number): number {
  let mixed = value | 0;
  mixed = Math.imul(mixed ^ (mixed >>> 16), 0x7feb_352d);
  mixed = Math.imul(mixed ^ (mixed >>> 15), 0x846c_a68b);
  return (mixed ^ (mixed >>> 16)) >>> 0;
}
