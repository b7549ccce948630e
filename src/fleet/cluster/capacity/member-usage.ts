/** What a member's replicas hold and may hold, and how it reports that to another member. */
import { isHex64, type NodeId, nodeId, type ShardId, shardId } from "../../../foundation/base/ids.ts";
import { WireError } from "../../../foundation/encoding/wire-error.ts";
import { type MachineCapacity, type ShardSample, USAGE_UNITS, type Usage } from "../../placement/usage.ts";

/** Stands for Infinity on the wire. */
const UNLIMITED = Number.MAX_SAFE_INTEGER;

/** Releases before 0.4.0 report 0 for both counters. */
export interface ReplicaUsage extends Usage {
  /** Keys that the replica has evicted for lack of memory. */
  readonly evictions: number;
  readonly revision: number;
  /** How a split would divide the shard. Only its leader reports that, from release 0.6.0. */
  readonly sample?: ShardSample | undefined;
}

/** The facts about a fleet that take time to observe. @see fleet-history.ts */
export interface FleetTrends {
  /** Members on probation. They take part in repairs, but take no vote from a healthy member. */
  readonly unproven: ReadonlySet<NodeId>;
  /** The unproven members that have only just joined after other newcomers died. They get replicas only if no other member can. */
  readonly distrusted: ReadonlySet<NodeId>;
  readonly slow: ReadonlySet<NodeId>;
  /** The data has grown since the members last changed. */
  readonly isGrowing: boolean;
}

export interface MemberUsage {
  /** For all replicas together. Infinity: no limit. */
  readonly limit: Usage;
  readonly shards: ReadonlyMap<ShardId, ReplicaUsage>;
  /** The limits of its whole machine, with the heap and the reserved memory of this process. Absent before release 0.4.0. */
  readonly machine?: MachineCapacity;
  /** Only the leader of the system group reports its trends, from release 0.7.0. */
  readonly trends?: FleetTrends | undefined;
}

export function encodeUsage({ limit, shards, machine, trends }: MemberUsage): unknown {
  const numbers = (usage: Usage) => USAGE_UNITS.map((unit) => Math.min(usage[unit], UNLIMITED));
  const own = [
    numbers(limit),
    [...shards].map(([shard, usage]) => [
      shard,
      numbers(usage),
      usage.evictions,
      usage.revision,
      usage.sample === undefined
        ? null
        : [usage.sample.explained, usage.sample.groups.map(({ position, share }) => [position, share])],
    ]),
  ];
  if (machine === undefined) return own;
  // Every release ignores the fields after those that it knows.
  return [
    ...own,
    numbers(machine.limit),
    numbers(machine.reserved),
    Math.min(machine.fatalBytes, UNLIMITED),
    machine.evicts,
    trends === undefined
      ? null
      : [[...trends.unproven], [...trends.distrusted], [...trends.slow], trends.isGrowing],
  ];
}

/** Throws `WireError`. */
export function decodeUsage(value: unknown): MemberUsage {
  const [limit, shards, machineLimit, reserved, fatalBytes, evicts, trends = null] = list(value);
  const entries = list(shards).map((entry) => {
    const [shard, usage, evictions = 0, revision = 0, sample = null] = list(entry);
    return [
      shardId(amount(shard)),
      {
        ...usageOf(usage),
        evictions: amount(evictions),
        revision: amount(revision),
        ...(sample === null ? {} : { sample: sampleOf(sample) }),
      },
    ] as const;
  });
  const own = { limit: usageOf(limit), shards: new Map(entries) };
  if (machineLimit === undefined) return own;
  return {
    ...own,
    machine: {
      limit: usageOf(machineLimit),
      reserved: usageOf(reserved),
      fatalBytes: amount(fatalBytes),
      // Releases before 0.7.0 do not report their policy, but they report no fatal size while they evict.
      evicts: typeof evicts === "boolean" ? evicts : !Number.isFinite(amount(fatalBytes)),
    },
    ...(trends === null ? {} : { trends: trendsOf(trends) }),
  };
}

function trendsOf(value: unknown): FleetTrends {
  const [unproven, distrusted, slow, isGrowing] = list(value);
  return {
    unproven: nodesOf(unproven),
    distrusted: nodesOf(distrusted),
    slow: nodesOf(slow),
    isGrowing: isGrowing === true,
  };
}

function nodesOf(value: unknown): ReadonlySet<NodeId> {
  return new Set(
    list(value).map((node) => {
      if (typeof node === "string" && isHex64(node)) return nodeId(node);
      throw new WireError("malformed usage report: expected a node id", 0);
    }),
  );
}

function sampleOf(value: unknown): ShardSample {
  const [explained, groups] = list(value);
  const share = (number: unknown): number => Math.min(1, amount(number));
  return {
    explained: share(explained),
    groups: list(groups).map((group) => {
      const [position, bytes] = list(group);
      return { position: shardId(amount(position)), share: share(bytes) };
    }),
  };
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
  if (typeof value === "number" && value >= 0) return value >= UNLIMITED ? Number.POSITIVE_INFINITY : value;
  throw new WireError("malformed usage report: expected a number", 0);
}
