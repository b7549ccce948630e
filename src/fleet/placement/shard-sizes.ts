/**
 * Predicts the sizes of the shards after splits or merges. Hashing divides most data evenly, but the keys of one hash tag or placement
 * rule stay together, and so does one large key. A sample of each shard's keys finds such groups.
 */
import {
  addUsage,
  type FleetSizes,
  type KeyGroup,
  NO_USAGE,
  type ShardSample,
  scaleUsage,
  type Usage,
} from "./usage.ts";

/** A sample that accounts for less than this share of its shard has missed some large keys. */
const EXPLAINED_MIN = 0.5;

/** Predicts the sizes of `count` shards, where `count` results from doubling or halving the present number. */
export function sizesAt({ shards, samples }: Pick<FleetSizes, "shards" | "samples">, count: number): Usage[] {
  const sizes: Usage[] = Array.from({ length: count }, () => NO_USAGE);
  const add = (position: number, size: Usage): void => {
    sizes[position % count] = addUsage(size, sizes[position % count]);
  };
  const parts = Math.max(1, count / shards.length);
  const typical = parts === 1 ? NO_USAGE : medianShard(shards);
  for (const [shard, size] of shards.entries()) {
    const groups = parts === 1 ? [] : groupsOf(shard, size, samples?.get(shard), typical);
    for (const { position, share } of groups) add(position, scaleUsage(size, share));
    const divisible = groups.reduce((left, { share }) => left - share, 1);
    for (let part = 0; part < parts; part++)
      add(shard + part * shards.length, scaleUsage(size, Math.max(0, divisible) / parts));
  }
  return sizes;
}

/** The size of the largest group of keys that no split divides. */
export function largestGroup({ shards, samples }: Pick<FleetSizes, "shards" | "samples">): Usage {
  const typical = medianShard(shards);
  return shards
    .flatMap((size, shard) =>
      groupsOf(shard, size, samples?.get(shard), typical).map(({ share }) => scaleUsage(size, share)),
    )
    .reduce((most, size) => (size.bytes > most.bytes ? size : most), NO_USAGE);
}

/** The lower median of `sizes` in each unit. */
export function medianShard(sizes: readonly Usage[]): Usage {
  const median = (unit: keyof Usage): number =>
    sizes.map((size) => size[unit]).sort((left, right) => right - left)[Math.floor(sizes.length / 2)] ?? 0;
  return { bytes: median("bytes"), entries: median("entries"), heapBytes: median("heapBytes") };
}

/**
 * Returns the indivisible groups of keys in the sample, and one more for large keys that the sample has missed. Those keys count
 * as indivisible only as far as they make the shard larger than a `typical` one, because many large keys would have spread over
 * all shards.
 */
function groupsOf(
  shard: number,
  size: Usage,
  sample: ShardSample | undefined,
  typical: Usage,
): readonly KeyGroup[] {
  const { groups = [], explained = 0 } = sample ?? {};
  if (explained >= EXPLAINED_MIN || size.bytes <= typical.bytes) return groups;
  return [...groups, { position: shard, share: Math.min(1 - explained, 1 - typical.bytes / size.bytes) }];
}
