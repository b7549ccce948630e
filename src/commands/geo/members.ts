/** Places of members. They are sorted sets, whose scores are the places. */

import { SYNTAX_ERROR } from "../../shard/execution/arguments.ts";
import { inSteps } from "../../shard/execution/incremental.ts";
import { singleKeyCall } from "../../shard/execution/shard-command.ts";
import { ErrorReply, type Reply } from "../../shard/reply.ts";
import { sortedSetKind } from "../../store/values/sorted-set.ts";
import { addMany } from "../zset/add-members.ts";
import type { Member } from "../zset/scored-members.ts";
import { placeArguments, unitArgument } from "./arguments.ts";
import { distanceBetween } from "./distance.ts";
import { geohashOf, placeOfScore, scoreOfPlace } from "./geohash.ts";

/** Decimals of a distance. */
const DECIMALS = 4;

export const GEOADD = singleKeyCall({
  name: "geoadd",
  arity: -5,
  flags: ["write", "denyoom"],
  group: "geo",
  syntax:
    "key [NX|XX] [CH] longitude:double latitude:double member [longitude:double latitude:double member ...]",
  summary: "Adds one or more members to a geospatial index. The key is created if it doesn't exist.",
  form: "scored",
  ...inSteps(
    (call) => (call.args.length - 2) / 3,
    function* (call) {
      const { args } = call;
      const words = new Set<string>();
      let first = 2;
      for (; ["NX", "XX", "CH"].includes(args[first]?.toUpperCase() ?? ""); first++)
        words.add(call.arg(first).toUpperCase());
      const isIncomplete = first === args.length || (args.length - first) % 3 !== 0;
      if (isIncomplete || (words.has("NX") && words.has("XX"))) return SYNTAX_ERROR;
      const members: Member[] = [];
      for (let at = first; at < args.length; at += 3) {
        const place = placeArguments(call.arg(at), call.arg(at + 1));
        if (place instanceof ErrorReply) return place;
        members.push([call.arg(at + 2), scoreOfPlace(place)]);
      }
      return yield* addMany(call, members, {
        onlyNew: words.has("NX"),
        onlyPresent: words.has("XX"),
        onlyGreater: false,
        onlyLower: false,
        countsChanged: words.has("CH"),
      });
    },
  ),
});

export const GEODIST = singleKeyCall({
  name: "geodist",
  arity: -4,
  flags: ["readonly"],
  group: "geo",
  syntax: "key member1 member2 [M|KM|FT|MI]",
  summary: "Returns the distance between two members of a geospatial index.",
  run(call): Reply {
    const { args } = call;
    const unit = args.length === 4 ? 1 : unitArgument(call.arg(4));
    if (args.length > 5) return SYNTAX_ERROR;
    if (unit instanceof ErrorReply) return unit;
    const set = call.find(call.arg(1), sortedSetKind);
    if (set === undefined || set instanceof ErrorReply) return set ?? null;
    const [from, to] = [set.get(call.arg(2)), set.get(call.arg(3))];
    if (from === undefined || to === undefined) return null;
    return toldDistance(distanceBetween(placeOfScore(from), placeOfScore(to)) / unit);
  },
});

export const GEOHASH = singleKeyCall({
  name: "geohash",
  arity: -2,
  flags: ["readonly"],
  group: "geo",
  syntax: "key [member [member ...]]",
  summary: "Returns members from a geospatial index as geohash strings.",
  run(call): Reply {
    const set = call.find(call.arg(1), sortedSetKind);
    if (set instanceof ErrorReply) return set;
    return call.args.slice(2).map((member) => {
      const score = set?.get(member);
      return score === undefined ? null : geohashOf(placeOfScore(score));
    });
  },
});

export const GEOPOS = singleKeyCall({
  name: "geopos",
  arity: -2,
  flags: ["readonly"],
  group: "geo",
  syntax: "key [member [member ...]]",
  summary: "Returns the longitude and latitude of members from a geospatial index.",
  form: "places",
  run(call): Reply {
    const set = call.find(call.arg(1), sortedSetKind);
    if (set instanceof ErrorReply) return set;
    return call.args.slice(2).map((member) => {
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
