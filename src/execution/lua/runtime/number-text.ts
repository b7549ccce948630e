/**
 * Numbers as text, as the C library writes and reads them for Lua.
 */

const SPACE = "[ \\t\\n\\v\\f\\r]*";
const NUMERAL = new RegExp(
  `^${SPACE}([+-]?)(?:(0[xX][0-9a-fA-F]+)|([0-9]+(?:\\.[0-9]*)?(?:[eE][+-]?[0-9]+)?|\\.[0-9]+(?:[eE][+-]?[0-9]+)?)|(inf(?:inity)?)|(nan))${SPACE}$`,
  "i",
);
const DIGITS = /^[0-9]+$/;

/** No number needs more, and reading a long text takes time. */
const TEXT_LENGTH_MAX = 1_000;

/** `toFixed` throws for more. */
const PLACES_MAX = 100;

/** Undefined: `text` is not a number. */
export function readNumber(text: string): number | undefined {
  if (text.length > TEXT_LENGTH_MAX) return undefined;
  if (DIGITS.test(text)) return Number(text);
  const match = NUMERAL.exec(text);
  if (match === null) return undefined;
  const [, sign, hexadecimal, decimal, infinite] = match;
  const digits = hexadecimal ?? decimal;
  const magnitude =
    digits !== undefined ? Number(digits) : infinite !== undefined ? Number.POSITIVE_INFINITY : Number.NaN;
  return sign === "-" ? -magnitude : magnitude;
}

/** As `%.14g`. */
export function numberText(value: number): string {
  if (Number.isInteger(value) && Math.abs(value) < 1e14) return Object.is(value, -0) ? "-0" : String(value);
  return general(value, 14, false);
}

/** "inf", "-inf" or "nan"; null for finite numbers. */
export function unboundedText(value: number): string | null {
  if (Number.isFinite(value)) return null;
  return Number.isNaN(value) ? "-nan" : value > 0 ? "inf" : "-inf";
}

/** As `%.<digits>g`. `keepsZeros`: the flag `#`. */
export function general(value: number, digits: number, keepsZeros: boolean): string {
  const unbounded = unboundedText(value);
  if (unbounded !== null) return unbounded;
  const precision = digits === 0 ? 1 : digits;
  const scientific = exponential(value, precision - 1);
  const exponent = Number(scientific.slice(scientific.indexOf("e") + 1));
  if (exponent >= -4 && exponent < precision) {
    const places = precision - 1 - exponent;
    const text = places > PLACES_MAX ? smallFixed(scientific, exponent) : fixed(value, places);
    return keepsZeros ? text : withoutZeros(text);
  }
  const [mantissa, power] = scientific.split("e") as [string, string];
  return `${keepsZeros ? mantissa : withoutZeros(mantissa)}e${power}`;
}

/** As `%.<digits>e`, for finite numbers. */
export function exponential(value: number, digits: number): string {
  const [mantissa, exponent] = halfToEven(digits, (places) => value.toExponential(places)).split("e") as [
    string,
    string,
  ];
  const power = exponent.slice(1);
  const sign = Object.is(value, -0) ? "-" : "";
  return `${sign}${mantissa}e${exponent.charAt(0)}${power.padStart(2, "0")}`;
}

/** As `%.<digits>f`, for finite numbers. */
export function fixed(value: number, digits: number): string {
  const sign = Object.is(value, -0) ? "-" : "";
  if (Math.abs(value) >= 1e21) {
    return BigInt(value).toString() + (digits === 0 ? "" : `.${"0".repeat(digits)}`);
  }
  return sign + halfToEven(digits, (places) => value.toFixed(places));
}

/** Rewrites `-1.25e-03` as `-0.00125`. */
function smallFixed(scientific: string, exponent: number): string {
  const digits = scientific.slice(0, scientific.indexOf("e")).replace(/[-.]/g, "");
  return `${scientific.startsWith("-") ? "-" : ""}0.${"0".repeat(-exponent - 1)}${digits}`;
}

function withoutZeros(text: string): string {
  return text.includes(".") ? text.replace(/\.?0+$/, "") : text;
}

/**
 * JavaScript rounds a number that lies exactly in the middle away from zero, C to the even digit. `write` gives
 * the text with that many places.
 */
function halfToEven(digits: number, write: (places: number) => string): string {
  const rounded = write(digits);
  if (digits >= 100 || !/5(?:e|$)/.test(write(digits + 1))) return rounded;
  // Exactly in the middle: a 5, and then nothing, however many places are written.
  const places = Math.min(digits + 60, 100);
  const [exact, exponent] = write(places).split("e") as [string, string?];
  const kept = exact.slice(0, exact.length - (places - digits));
  if (!/^50*$/.test(exact.slice(kept.length))) return rounded;
  const even = kept.endsWith(".") ? kept.slice(0, -1) : kept;
  if (Number(even.at(-1)) % 2 !== 0) return rounded;
  return exponent === undefined ? even : `${even}e${exponent}`;
}
