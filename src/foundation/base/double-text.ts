/**
 * Parses and formats doubles as Redis 7.2 does. It writes the fewest digits that read back as the same number, without an exponent as
 * long as that takes no more than a few zeros.
 */

/** Whole numbers up to this are told in full. */
const WHOLE_MAX = 2 ** 62;
/** Zeros behind the digits of a whole number, beyond its first digit, at most. */
const ZEROS_MAX = 7;

export function scoreDigits(score: number): string {
  if (Number.isSafeInteger(score)) return String(score);
  if (Number.isNaN(score)) return "nan";
  if (!Number.isFinite(score)) return score > 0 ? "inf" : "-inf";
  if (Number.isInteger(score) && Math.abs(score) <= WHOLE_MAX) return String(BigInt(score));
  const [, sign = "", first = "", rest = "", exponent = ""] =
    /^(-?)(\d)\.?(\d*)e([+-]\d+)$/.exec(score.toExponential()) ?? [];
  const digits = first + rest;
  const power = Number(exponent);
  // Places behind the last digit; negative for a fraction.
  const shift = power - rest.length;
  if (shift >= 0 && Math.abs(power) < digits.length + ZEROS_MAX) return sign + digits + "0".repeat(shift);
  if (shift < 0 && (shift > -ZEROS_MAX || Math.abs(power) < 4)) {
    if (power < 0) return `${sign}0.${"0".repeat(-power - 1)}${digits}`;
    return `${sign}${digits.slice(0, power + 1)}.${digits.slice(power + 1)}`;
  }
  return `${sign}${first}${rest === "" ? "" : `.${rest}`}e${exponent}`;
}

/** A double as C reads it, infinities included and NaN not; null when `text` is none. */
export function parseDouble(text: string): number | null {
  if (/^\s*[+-]?(?:[0-9]+(?:\.[0-9]*)?|\.[0-9]+)(?:[eE][+-]?[0-9]+)?$/.test(text)) return Number(text);
  const infinite = /^\s*([+-]?)inf(?:inity)?$/i.exec(text);
  if (infinite === null) return text === "" ? 0 : null;
  return infinite[1] === "-" ? Number.NEGATIVE_INFINITY : Number.POSITIVE_INFINITY;
}
