/** The library `bit`: whole numbers of 32 bits with a sign. */
import type { Native } from "./library.ts";

/** The lowest 32 bits of any number, rounded to an even whole one if it lies in the middle. */
function bitsOf(value: number): number {
  const floor = Math.floor(value);
  const rest = value - floor;
  const isUp = rest > 0.5 || (rest === 0.5 && floor % 2 !== 0);
  return (isUp ? floor + 1 : floor) | 0;
}

function folded(combine: (left: number, right: number) => number): Native {
  return (args, check) => {
    check.interpreter.charge(args.length >>> 1);
    let result = bitsOf(check.number(args, 1));
    for (let at = 2; at <= args.length; at++) result = combine(result, bitsOf(check.number(args, at)));
    return result;
  };
}

function shifted(shift: (bits: number, count: number) => number): Native {
  return (args, check) => shift(bitsOf(check.number(args, 1)), bitsOf(check.number(args, 2)) & 31) | 0;
}

export const bitFunctions: Readonly<Record<string, Native>> = Object.freeze({
  tobit: (args, check) => bitsOf(check.number(args, 1)),
  bnot: (args, check) => ~bitsOf(check.number(args, 1)),
  band: folded((left, right) => left & right),
  bor: folded((left, right) => left | right),
  bxor: folded((left, right) => left ^ right),
  lshift: shifted((bits, count) => bits << count),
  rshift: shifted((bits, count) => bits >>> count),
  arshift: shifted((bits, count) => bits >> count),
  rol: shifted((bits, count) => (bits << count) | (bits >>> ((32 - count) & 31))),
  ror: shifted((bits, count) => (bits >>> count) | (bits << ((32 - count) & 31))),
  bswap(args, check) {
    const bits = bitsOf(check.number(args, 1));
    return ((bits >>> 24) & 0xff) | ((bits >>> 8) & 0xff00) | ((bits & 0xff00) << 8) | (bits << 24);
  },
  tohex(args, check) {
    const bits = bitsOf(check.number(args, 1)) >>> 0;
    const digits = args.length < 2 ? 8 : bitsOf(check.number(args, 2));
    const text = bits
      .toString(16)
      .padStart(8, "0")
      .slice(-Math.min(8, Math.abs(digits)));
    if (digits === 0) return "";
    return digits < 0 ? text.toUpperCase() : text;
  },
});
