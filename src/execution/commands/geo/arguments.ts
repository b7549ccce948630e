/** Places and lengths, as Redis reads them. */

import { ErrorReply, refusal } from "../../../storage/shard/reply.ts";
import { scoreArgument } from "../zset/score-arguments.ts";
import type { Place } from "./distance.ts";
import { LATITUDE_MAX, LONGITUDE_MAX } from "./geohash.ts";

const METERS: ReadonlyMap<string, number> = new Map([
  ["m", 1],
  ["km", 1_000],
  ["ft", 0.3048],
  ["mi", 1_609.34],
]);
const UNKNOWN_UNIT = refusal("ERR unsupported unit provided. please use M, KM, FT, MI");

export function placeArguments(longitudeText: string, latitudeText: string): Place | ErrorReply {
  const longitude = scoreArgument(longitudeText);
  if (longitude instanceof ErrorReply) return longitude;
  const latitude = scoreArgument(latitudeText);
  if (latitude instanceof ErrorReply) return latitude;
  if (Math.abs(longitude) > LONGITUDE_MAX || Math.abs(latitude) > LATITUDE_MAX) {
    const told = [longitude, latitude].map((degrees) =>
      Number.isFinite(degrees) ? degrees.toFixed(6) : String(degrees).replace("Infinity", "inf"),
    );
    return refusal(`ERR invalid longitude,latitude pair ${told.join(",")}`);
  }
  return { longitude, latitude };
}

/** The meters of a unit. */
export function unitArgument(text: string): number | ErrorReply {
  return METERS.get(text.toLowerCase()) ?? UNKNOWN_UNIT;
}

/** A length that is not negative, in whatever unit follows. `name`: what Redis calls it where it is none. */
export function lengthArgument(text: string, name: string): number | ErrorReply {
  return scoreArgument(text, refusal(`ERR need numeric ${name}`));
}
