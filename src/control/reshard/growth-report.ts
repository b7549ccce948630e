/** What a member tells the leader of the system group for automatic splits. */

import type { ShardLimits } from "../../fleet/placement/planner.ts";
import { SINCE } from "../../foundation/base/cluster-version.ts";
import { SHARD_OPTIONS } from "../../foundation/config/shard-options.ts";
import * as wire from "../../foundation/encoding/wire.ts";
import { defineQuery } from "../../network/transport/call.ts";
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

const AMOUNT = wire.where(wire.amount, "a finite number", Number.isFinite);
const LIMITS = wire.nullable(
  wire.row({
    shardsMax: AMOUNT,
    splitSizeBytes: AMOUNT,
    splitAfterMs: AMOUNT,
    shardsMin: wire.withDefault(AMOUNT, 1),
    mergeAfterMs: wire.withDefault(AMOUNT, SHARD_OPTIONS.mergeAfterMs.default),
  }),
);
const LOAD = wire.nullable(wire.row({ busy: AMOUNT, isDivisible: wire.flag }));

/**
 * Returns the report of a member. Earlier releases assume that a member has `--shards auto` if the first field holds limits. They
 * decide about splits from `ledSizes`, the bytes and keys of the shards that the member leads.
 */
export const GROWTH = defineQuery("node.growth", {
  since: SINCE.shardSplits,
  response: wire.mapped(
    wire.tuple(LIMITS, wire.unchecked(), wire.optional(LIMITS), LOAD),
    ([withFlag, , limits = withFlag, load]): GrowthReport & { readonly ledSizes?: unknown } => ({
      limits: limits && { ...limits, hasFlag: withFlag !== null },
      load,
    }),
    ({ limits, ledSizes, load }) =>
      [limits?.hasFlag === true ? limits : null, ledSizes, limits, load] as const,
  ),
});
