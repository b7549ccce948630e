/** What a member tells the leader of the system group for automatic splits. */

import { WireError } from "../../network/wire/wire-error.ts";
import { SHARD_OPTIONS } from "../../runtime/config/shard-options.ts";
import type { ShardLimits } from "../placement/planner.ts";
import type { MemberLoad } from "./load-meter.ts";

/** The options of `--shards auto` that one member has. */
export interface MemberLimits extends ShardLimits {
  /** The member has `--shards auto`. Otherwise only its values that differ from the defaults count. */
  readonly hasFlag: boolean;
}

export interface GrowthReport {
  /** null: a member of an earlier release without `--shards auto`. */
  readonly limits: MemberLimits | null;
  /** null: a member of an earlier release. */
  readonly load: MemberLoad | null;
}

/** Of the limits that members name, those that split latest and least. A limit that no member names keeps its `stored` value. */
export function mostCautious(all: readonly MemberLimits[], stored?: ShardLimits): ShardLimits {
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

/** Earlier releases take limits in the first field for the flag. They split by `ledSizes`, the bytes and keys of the shards led here. */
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

/** Throws `WireError`. */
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
