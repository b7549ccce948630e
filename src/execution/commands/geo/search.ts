/** Members in a circle or a box: GEOSEARCH, and GEORADIUS that came before it. */

import { events } from "../../../storage/shard/effects/key-events.ts";
import { BY_VALUE } from "../../../storage/shard/effects/replication.ts";
import { MEMBERS_AT_ONCE_MAX, TOO_MANY_MEMBERS } from "../../../storage/shard/execution/arguments.ts";
import {
  EFFORT_AT_ONCE_MAX,
  EFFORT_OF_MEMBER,
  inSteps,
} from "../../../storage/shard/execution/incremental.ts";
import type { ShardContext } from "../../../storage/shard/execution/shard-context.ts";
import { nameSteps, STEPS_PER_CHANGED } from "../../../storage/shard/metering/prices.ts";
import { ErrorReply, type Reply } from "../../../storage/shard/reply.ts";
import type { ScoredMembers, SortedSet } from "../../../storage/store/collections/sorted-set.ts";
import { sortedSetKind } from "../../../storage/store/values/sorted-set.ts";
import { orderOf, PIECE_MEMBERS, type Work } from "../../../storage/store/work.ts";
import type { CommandSpec } from "../command-spec.ts";
import { defineCommand, oneKey } from "../define-command.ts";
import { STORED_DISTANCE } from "../shared/differences.ts";
import { inOrder } from "../zset/scored-members.ts";
import { placeOfScore, scoresOf } from "./geohash.ts";
import { toldDistance, toldPlace } from "./members.ts";
import { type GeoSearch, GeoSearchReader, type SearchCommand, type Told } from "./search-options.ts";
import { cellsOver, distanceInside, type GeoShape } from "./shape.ts";

const STEPS_PER_CELL = 200;

const UNIT = "(M|KM|FT|MI)";
const TOLD = "[WITHCOORD] [WITHDIST] [WITHHASH] [COUNT count [ANY]] [ASC|DESC]";
const CENTER = "(FROMMEMBER member|FROMLONLAT longitude:double latitude:double)";
const REACH = `(BYRADIUS radius:double ${UNIT}|BYBOX width:double height:double ${UNIT})`;
const STORE = "[STORE key|STOREDIST key]";
const FROM_PLACE = `key longitude:double latitude:double radius:double ${UNIT} ${TOLD}`;
const FROM_MEMBER = `key member radius:double ${UNIT} ${TOLD}`;

export const GEORADIUS = storingRadius(
  "georadius",
  6,
  `${FROM_PLACE} ${STORE}`,
  "Queries a geospatial index for members within a distance from a coordinate, optionally stores the result.",
);
export const GEORADIUSBYMEMBER = storingRadius(
  "georadiusbymember",
  5,
  `${FROM_MEMBER} ${STORE}`,
  "Queries a geospatial index for members within a distance from a member, optionally stores the result.",
);
export const GEORADIUS_RO = searching(
  { name: "georadius_ro", optionsAt: 6, isSearch: false, mayStore: false },
  -6,
  FROM_PLACE,
  "Returns members from a geospatial index that are within a distance from a coordinate.",
);
export const GEORADIUSBYMEMBER_RO = searching(
  { name: "georadiusbymember_ro", optionsAt: 5, isSearch: false, mayStore: false },
  -5,
  FROM_MEMBER,
  "Returns members from a geospatial index that are within a distance from a member.",
);
export const GEOSEARCH = searching(
  { name: "geosearch", optionsAt: 2, isSearch: true, mayStore: false },
  -7,
  `key ${CENTER} ${REACH} [ASC|DESC] [COUNT count [ANY]] [WITHCOORD] [WITHDIST] [WITHHASH]`,
  "Queries a geospatial index for members inside an area of a box or a circle.",
);

const SEARCH_STORE: SearchCommand = { name: "geosearchstore", optionsAt: 3, isSearch: true, mayStore: true };

export const GEOSEARCHSTORE = defineCommand({
  name: SEARCH_STORE.name,
  executes: "shard",
  arity: -8,
  flags: ["write", "denyoom"],
  keys: { first: 1, last: 2, flags: ["OW update", "RO access"] },
  copies: true,
  group: "geo",
  syntax: `destination:key source:key ${CENTER} ${REACH} [ASC|DESC] [COUNT count [ANY]] [STOREDIST]`,
  summary:
    "Queries a geospatial index for members inside an area of a box or a circle, optionally stores the result.",
  differences: STORED_DISTANCE,
  notifies: events("zset", "geosearchstore"),
  replicates: BY_VALUE,
  ...inSteps(
    (context) => placesLookedAt(context, context.arg(2), SEARCH_STORE),
    (context) => searchInto(context, context.arg(1), context.arg(2), SEARCH_STORE),
  ),
});

function searching(command: SearchCommand, arity: number, syntax: string, summary: string): CommandSpec {
  return defineCommand({
    name: command.name,
    executes: "shard",
    arity,
    flags: ["readonly"],
    keys: oneKey("RO access"),
    group: "geo",
    syntax,
    summary,
    form: "places",
    ...inSteps(
      (context) => placesLookedAt(context, context.arg(1), command),
      (context) => searchInto(context, null, context.arg(1), command),
    ),
  });
}

