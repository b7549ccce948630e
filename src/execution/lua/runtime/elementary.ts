/**
 * Powers, logarithms and angles, from nothing but sums, products, quotients and square roots. JavaScript leaves
 * the last digits of `Math.pow`, `Math.sin` and the like to the engine, so two replicas with different versions of
 * Node.js could disagree.
 *
 * Results are within a few units of the last place. Whole powers of whole numbers are exact.
 */

/** log(2) in two parts: the first has few digits, so that its products are exact. */
const LOG2_HIGH = 0.6931471803691238;
const LOG2_LOW = 1.9082149292705877e-10;
const PI_HALF_HIGH = 1.5707963267341256;
const PI_HALF_MIDDLE = 6.077100506303966e-11;
const PI_HALF_LOW = 2.0222662487959506e-21;

export function power(base: number, exponent: number): number {
  if (exponent === 0.5 && base >= 0) return Math.sqrt(base);
  if (Number.isInteger(exponent) && Math.abs(exponent) <= 1024) {
    const result = wholePower(base, Math.abs(exponent));
    return exponent < 0 ? 1 / result : result;
  }
  if (Number.isNaN(exponent) || base === 1) return base === 1 ? 1 : exponent;
  const magnitude = Math.abs(base);
  if (!Number.isFinite(exponent)) {
    if (magnitude === 1) return 1;
    return magnitude > 1 === exponent > 0 ? Number.POSITIVE_INFINITY : 0;
  }
  if (base < 0 && base !== Number.NEGATIVE_INFINITY && !Number.isInteger(exponent)) return Number.NaN;
  const size =
    magnitude === 0 ? (exponent > 0 ? 0 : Number.POSITIVE_INFINITY) : powerByLogarithm(magnitude, exponent);
  return base < 0 && Math.abs(exponent % 2) === 1 ? -size : size;
}

function wholePower(base: number, exponent: number): number {
  let result = 1;
  let square = base;
  for (let rest = exponent; rest > 0; rest = Math.floor(rest / 2)) {
    if (rest % 2 === 1) result *= square;
    square *= square;
  }
  return result;
}

/** The whole part of the exponent by squaring, so that only a small rest loses digits. */
function powerByLogarithm(base: number, exponent: number): number {
  const whole = Math.trunc(exponent);
  const rest = exponential((exponent - whole) * logarithm(base));
  if (Math.abs(whole) > 1024) return exponential(exponent * logarithm(base));
  const product = wholePower(base, Math.abs(whole));
  return whole < 0 ? rest / product : rest * product;
}

export function exponential(value: number): number {
  if (Number.isNaN(value)) return value;
  if (value > 709.782712893384) return Number.POSITIVE_INFINITY;
  if (value < -745.1332191019412) return 0;
  const halvings = Math.round(value / Math.LN2);
  const rest = value - halvings * LOG2_HIGH - halvings * LOG2_LOW;
  let sum = 1;
  for (let term = 18; term >= 1; term--) sum = 1 + (rest / term) * sum;
  return scaled(sum, halvings);
}

/** The natural logarithm. */
export function logarithm(value: number): number {
  if (Number.isNaN(value) || value < 0) return Number.NaN;
  if (value === 0) return Number.NEGATIVE_INFINITY;
  if (value === Number.POSITIVE_INFINITY) return value;
  const { fraction, exponent } = split(value);
  // Between sqrt(1/2) and sqrt(2) the series needs the fewest terms.
  const doubled = fraction < Math.SQRT1_2;
  const mantissa = doubled ? fraction * 2 : fraction;
  const halvings = doubled ? exponent - 1 : exponent;
  const ratio = (mantissa - 1) / (mantissa + 1);
  const square = ratio * ratio;
  let sum = 0;
  for (let term = 25; term >= 3; term -= 2) sum = (sum + 1 / term) * square;
  return halvings * LOG2_HIGH + (2 * ratio + (2 * ratio * sum + halvings * LOG2_LOW));
}

