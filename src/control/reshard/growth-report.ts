/** What a member tells the leader of the system group for automatic splits. */

import type { ShardLimits } from "../../fleet/placement/planner.ts";
import { SHARD_OPTIONS } from "../../foundation/config/shard-options.ts";
import { WireError } from "../../foundation/encoding/wire-error.ts";
import type { MemberLoad } from "./load-meter.ts";

/** The options of `--shards auto` that one member has. */
export interface MemberLimits extends ShardLimits {
  /** Whether the member has `--shards auto`. Without that flag, only those of its limits count that differ from the defaults. */
  readonly hasFlag: boolean;
}

export interface GrowthReport {
  /** The member's limits, or null for a member of an earlier release without `--shards auto`. */
  readonly limits: MemberLimits | null;
  /** The member's load, or null for a member of an earlier release. */
  readonly load: MemberLoad | null;
}

/**
 * Combines the limits of all members by taking the lowest `shardsMax` and the highest value of every other limit. A limit that no
 * member sets keeps its `stored` value.
 */
export function combineLimits(all: readonly MemberLimits[], stored?: ShardLimits): ShardLimits {
  const given = (name: keyof ShardLimits): readonly number[] => {
    const standard = SHARD_OPTIONS[name].default;
    const values = all.flatMap((member) => (member.hasFlag || member[name] !== standard ? member[name] : []));
    return values.length > 0 ? values : [stored?.[name] ?? standard];
  };
  return {
    shardsMin: Math.max(...given("shardsMin")),
    shardsMax: Math.min(...given("shardsMax")),
    splitSizeBytes: Math.max(...given("splitSizeBytes")),
    splitAfterMs: Math.max(...given("splitAfterMs")),
    mergeAfterMs: Math.max(...given("mergeAfterMs")),
  };
}

/**
 * Encodes a report so that earlier releases can read it too. They assume that a member has `--shards auto` if the first field
 * holds limits. They decide about splits from `ledSizes`, the bytes and keys of the shards that this node leads.
 */
export function encodeGrowthReport(
  { limits, load }: GrowthReport,
  ledSizes: readonly (readonly [bytes: number, keys: number])[],
): unknown {
  const numbers = limits && [
    limits.shardsMax,
    limits.splitSizeBytes,
    limits.splitAfterMs,
    limits.shardsMin,
    limits.mergeAfterMs,
  ];
  return [
    limits?.hasFlag === true ? numbers : null,
    ledSizes,
    numbers,
    load && [load.busy, load.isDivisible],
  ];
}

/** Decodes a report of this or an earlier release. Throws `WireError` if it is malformed. */
export function decodeGrowthReport(value: unknown): GrowthReport {
  const [withFlag, , limits = withFlag, loadRow = null] = listOf(value);
  const [busy, isDivisible] = loadRow === null ? [] : listOf(loadRow);
  const load = loadRow === null ? null : { busy: amountOf(busy), isDivisible: isDivisible === true };
  if (limits === null) return { limits, load };
  const [most, size, after, least = 1, mergeAfter = SHARD_OPTIONS.mergeAfterMs.default] = listOf(limits);
  return {
    limits: {
      shardsMin: amountOf(least),
      shardsMax: amountOf(most),
      splitSizeBytes: amountOf(size),
      splitAfterMs: amountOf(after),
      mergeAfterMs: amountOf(mergeAfter),
      hasFlag: withFlag !== null,
    },
    load,
  };
}

function listOf(value: unknown): readonly unknown[] {
  if (Array.isArray(value)) return value;
  throw new WireError("malformed growth report: expected a list", 0);
}

function amountOf(value: unknown): number {
  if (typeof value === "number" && value >= 0 && Number.isFinite(value)) return value;
  throw new WireError("malformed growth report: expected a number", 0);
}
