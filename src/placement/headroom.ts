/**
 * How well a number of shards uses a fleet. A replica cannot span machines, so few shards leave memory and processors unused: one shard
 * runs on three machines, however many there are.
 */
import { SHARDS_MAX } from "../base/ids.ts";
import { fillOf, scaleUsage, type Usage } from "./usage.ts";

/** The fill at which shards split for memory. The rest takes the writes that arrive while replicas move. */
export const SPLIT_FILL = 0.5;
/** For memory, more shards must be better by this factor, because each of them costs throughput. */
export const GAIN_MIN = 1.15;
/** Each doubling of the shards costs up to this factor of throughput, by `npm run bench:horizontal`. */
const DOUBLING_COST = 1.3;
/** The search for the headroom covers 2 to the power of plus and minus this. */
const EXPONENT_MAX = 32;
const SEARCH_STEPS = 24;

export interface FleetMachine {
  readonly zone: string;
  /** What it can hold in shards. */
  readonly limit: Usage;
  /** Of each of its workers. A replica lies in one heap. */
  readonly heapLimits: readonly number[];
}

export interface Fleet {
  readonly replicationFactor: number;
  readonly machines: readonly FleetMachine[];
}

/** The factor by which `total` can grow, in `shardCount` equal shards and with the best placement. Below 1, it does not fit. */
export function headroomOf(fleet: Fleet, total: Usage, shardCount: number): number {
  const copies = Math.min(fleet.replicationFactor, fleet.machines.length);
  const zones = new Map<string, FleetMachine[]>();
  for (const machine of fleet.machines)
    zones.set(machine.zone, [...(zones.get(machine.zone) ?? []), machine]);
  let copiesPerZone = 1;
  while (sum([...zones.values()], ({ length }) => Math.min(length, copiesPerZone)) < copies) copiesPerZone++;
  const fits = (factor: number): boolean => {
    const shard = scaleUsage(total, factor / shardCount);
    const slotsOf = ({ limit, heapLimits }: FleetMachine): number =>
      Math.min(
        shardCount,
        Math.floor(1 / fillOf(shard, limit)),
        shard.heapBytes === 0 ? shardCount : sum(heapLimits, (heap) => Math.floor(heap / shard.heapBytes)),
      );
    const slots = sum([...zones.values()], (zone) =>
      Math.min(shardCount * copiesPerZone, sum(zone, slotsOf)),
    );
    return slots >= shardCount * copies;
  };
  let [low, high] = [-EXPONENT_MAX, EXPONENT_MAX];
  for (let step = 0; step < SEARCH_STEPS; step++) {
    const middle = (low + high) / 2;
    if (fits(2 ** middle)) low = middle;
    else high = middle;
  }
  return 2 ** low;
}

/**
 * The fewest shards, by doubling `shardCount`, that have more headroom: as much as is `enough`, or nearly as much as any number has.
 * null if no number is clearly better.
 */
export function betterCount(fleet: Fleet, total: Usage, shardCount: number, enough: number): number | null {
  const counts: number[] = [];
  for (let count = 2 * shardCount; count <= SHARDS_MAX; count *= 2) counts.push(count);
  const present = headroomOf(fleet, total, shardCount);
  const best = headroomOf(fleet, total, counts.at(-1) ?? shardCount);
  if (best < GAIN_MIN * present) return null;
  const aim = Math.min(enough, best / GAIN_MIN);
  return counts.find((count) => headroomOf(fleet, total, count) >= aim) ?? null;
}

/** Whether twice as many shards would take enough of the requests from the busiest worker to pay for their smaller log entries. */
export function doublingRelievesLoad({ replicationFactor, machines }: Fleet, shardCount: number): boolean {
  const none = Number.POSITIVE_INFINITY;
  // A worker's heap is the one resource that it does not share, so it can stand for its processor.
  const processors = machines.map(({ zone, heapLimits }) => ({
    zone,
    limit: { bytes: none, entries: none, heapBytes: none },
    heapLimits: heapLimits.map(() => 1),
  }));
  const load = { bytes: 0, entries: 0, heapBytes: 1 };
  const capacityOf = (count: number): number =>
    headroomOf({ replicationFactor, machines: processors }, load, count);
  return 2 * shardCount <= SHARDS_MAX && capacityOf(2 * shardCount) >= DOUBLING_COST * capacityOf(shardCount);
}

function sum<Item>(items: readonly Item[], amountOf: (item: Item) => number): number {
  return items.reduce((total, item) => total + amountOf(item), 0);
}
