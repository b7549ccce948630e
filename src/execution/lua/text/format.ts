/** `string.format`: numbers as the C library prints them. */
import { exponential, fixed, general, unboundedText } from "../runtime/number-text.ts";

/** `%-08.3f`: flags, width, precision and the letter. */
export interface Directive {
  readonly flags: string;
  readonly width: number;
  /** null: none is given. */
  readonly precision: number | null;
  readonly letter: string;
}

const TWO_TO_64 = 2n ** 64n;
/** A width has at most two digits. */
const WIDTH_MAX = 99;
const SPACES = " ".repeat(WIDTH_MAX);
const ZEROS = "0".repeat(WIDTH_MAX);

export function formatNumber(value: number, directive: Directive): string {
  const { letter, precision } = directive;
  switch (letter) {
    case "c":
      return padded(String.fromCharCode(Math.trunc(value) & 255), directive, false);
    case "d":
    case "i":
      if (precision === null && Number.isSafeInteger(value)) return signed(String(value), directive, true);
      return signed(wholeDigits(wholeOf(value), precision), directive, precision === null);
    case "u":
    case "o":
    case "x":
    case "X":
      return padded(unsigned(value, directive), directive, precision === null);
    default:
      return formatFraction(value, directive);
  }
}

/** Pads `text` to the directive's width. `padStart` and `padEnd` would return a rope, which takes twice the heap that a script is charged for. */
export function padded(text: string, { flags, width }: Directive, mayUseZeros: boolean): string {
  const missing = width - text.length;
  if (missing <= 0) return text;
  if (flags.includes("-")) return [text, SPACES.slice(0, missing)].join("");
  if (!mayUseZeros || !flags.includes("0")) return [SPACES.slice(0, missing), text].join("");
  const prefix = /^(?:[-+ ]|0[xX])?/.exec(text)?.[0] ?? "";
  return [prefix, ZEROS.slice(0, missing), text.slice(prefix.length)].join("");
}

function formatFraction(value: number, directive: Directive): string {
  const { letter, flags } = directive;
  const precision = directive.precision ?? 6;
  const lower = letter.toLowerCase();
  const hasDigits = Number.isFinite(value);
  const text =
    unboundedText(value) ??
    (lower === "f"
      ? fixed(value, precision)
      : lower === "e"
        ? exponential(value, precision)
        : general(value, precision, flags.includes("#")));
  return signed(letter === lower ? text : text.toUpperCase(), directive, hasDigits);
}

function signed(text: string, directive: Directive, mayUseZeros: boolean): string {
  const { flags } = directive;
  const sign = text.startsWith("-") ? "" : flags.includes("+") ? "+" : flags.includes(" ") ? " " : "";
  return padded(sign + text, directive, mayUseZeros);
}

function unsigned(value: number, { letter, flags, precision }: Directive): string {
  const whole = wholeOf(value);
  const positive = whole < 0n ? whole + TWO_TO_64 : whole;
  const digits = wholeDigits(positive, precision, letter === "u" ? 10 : letter === "o" ? 8 : 16);
  const hasPrefix = flags.includes("#") && positive !== 0n;
  const text = hasPrefix ? (letter === "o" ? `0${digits}` : `0x${digits}`) : digits;
  return letter === "X" ? text.toUpperCase() : text;
}

function wholeDigits(value: bigint, precision: number | null, base = 10): string {
  if (value === 0n && precision === 0) return "";
  const sign = value < 0n ? "-" : "";
  return sign + (value < 0n ? -value : value).toString(base).padStart(precision ?? 1, "0");
}

/** As a conversion to 64 bits: what does not fit is the lowest number. */
function wholeOf(value: number): bigint {
  const whole = Math.trunc(value);
  if (!(whole >= -(2 ** 63) && whole < 2 ** 63)) return -(2n ** 63n);
  return BigInt(whole);
}
