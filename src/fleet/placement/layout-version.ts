/**
 * One number that orders the layouts of a cluster. Their number of shards does not: 8 can become 4, and 8 again. Until the first merge
 * the version is that number, which is what releases without merges send in its place.
 * @see docs/decisions/0062-splits-and-merges.md
 */
import { SHARDS_MAX } from "../../foundation/base/ids.ts";

const HALVING_STEP = 2 * SHARDS_MAX;
/** Each halving needs a range of Raft terms of its own. @see base/generations.ts */
export const HALVINGS_MAX = 2 ** 20;

/** `halvings`: how often the cluster has halved its shards. */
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
