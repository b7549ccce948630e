/** What GEOSEARCH and GEORADIUS are asked: where, how far, and what to tell. */

import { integerArgument, SYNTAX_ERROR } from "../../../storage/shard/execution/arguments.ts";
import { ErrorReply, refusal } from "../../../storage/shard/reply.ts";
import type { SortedSet } from "../../../storage/store/collections/sorted-set.ts";
import { lengthArgument, placeArguments, unitArgument } from "./arguments.ts";
import type { Place } from "./distance.ts";
import { placeOfScore } from "./geohash.ts";
import type { GeoShape } from "./shape.ts";

/** Which options a command knows. */
export interface SearchCommand {
  /** As Redis names it in errors. */
  readonly name: string;
  /** Where options begin. */
  readonly optionsAt: number;
  /** Whether options say where and how far; else arguments before them do. */
  readonly isSearch: boolean;
  /** GEORADIUS may store what it finds, GEOSEARCHSTORE always does. */
  readonly mayStore: boolean;
}

/** What is told of each member besides its name. */
export interface Told {
  readonly distance: boolean;
  readonly hash: boolean;
  readonly place: boolean;
}

export interface GeoSearch {
  /** null: the set does not exist, so that the place of its member is unknown. */
  readonly shape: GeoShape | null;
  /** The meters of the unit of lengths. */
  readonly unit: number;
  readonly told: Told;
  /** 0: all. */
  readonly count: number;
  /** The first that are found will do. */
  readonly any: boolean;
  readonly order: "none" | "nearest" | "farthest";
  readonly storesDistances: boolean;
}

/** How far: in meters, but for the center. */
type Reach =
  | { readonly type: "circle"; readonly radius: number; readonly unit: number }
  | { readonly type: "box"; readonly width: number; readonly height: number; readonly unit: number };

/** Reads them one after the other, and refuses the first that is wrong, as Redis does. */
export class GeoSearchReader {
  readonly #command: SearchCommand;
  readonly #args: readonly string[];
  /** undefined: there is none. */
  readonly #set: SortedSet | undefined;
  readonly #words = new Set<string>();
  #center: Place | null = null;
  /** A place was named, if only by a member of a set that does not exist. */
  #from: "member" | "place" | null = null;
  #reach: Reach | null = null;
  #count = 0;
  #order: GeoSearch["order"] = "none";

  constructor(command: SearchCommand, args: readonly string[], set: SortedSet | undefined) {
    this.#command = command;
    this.#args = args;
    this.#set = set;
  }

  read(): GeoSearch | ErrorReply {
    const { optionsAt, isSearch } = this.#command;
    const fault = isSearch ? null : this.#readFixed();
    if (fault !== null) return fault;
    for (let at = optionsAt; at < this.#args.length;) {
      const taken = this.#readOption(at);
      if (taken instanceof ErrorReply) return taken;
      at += taken;
    }
    return this.#checked() ?? this.#search();
  }

  /** `longitude latitude radius unit`, or `member radius unit`. */
  #readFixed(): ErrorReply | null {
    const { optionsAt } = this.#command;
    const isPlace = optionsAt === 6;
    const center = isPlace ? this.#readPlace(2) : this.#readMember(2);
    if (center instanceof ErrorReply) return center;
    if (!isPlace && this.#set === undefined) return null;
    const reach = this.#readRadius(optionsAt - 2);
    return reach instanceof ErrorReply ? reach : null;
  }

