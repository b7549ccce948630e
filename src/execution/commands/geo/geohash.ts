/**
 * Places as numbers of 52 bits, which are the scores of their members. The world is divided in half 26 times from west
 * to east and from south to north; each half gives a bit, those of the longitude first. So a cell of any size is a range
 * of scores.
 */
import type { Place } from "./distance.ts";

export const LONGITUDE_MAX = 180;
/** Beyond, the maps of the web end. */
export const LATITUDE_MAX = 85.051_128_78;
export const STEPS_MAX = 26;
const HALF = 2 ** STEPS_MAX;
const LETTERS = "0123456789bcdefghjkmnpqrstuvwxyz";
const LETTERS_TOLD = 11;

/** One of 4^steps parts of the world, counted from the west and from the south. */
export interface Cell {
  readonly steps: number;
  readonly column: number;
  readonly row: number;
}

/** Its edges, in degrees. */
export interface Area {
  readonly west: number;
  readonly east: number;
  readonly south: number;
  readonly north: number;
}

export function cellOf({ longitude, latitude }: Place, steps: number, latitudeMax = LATITUDE_MAX): Cell {
  const cells = 2 ** steps;
  return {
    steps,
    column: Math.floor(((longitude + LONGITUDE_MAX) / (2 * LONGITUDE_MAX)) * cells),
    row: Math.floor(((latitude + latitudeMax) / (2 * latitudeMax)) * cells),
  };
}

export function areaOf({ steps, column, row }: Cell): Area {
  const cells = 2 ** steps;
  const longitudeOf = (edge: number): number => -LONGITUDE_MAX + (edge / cells) * (2 * LONGITUDE_MAX);
  const latitudeOf = (edge: number): number => -LATITUDE_MAX + (edge / cells) * (2 * LATITUDE_MAX);
  return {
    west: longitudeOf(column),
    east: longitudeOf(column + 1),
    south: latitudeOf(row),
    north: latitudeOf(row + 1),
  };
}

/** The cell so many columns to the east and rows to the north. The world is round in both directions. */
export function neighbourOf({ steps, column, row }: Cell, east: number, north: number): Cell {
  const cells = 2 ** steps;
  return { steps, column: (column + east + cells) % cells, row: (row + north + cells) % cells };
}

/** The scores of the places in a cell: from the first up to and without `end`. */
export function scoresOf(cell: Cell): { readonly first: number; readonly end: number } {
  const size = 4 ** (STEPS_MAX - cell.steps);
  const bits = interleaved(cell.column, cell.row);
  return { first: bits * size, end: (bits + 1) * size };
}

export function scoreOfPlace(place: Place): number {
  const { column, row } = cellOf(place, STEPS_MAX);
  return interleaved(column, row);
}

/** The middle of the smallest cell of a score. */
export function placeOfScore(score: number): Place {
  const bits = Math.abs(Math.trunc(score));
  const upper = Math.floor(bits / HALF);
  const lower = bits % HALF;
  const column = everyOther(upper >>> 1) * 2 ** (STEPS_MAX / 2) + everyOther(lower >>> 1);
  const row = everyOther(upper) * 2 ** (STEPS_MAX / 2) + everyOther(lower);
  const { west, east, south, north } = areaOf({ steps: STEPS_MAX, column, row });
  return {
    longitude: Math.max(-LONGITUDE_MAX, Math.min(LONGITUDE_MAX, (west + east) / 2)),
    latitude: Math.max(-LATITUDE_MAX, Math.min(LATITUDE_MAX, (south + north) / 2)),
  };
}

/** As geohash.org writes a place, in 11 letters. The last one would need more bits than there are. */
export function geohashOf(place: Place): string {
  const { column, row } = cellOf(place, STEPS_MAX, 90);
  const bits = interleaved(column, row);
  let letters = "";
  for (let at = 1; at < LETTERS_TOLD; at++) letters += LETTERS[Math.floor(bits / 2 ** (52 - 5 * at)) % 32];
  return `${letters}0`;
}

/** The bits of both numbers in turn, those of `column` first. */
function interleaved(column: number, row: number): number {
  let bits = 0;
  // The eastern and northern edges of the world are cells of their own, so there may be one bit more.
  for (let at = STEPS_MAX; at >= 0; at--) bits = bits * 4 + ((column >>> at) & 1) * 2 + ((row >>> at) & 1);
  return bits;
}

/** The number that the last bit of `bits` and every other one before it make. */
function everyOther(bits: number): number {
  let found = 0;
  for (let at = 0; at <= STEPS_MAX / 2; at++) found |= ((bits >>> (2 * at)) & 1) << at;
  return found;
}
