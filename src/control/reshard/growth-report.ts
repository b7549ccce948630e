/** What a member tells the leader of the system group for automatic splits. */

import type { ShardLimits } from "../../fleet/placement/planner.ts";
import { SHARD_OPTIONS } from "../../foundation/config/shard-options.ts";
import * as wire from "../../foundation/encoding/wire.ts";
import { defineQuery } from "../../network/transport/call.ts";
import type { MemberLoad } from "./load-meter.ts";

/** The options of `--shards auto` that one member has. */
interface MemberLimits extends ShardLimits {
  /** Whether the member has `--shards auto`. Without that flag, only those of its limits count that differ from the defaults. */
  readonly hasFlag: boolean;
}

export interface GrowthReport {
  readonly limits: MemberLimits;
  readonly load: MemberLoad;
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
const LIMITS = wire.row({
  shardsMax: AMOUNT,
  splitSizeBytes: AMOUNT,
  splitAfterMs: AMOUNT,
  shardsMin: AMOUNT,
  mergeAfterMs: AMOUNT,
});
const LOAD = wire.row({ busy: AMOUNT, isDivisible: wire.flag });

/** Returns the report of a member. The first field repeats the limits if the member has `--shards auto`. The second is unused. */
export const GROWTH = defineQuery("node.growth", {
  response: wire.mapped(
    wire.tuple(wire.nullable(LIMITS), wire.unchecked(), LIMITS, LOAD),
    ([withFlag, , limits, load]): GrowthReport => ({
      limits: { ...limits, hasFlag: withFlag !== null },
      load,
    }),
    ({ limits, load }) => [limits.hasFlag ? limits : null, null, limits, load] as const,
  ),
});