  /** Returns how many arguments it took. */
  #readOption(at: number): number | ErrorReply {
    const left = this.#args.length - at - 1;
    const word = this.#args[at]?.toUpperCase() ?? "";
    const { isSearch, mayStore } = this.#command;
    switch (word) {
      case "WITHDIST":
      case "WITHHASH":
      case "WITHCOORD":
      case "ANY":
        this.#words.add(word);
        return 1;
      case "ASC":
      case "DESC":
        this.#order = word === "ASC" ? "nearest" : "farthest";
        return 1;
      case "COUNT":
        return left < 1 ? SYNTAX_ERROR : this.#readCount(at + 1);
      case "STORE":
        if (isSearch || !mayStore || left < 1) return SYNTAX_ERROR;
        this.#words.add("STORE");
        this.#words.delete("STOREDIST");
        return 2;
      case "STOREDIST":
        if (!mayStore || (!isSearch && left < 1)) return SYNTAX_ERROR;
        this.#words.add("STORE").add("STOREDIST");
        return isSearch ? 1 : 2;
      case "FROMMEMBER":
        if (!isSearch || left < 1 || this.#from === "place") return SYNTAX_ERROR;
        return this.#readMember(at + 1);
      case "FROMLONLAT":
        if (!isSearch || left < 2 || this.#from === "member") return SYNTAX_ERROR;
        return this.#readPlace(at + 1);
      case "BYRADIUS":
        if (!isSearch || left < 2 || this.#reach?.type === "box") return SYNTAX_ERROR;
        return this.#readRadius(at + 1);
      case "BYBOX":
        if (!isSearch || left < 3 || this.#reach?.type === "circle") return SYNTAX_ERROR;
        return this.#readBox(at + 1);
      default:
        return SYNTAX_ERROR;
    }
  }

  #readCount(at: number): number | ErrorReply {
    const count = integerArgument(this.#text(at));
    if (count instanceof ErrorReply) return count;
    if (count <= 0) return refusal("ERR COUNT must be > 0");
    this.#count = count;
    return 2;
  }

  #readMember(at: number): number | ErrorReply {
    const score = this.#set?.get(this.#text(at));
    if (this.#set !== undefined && score === undefined)
      return refusal("ERR could not decode requested zset member");
    this.#from = "member";
    this.#center = score === undefined ? null : placeOfScore(score);
    return 2;
  }

  #readPlace(at: number): number | ErrorReply {
    const place = placeArguments(this.#text(at), this.#text(at + 1));
    if (place instanceof ErrorReply) return place;
    this.#from = "place";
    this.#center = place;
    return 3;
  }

  #readRadius(at: number): number | ErrorReply {
    const radius = lengthArgument(this.#text(at), "radius");
    if (radius instanceof ErrorReply) return radius;
    if (radius < 0) return refusal("ERR radius cannot be negative");
    const unit = unitArgument(this.#text(at + 1));
    if (unit instanceof ErrorReply) return unit;
    this.#reach = { type: "circle", radius: radius * unit, unit };
    return 3;
  }

  #readBox(at: number): number | ErrorReply {
    const width = lengthArgument(this.#text(at), "width");
    if (width instanceof ErrorReply) return width;
    const height = lengthArgument(this.#text(at + 1), "height");
    if (height instanceof ErrorReply) return height;
    if (width < 0 || height < 0) return refusal("ERR height or width cannot be negative");
    const unit = unitArgument(this.#text(at + 2));
    if (unit instanceof ErrorReply) return unit;
    this.#reach = { type: "box", width: width * unit, height: height * unit, unit };
    return 4;
  }

  #checked(): ErrorReply | null {
    const { name, isSearch, mayStore } = this.#command;
    const tells = ["WITHDIST", "WITHHASH", "WITHCOORD"].some((word) => this.#words.has(word));
    if (tells && ((isSearch && mayStore) || this.#words.has("STORE"))) {
      const what = isSearch ? "GEOSEARCHSTORE" : "STORE option in GEORADIUS";
      return refusal(`ERR ${what} is not compatible with WITHDIST, WITHHASH and WITHCOORD options`);
    }
    if (isSearch && this.#from === null)
      return refusal(`ERR exactly one of FROMMEMBER or FROMLONLAT can be specified for ${name}`);
    if (isSearch && this.#reach === null)
      return refusal(`ERR exactly one of BYRADIUS and BYBOX can be specified for ${name}`);
    if (this.#words.has("ANY") && this.#count === 0)
      return refusal("ERR the ANY argument requires COUNT argument");
    return null;
  }

  #search(): GeoSearch {
    const has = (word: string): boolean => this.#words.has(word);
    const [center, reach] = [this.#center, this.#reach];
    // Which are the first ones, only an order can say.
    const needsOrder = this.#count > 0 && !has("ANY") && this.#order === "none";
    return {
      shape: center === null || reach === null ? null : { ...reach, center },
      unit: reach?.unit ?? 1,
      told: { distance: has("WITHDIST"), hash: has("WITHHASH"), place: has("WITHCOORD") },
      count: this.#count,
      any: has("ANY"),
      order: needsOrder ? "nearest" : this.#order,
      storesDistances: has("STOREDIST"),
    };
  }

  #text(at: number): string {
    return this.#args[at] ?? "";
  }
}
