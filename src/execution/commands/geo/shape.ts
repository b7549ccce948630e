/** What a search on the map looks for: everything in a circle, or in a box. And the cells that cover it. */
import { cosineOfDegrees, degreesOf, distanceBetween, distanceOfLatitudes, type Place } from "./distance.ts";
import { type Area, areaOf, type Cell, cellOf, neighbourOf, STEPS_MAX } from "./geohash.ts";

/** In meters. */
export type GeoShape =
  | { readonly type: "circle"; readonly center: Place; readonly radius: number }
  | { readonly type: "box"; readonly center: Place; readonly width: number; readonly height: number };

/** Half of the way around the world, on a map of the web. */
const WORLD_METERS = 20_037_726.37;

/** The distance of a place from the center of `shape`, or null when it is outside. */
export function distanceInside(shape: GeoShape, place: Place): number | null {
  const { center } = shape;
  if (shape.type === "circle") {
    // Most of what is outside is so by its latitude alone.
    if (distanceOfLatitudes(place, center) > shape.radius) return null;
    const distance = distanceBetween(center, place);
    return distance <= shape.radius ? distance : null;
  }
  if (distanceOfLatitudes(place, center) > shape.height / 2) return null;
  const across = distanceBetween(place, { longitude: center.longitude, latitude: place.latitude });
  return across > shape.width / 2 ? null : distanceBetween(center, place);
}

/** Cells that hold all places of `shape`: that of its center, and those around it that it may reach. In Redis' order. */
export function cellsOver(shape: GeoShape): readonly Cell[] {
  const bounds = boundsOf(shape);
  let steps = stepsFor(shape);
  let middle = cellOf(shape.center, steps);
  if (steps > 1 && !reachesOver(middle, bounds)) {
    steps--;
    middle = cellOf(shape.center, steps);
  }
  const area = areaOf(middle);
  const isLarge = steps < 2;
  const goes = {
    north: isLarge || area.north <= bounds.north,
    south: isLarge || area.south >= bounds.south,
    east: isLarge || area.east <= bounds.east,
    west: isLarge || area.west >= bounds.west,
  };
  const cells = [middle];
  const add = (isWanted: boolean, east: number, north: number): void => {
    if (!isWanted) return;
    const cell = neighbourOf(middle, east, north);
    const last = cells.at(-1) as Cell;
    // Where cells are so large that there are only two in a row, both neighbours are the same.
    if (cells.length === 1 || cell.column !== last.column || cell.row !== last.row) cells.push(cell);
  };
  add(goes.north, 0, 1);
  add(goes.south, 0, -1);
  add(goes.east, 1, 0);
  add(goes.west, -1, 0);
  add(goes.north && goes.east, 1, 1);
  add(goes.north && goes.west, -1, 1);
  add(goes.south && goes.east, 1, -1);
  add(goes.south && goes.west, -1, -1);
  return cells;
}

/** The edges of the smallest area that holds `shape`, in degrees. */
function boundsOf(shape: GeoShape): Area {
  const { longitude, latitude } = shape.center;
  const [width, height] =
    shape.type === "circle" ? [shape.radius, shape.radius] : [shape.width / 2, shape.height / 2];
  const along = degreesOf(height);
  // Meridians are closest at the edge that is nearer to a pole.
  const across = degreesOf(width) / cosineOfDegrees(latitude < 0 ? latitude - along : latitude + along);
  return {
    west: longitude - across,
    east: longitude + across,
    south: latitude - along,
    north: latitude + along,
  };
}

/** How often the world is divided, so that a cell is about as large as `shape`. */
function stepsFor(shape: GeoShape): number {
  const { latitude } = shape.center;
  let meters =
    shape.type === "circle" ? shape.radius : Math.sqrt((shape.width / 2) ** 2 + (shape.height / 2) ** 2);
  if (meters === 0) return STEPS_MAX;
  let steps = -1;
  for (; meters < WORLD_METERS; meters *= 2) steps++;
  // Near the poles a cell is narrow.
  if (Math.abs(latitude) > 66) steps--;
  if (Math.abs(latitude) > 80) steps--;
  return Math.max(1, Math.min(STEPS_MAX, steps));
}

/** Whether the cells around `middle` reach as far as `bounds`. */
function reachesOver(middle: Cell, bounds: Area): boolean {
  return (
    areaOf(neighbourOf(middle, 0, 1)).north >= bounds.north &&
    areaOf(neighbourOf(middle, 0, -1)).south <= bounds.south &&
    areaOf(neighbourOf(middle, 1, 0)).east >= bounds.east &&
    areaOf(neighbourOf(middle, -1, 0)).west <= bounds.west
  );
}
