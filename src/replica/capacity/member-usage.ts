/** What a member's replicas hold and may hold, and how it reports that to another member. */
import { type ShardId, shardId, shardOfGroup } from "../../base/ids.ts";
import type { MultiRaft } from "../../host/multi-raft.ts";
import { WireError } from "../../wire/wire-error.ts";
import { ShardMachine } from "../shard-machine.ts";

export const USAGE_UNITS = ["bytes", "entries", "heapBytes"] as const;

/** Accounted bytes, keys, and the bytes that are on V8's heap. */
export type Usage = Readonly<Record<(typeof USAGE_UNITS)[number], number>>;

export const NO_USAGE: Usage = Object.freeze({ bytes: 0, entries: 0, heapBytes: 0 });

/** Releases before 0.4.0 report 0 for both counters. */
export interface ReplicaUsage extends Usage {
  /** Keys that the replica has evicted for lack of memory. */
  readonly evictions: number;
  readonly revision: number;
}

export interface MemberUsage {
  /** For all replicas together. Infinity: no limit. */
  readonly limit: Usage;
  readonly shards: ReadonlyMap<ShardId, ReplicaUsage>;
}

export function ownUsage(groups: MultiRaft, limit: Usage): MemberUsage {
  const shards = new Map<ShardId, ReplicaUsage>();
  for (const { id, machine } of groups.groups()) {
    if (!(machine instanceof ShardMachine)) continue;
    const { accountedBytes: bytes, entryCount: entries, heapBytes, statistics, revision } = machine.cache;
    shards.set(shardOfGroup(id), { bytes, entries, heapBytes, evictions: statistics.evictions, revision });
  }
  return { limit, shards };
}

export function encodeUsage({ limit, shards }: MemberUsage): unknown {
  const numbers = (usage: Usage) => USAGE_UNITS.map((unit) => Math.min(usage[unit], Number.MAX_SAFE_INTEGER));
  return [
    numbers(limit),
    [...shards].map(([shard, usage]) => [shard, numbers(usage), usage.evictions, usage.revision]),
  ];
}

/** Throws `WireError`. */
export function decodeUsage(value: unknown): MemberUsage {
  const [limit, shards] = list(value);
  const entries = list(shards).map((entry) => {
    const [shard, usage, evictions = 0, revision = 0] = list(entry);
    return [
      shardId(amount(shard)),
      { ...usageOf(usage), evictions: amount(evictions), revision: amount(revision) },
    ] as const;
  });
  return { limit: usageOf(limit), shards: new Map(entries) };
}

function usageOf(value: unknown): Usage {
  const [bytes, entries, heapBytes] = list(value);
  return { bytes: amount(bytes), entries: amount(entries), heapBytes: amount(heapBytes) };
}

function list(value: unknown): readonly unknown[] {
  if (Array.isArray(value)) return value;
  throw new WireError("malformed usage report: expected a list", 0);
}

function amount(value: unknown): number {
  if (typeof value === "number" && value >= 0) return value;
  throw new WireError("malformed usage report: expected a number", 0);
}
