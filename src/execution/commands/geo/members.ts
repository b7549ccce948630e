/** Places of members. They are sorted sets, whose scores are the places. */

import { events } from "../../../storage/shard/effects/key-events.ts";
import { VERBATIM } from "../../../storage/shard/effects/replication.ts";
import { SYNTAX_ERROR } from "../../../storage/shard/execution/arguments.ts";
import { inSteps } from "../../../storage/shard/execution/incremental.ts";
import { ErrorReply, type Reply } from "../../../storage/shard/reply.ts";
import { sortedSetKind } from "../../../storage/store/values/sorted-set.ts";
import { defineCommand, oneKey } from "../define-command.ts";
import { addMany } from "../zset/add-members.ts";
import type { Member } from "../zset/scored-members.ts";
import { placeArguments, unitArgument } from "./arguments.ts";
import { distanceBetween } from "./distance.ts";
import { geohashOf, placeOfScore, scoreOfPlace } from "./geohash.ts";

/** Decimals of a distance. */
const DECIMALS = 4;

export const GEOADD = defineCommand({
  name: "geoadd",
  executes: "shard",
  arity: -5,
  flags: ["write", "denyoom"],
  keys: oneKey("RW update"),
  group: "geo",
  syntax:
    "key [NX|XX] [CH] longitude:double latitude:double member [longitude:double latitude:double member ...]",
  summary: "Adds one or more members to a geospatial index. The key is created if it doesn't exist.",
  notifies: events("zset", "zadd"),
  replicates: VERBATIM,
  form: "scored",
  ...inSteps(
    (context) => (context.args.length - 2) / 3,
    function* (context) {
      const { args } = context;
      const words = new Set<string>();
      let first = 2;
      for (; ["NX", "XX", "CH"].includes(args[first]?.toUpperCase() ?? ""); first++)
        words.add(context.arg(first).toUpperCase());
      const isIncomplete = first === args.length || (args.length - first) % 3 !== 0;
      if (isIncomplete || (words.has("NX") && words.has("XX"))) return SYNTAX_ERROR;
      const members: Member[] = [];
      for (let at = first; at < args.length; at += 3) {
        const place = placeArguments(context.arg(at), context.arg(at + 1));
        if (place instanceof ErrorReply) return place;
        members.push([context.arg(at + 2), scoreOfPlace(place)]);
      }
      return yield* addMany(context, members, {
        onlyNew: words.has("NX"),
        onlyPresent: words.has("XX"),
        onlyGreater: false,
        onlyLower: false,
        countsChanged: words.has("CH"),
      });
    },
  ),
});

export const GEODIST = defineCommand({
  name: "geodist",
  executes: "shard",
  arity: -4,
  flags: ["readonly"],
  keys: oneKey("RO access"),
  group: "geo",
  syntax: "key member1 member2 [M|KM|FT|MI]",
  summary: "Returns the distance between two members of a geospatial index.",
  run(context): Reply {
    const { args } = context;
    const unit = args.length === 4 ? 1 : unitArgument(context.arg(4));
    if (args.length > 5) return SYNTAX_ERROR;
    if (unit instanceof ErrorReply) return unit;
    const set = context.find(context.arg(1), sortedSetKind);
    if (set === undefined || set instanceof ErrorReply) return set ?? null;
    const [from, to] = [set.get(context.arg(2)), set.get(context.arg(3))];
    if (from === undefined || to === undefined) return null;
    return toldDistance(distanceBetween(placeOfScore(from), placeOfScore(to)) / unit);
  },
});

export const GEOHASH = defineCommand({
  name: "geohash",
  executes: "shard",
  arity: -2,
  flags: ["readonly"],
  keys: oneKey("RO access"),
  group: "geo",
  syntax: "key [member [member ...]]",
  summary: "Returns members from a geospatial index as geohash strings.",
  run(context): Reply {
    const set = context.find(context.arg(1), sortedSetKind);
    if (set instanceof ErrorReply) return set;
    return context.args.slice(2).map((member) => {
      const score = set?.get(member);
      return score === undefined ? null : geohashOf(placeOfScore(score));
    });
  },
});

export const GEOPOS = defineCommand({
  name: "geopos",
  executes: "shard",
  arity: -2,
  flags: ["readonly"],
  keys: oneKey("RO access"),
  group: "geo",
  syntax: "key [member [member ...]]",
  summary: "Returns the longitude and latitude of members from a geospatial index.",
  form: "places",
  run(context): Reply {
    const set = context.find(context.arg(1), sortedSetKind);
    if (set instanceof ErrorReply) return set;
    return context.args.slice(2).map((member) => {
      const score = set?.get(member);
      return score === undefined ? null : toldPlace(score);
    });
  },
});

export function toldPlace(score: number): Reply {
  const { longitude, latitude } = placeOfScore(score);
  return [longitude, latitude];
}

/** With four decimals, half to even. */
export function toldDistance(distance: number): string {
  const scaled = distance * 10 ** DECIMALS;
  const below = Math.floor(scaled);
  const isHalf = scaled - below === 0.5;
  const digits = String(isHalf ? below + (below % 2) : Math.round(scaled)).padStart(DECIMALS + 1, "0");
  return `${digits.slice(0, -DECIMALS)}.${digits.slice(-DECIMALS)}`;
}
