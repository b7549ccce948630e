/**
 * Distances on a sphere of the size of the earth, as Redis measures them.
 *
 * Replicas store what these say, so they must agree to the last bit whatever they run on. `Math.sin` and its like may
 * differ from one version of Node.js to the next; sums, products and square roots never do.
 */

/** In degrees. */
export interface Place {
  readonly longitude: number;
  readonly latitude: number;
}

const EARTH_RADIUS_METERS = 6_372_797.560_856;
const RADIANS_PER_DEGREE = Math.PI / 180;
/** Terms of a series after which nothing is added any more, for angles up to an eighth of a circle. */
const TERMS = 10;
/** Steps after which an arc is exact. */
const ROOT_STEPS_MAX = 4;

/** Along a great circle, in meters. */
export function distanceBetween(from: Place, to: Place): number {
  const across = sine((radiansOf(to.longitude) - radiansOf(from.longitude)) / 2);
  if (across === 0) return distanceOfLatitudes(from, to);
  const along = sine((radiansOf(to.latitude) - radiansOf(from.latitude)) / 2);
  const haversine =
    along * along + cosineOfDegrees(from.latitude) * cosineOfDegrees(to.latitude) * across * across;
  return 2 * EARTH_RADIUS_METERS * arcSine(Math.sqrt(haversine));
}

/** From one parallel to the other, in meters. */
export function distanceOfLatitudes(from: Place, to: Place): number {
  return EARTH_RADIUS_METERS * Math.abs(radiansOf(to.latitude) - radiansOf(from.latitude));
}

/** The degrees that `meters` take along a meridian. */
export function degreesOf(meters: number): number {
  return meters / EARTH_RADIUS_METERS / RADIANS_PER_DEGREE;
}

export function cosineOfDegrees(degrees: number): number {
  // Whoever searches far beyond the world turns around many times.
  return sine(Math.PI / 2 - radiansOf(Math.abs(degrees) % 360));
}

function radiansOf(degrees: number): number {
  return degrees * RADIANS_PER_DEGREE;
}

/** Of an angle of one turn at most, in either direction. */
function sine(angle: number): number {
  if (angle < 0) return -sine(-angle);
  if (angle > Math.PI) return -sine(angle - Math.PI);
  if (angle > Math.PI / 2) return sine(Math.PI - angle);
  return angle > Math.PI / 4 ? series(Math.PI / 2 - angle, 1, 0) : series(angle, angle, 1);
}

/** The series of the sine, which begins with the angle, or of the cosine, which begins with 1. */
function series(angle: number, first: number, power: 0 | 1): number {
  const square = angle * angle;
  let rest = 1;
  for (let at = 2 * TERMS + power; at > 3; at -= 2) rest = 1 - (square / (at * (at - 1))) * rest;
  // What is small is taken away last, so that the result is as exact as a double can be.
  return first - first * (square / ((2 + power) * (1 + power))) * rest;
}

/** Of a number from 0 to 1. */
function arcSine(value: number): number {
  if (value >= 1) return Math.PI / 2;
  if (value > Math.SQRT1_2) return Math.PI / 2 - 2 * arcSine(Math.sqrt((1 - value) / 2));
  let angle = value + (value * value * value) / 6;
  // Newton's method doubles the right digits with each step.
  for (let step = 0; step < ROOT_STEPS_MAX; step++) {
    const next = angle - (sine(angle) - value) / sine(Math.PI / 2 - angle);
    if (next === angle) break;
    angle = next;
  }
  return angle;
}
