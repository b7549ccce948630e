/**
 * A layout version is a number that grows with every split and merge. The number of shards cannot order layouts, because 8 shards
 * can become 4 and then 8 again. Until the first merge, the version equals the number of shards, which is what releases without
 * merges send in its place.
 *
 * @see docs/decisions/0062-splits-and-merges.md
 */
import { SHARDS_MAX } from "../../foundation/base/ids.ts";

const HALVING_STEP = 2 * SHARDS_MAX;
/** The number of halvings is limited, because each needs a range of Raft terms of its own. @see base/generations.ts */
export const HALVINGS_MAX = 2 ** 20;

/** Returns the layout version of a cluster that has `shardCount` shards, and has halved its shards `halvings` times. */
export function layoutVersionOf(halvings: number, shardCount: number): number {
  return halvings * HALVING_STEP + shardCount;
}

export function shardCountIn(layoutVersion: number): number {
  return layoutVersion % HALVING_STEP;
}

export function halvingsIn(layoutVersion: number): number {
  return Math.floor(layoutVersion / HALVING_STEP);
}

export function isLayoutVersion(value: number): boolean {
  const count = shardCountIn(value);
  return count >= 1 && count <= SHARDS_MAX && halvingsIn(value) <= HALVINGS_MAX;
}