function storingRadius(name: string, optionsAt: number, syntax: string, summary: string): CommandSpec {
  const command: SearchCommand = { name, optionsAt, isSearch: false, mayStore: true };
  return defineCommand({
    name,
    executes: "shard",
    arity: -optionsAt,
    flags: ["write", "denyoom"],
    keys: {
      first: 1,
      last: 1,
      find(args) {
        const storeAt = storeKeyAt(args, optionsAt);
        return storeAt === null ? [1] : [1, storeAt];
      },
      flags: ["RO access", "OW update"],
    },
    copies: true,
    // Without STORE it changes nothing.
    asQuery: (args) => (storeKeyAt(args, optionsAt) === null ? [`${name}_ro`, ...args.slice(1)] : null),
    group: "geo",
    syntax,
    summary,
    differences: STORED_DISTANCE,
    notifies: events("zset", "georadiusstore"),
    replicates: BY_VALUE,
    form: "places",
    ...inSteps(
      (context) => placesLookedAt(context, context.arg(1), command),
      (context) => {
        const storeAt = storeKeyAt(context.args, optionsAt);
        // A query carries what stores nothing; whatever else comes is malformed.
        return searchInto(context, storeAt === null ? null : context.arg(storeAt), context.arg(1), command);
      },
    ),
  });
}

/** Where the last key behind STORE or STOREDIST stands; null when there is none. */
function storeKeyAt(args: readonly string[], optionsAt: number): number | null {
  let found: number | null = null;
  for (let at = optionsAt; at + 1 < args.length; at++) {
    const word = args[at]?.toUpperCase();
    if (word === "COUNT") at++;
    else if (word === "STORE" || word === "STOREDIST") found = ++at;
  }
  return found;
}

interface Found {
  readonly name: string;
  readonly score: number;
  readonly distance: number;
}

/** How many places a search looks at; 0 if it will refuse. */
function placesLookedAt(context: ShardContext, source: string, command: SearchCommand): number {
  const set = context.find(source, sortedSetKind);
  if (set === undefined || set instanceof ErrorReply || set.size * EFFORT_OF_MEMBER <= EFFORT_AT_ONCE_MAX)
    return 0;
  const search = new GeoSearchReader({ ...command, name: context.arg(0) }, context.args, set).read();
  if (search instanceof ErrorReply || search.shape === null) return 0;
  let looked = 0;
  for (const cell of cellsOver(search.shape)) {
    const { first, end } = scoresOf(cell);
    looked += set.countBelow(end, false) - set.countBelow(first, false);
  }
  return looked;
}

/** Reply: how many members `target` has now; or those that were found, if there is none. */
function* searchInto(
  context: ShardContext,
  target: string | null,
  source: string,
  command: SearchCommand,
): Work<Reply> {
  const set = context.find(source, sortedSetKind);
  if (set instanceof ErrorReply) return set;
  const search = new GeoSearchReader({ ...command, name: context.arg(0) }, context.args, set).read();
  if (search instanceof ErrorReply) return search;
  const found = yield* findPlaces(context, set, search);
  if (found instanceof ErrorReply) return found;
  if (target === null) {
    const told: Reply[] = [];
    for (const [at, place] of found.entries()) {
      told.push(toldFound(place, search));
      if (at % PIECE_MEMBERS === 0) yield;
    }
    return told;
  }
  const members: ScoredMembers = { names: [], scores: [] };
  for (const { name, score, distance } of found) {
    members.names.push(name);
    members.scores.push(search.storesDistances ? distance / search.unit : score);
  }
  const refused = context.spend(members.names.length * STEPS_PER_CHANGED + nameSteps(members.names));
  if (refused !== null) return refused;
  const stored = context.create(sortedSetKind);
  yield* stored.fill(yield* inOrder(members));
  return context.store(target, sortedSetKind, stored) ?? BigInt(stored.size);
}

function* findPlaces(
  context: ShardContext,
  set: SortedSet | undefined,
  search: GeoSearch,
): Work<readonly Found[] | ErrorReply> {
  const { shape, count, any, order } = search;
  if (set === undefined || shape === null) return [];
  const found = yield* placesIn(context, set, shape, any ? count : Number.POSITIVE_INFINITY);
  if (found instanceof ErrorReply) return found;
  if (order === "none") return count === 0 ? found : found.slice(0, count);
  const sign = order === "farthest" ? -1 : 1;
  const distanceAt = (at: number): number => (found[at] as Found).distance;
  const places = yield* orderOf(found.length, (left, right) => sign * (distanceAt(left) - distanceAt(right)));
  const wanted = count === 0 ? places : places.subarray(0, count);
  return Array.from(wanted, (at) => found[at] as Found);
}

/** Up to `limit` members, cell by cell. */
function* placesIn(
  context: ShardContext,
  set: SortedSet,
  shape: GeoShape,
  limit: number,
): Work<Found[] | ErrorReply> {
  const found: Found[] = [];
  let looked = 0;
  for (const cell of cellsOver(shape)) {
    const { first, end } = scoresOf(cell);
    const [from, last] = [set.countBelow(first, false), set.countBelow(end, false)];
    looked += last - from;
    if (looked > MEMBERS_AT_ONCE_MAX) return TOO_MANY_MEMBERS;
    const refused = context.spend(STEPS_PER_CELL + (last - from) * STEPS_PER_CHANGED);
    if (refused !== null) return refused;
    for (let at = from; at < last && found.length < limit; at += PIECE_MEMBERS) {
      set.visit(at, Math.min(at + PIECE_MEMBERS, last), (name, score) => {
        if (found.length >= limit) return;
        const distance = distanceInside(shape, placeOfScore(score));
        if (distance !== null) found.push({ name, score, distance });
      });
      yield;
    }
  }
  return found;
}

function toldFound({ name, score, distance }: Found, { told, unit }: GeoSearch): Reply {
  const details = detailsOf(score, distance / unit, told);
  return details.length === 0 ? name : [name, ...details];
}

function detailsOf(score: number, distance: number, told: Told): readonly Reply[] {
  return [
    ...(told.distance ? [toldDistance(distance)] : []),
    ...(told.hash ? [BigInt(Math.trunc(score))] : []),
    ...(told.place ? [toldPlace(score)] : []),
  ];
}