export function logarithm10(value: number): number {
  const rounded = Math.round(logarithm(value) / Math.LN10);
  // Exact where there is an exact answer.
  if (Math.abs(rounded) <= 22 && power(10, rounded) === value) return rounded;
  return logarithm(value) / Math.LN10;
}

export function sine(value: number): number {
  const { quarter, rest } = quarterTurn(value);
  const size = quarter % 2 === 0 ? sineNearZero(rest) : cosineNearZero(rest);
  return quarter < 2 ? size : -size;
}

export function cosine(value: number): number {
  const { quarter, rest } = quarterTurn(value);
  const size = quarter % 2 === 0 ? cosineNearZero(rest) : sineNearZero(rest);
  return quarter === 0 || quarter === 3 ? size : -size;
}

export function arcTangent(value: number): number {
  if (Number.isNaN(value) || Math.abs(value) < 1e-9) return value;
  if (value < 0) return -arcTangent(-value);
  if (value > 1) return Math.PI / 2 - arcTangent(1 / value);
  // Halving the angle three times leaves one whose series ends soon.
  let small = value;
  for (let halving = 0; halving < 3; halving++) small = small / (1 + Math.sqrt(1 + small * small));
  const square = small * small;
  let sum = 0;
  for (let term = 21; term >= 3; term -= 2) sum = (1 / term - sum) * square;
  return 8 * (small - small * sum);
}

/** The angle of the point (x, y). */
export function arcTangent2(y: number, x: number): number {
  if (Number.isNaN(x) || Number.isNaN(y)) return Number.NaN;
  const isLeft = x < 0 || Object.is(x, -0);
  const isBelow = y < 0 || Object.is(y, -0);
  const [width, height] = [Math.abs(x), Math.abs(y)];
  const slope = width === height ? 1 : height / width;
  const angle = height === 0 ? 0 : arcTangent(slope);
  const turned = isLeft ? Math.PI - angle : angle;
  return isBelow ? -turned : turned;
}

/** `value` = `fraction` * 2^`exponent`, with a fraction of at least one half. */
export function split(value: number): { readonly fraction: number; readonly exponent: number } {
  if (value === 0 || !Number.isFinite(value)) return { fraction: value, exponent: 0 };
  let fraction = value;
  let exponent = 0;
  for (; Math.abs(fraction) >= 2 ** 32; exponent += 32) fraction /= 2 ** 32;
  for (; Math.abs(fraction) >= 1; exponent++) fraction /= 2;
  for (; Math.abs(fraction) < 2 ** -32; exponent -= 32) fraction *= 2 ** 32;
  for (; Math.abs(fraction) < 0.5; exponent--) fraction *= 2;
  return { fraction, exponent };
}

/** `value` * 2^`exponent`. */
export function scaled(value: number, exponent: number): number {
  let result = value;
  let rest = Math.max(-2200, Math.min(2200, Math.trunc(exponent)));
  for (; rest > 0 && Number.isFinite(result); rest -= Math.min(rest, 1000))
    result *= wholePower(2, Math.min(rest, 1000));
  // The last step alone may reach numbers that lose digits.
  for (; rest < 0 && result !== 0; rest += Math.min(-rest, 1000))
    result /= wholePower(2, Math.min(-rest, 1000));
  return result;
}

function quarterTurn(value: number): { readonly quarter: number; readonly rest: number } {
  if (!Number.isFinite(value)) return { quarter: 0, rest: Number.NaN };
  const quarters = Math.round(value / (Math.PI / 2));
  const rest = value - quarters * PI_HALF_HIGH - quarters * PI_HALF_MIDDLE - quarters * PI_HALF_LOW;
  return { quarter: ((quarters % 4) + 4) % 4, rest };
}

function sineNearZero(angle: number): number {
  const square = angle * angle;
  let sum = 1;
  for (let term = 18; term >= 2; term -= 2) sum = 1 - (square / (term * (term + 1))) * sum;
  return angle * sum;
}

function cosineNearZero(angle: number): number {
  const square = angle * angle;
  let sum = 1;
  for (let term = 18; term >= 2; term -= 2) sum = 1 - (square / (term * (term - 1))) * sum;
  return sum;
}
