/** The library `math`. Nothing here leaves its last digits to the engine. */
import {
  arcTangent,
  arcTangent2,
  cosine,
  exponential,
  logarithm,
  logarithm10,
  power,
  scaled,
  sine,
  split,
} from "../runtime/elementary.ts";
import type { Interpreter } from "../runtime/interpreter.ts";
import { type LuaTable, NOTHING } from "../runtime/value.ts";
import { library, type Native } from "./library.ts";

function ofOne(calculate: (value: number) => number): Native {
  return (args, check) => calculate(check.number(args, 1));
}

function arcSine(value: number): number {
  return arcTangent2(value, Math.sqrt((1 - value) * (1 + value)));
}

function hyperbolicSine(value: number): number {
  // Near zero the two powers are almost equal, and the series is exact.
  if (Math.abs(value) < 1e-3) return value * (1 + (value * value) / 6);
  return (exponential(value) - exponential(-value)) / 2;
}

const functions: Readonly<Record<string, Native>> = Object.freeze({
  abs: ofOne(Math.abs),
  ceil: ofOne(Math.ceil),
  floor: ofOne(Math.floor),
  sqrt: ofOne(Math.sqrt),
  exp: ofOne(exponential),
  log: ofOne(logarithm),
  log10: ofOne(logarithm10),
  sin: ofOne(sine),
  cos: ofOne(cosine),
  tan: ofOne((value) => sine(value) / cosine(value)),
  asin: ofOne(arcSine),
  acos: ofOne((value) => arcTangent2(Math.sqrt((1 - value) * (1 + value)), value)),
  atan: ofOne(arcTangent),
  atan2: (args, check) => arcTangent2(check.number(args, 1), check.number(args, 2)),
  sinh: ofOne(hyperbolicSine),
  cosh: ofOne((value) => (exponential(value) + exponential(-value)) / 2),
  tanh: ofOne((value) => {
    if (Math.abs(value) > 20) return Math.sign(value);
    return hyperbolicSine(value) / ((exponential(value) + exponential(-value)) / 2);
  }),
  deg: ofOne((value) => value / (Math.PI / 180)),
  rad: ofOne((value) => value * (Math.PI / 180)),
  pow: (args, check) => power(check.number(args, 1), check.number(args, 2)),
  fmod: (args, check) => check.number(args, 1) % check.number(args, 2),
  modf(args, check) {
    const value = check.number(args, 1);
    const whole = Math.trunc(value);
    return [whole, Number.isFinite(value) ? value - whole : Number.isNaN(value) ? value : 0];
  },
  frexp(args, check) {
    const { fraction, exponent } = split(check.number(args, 1));
    return [fraction, exponent];
  },
  ldexp: (args, check) => scaled(check.number(args, 1), check.integer(args, 2)),
  max(args, check) {
    let largest = check.number(args, 1);
    for (let at = 2; at <= args.length; at++) {
      const value = check.number(args, at);
      if (value > largest) largest = value;
    }
    return largest;
  },
  min(args, check) {
    let smallest = check.number(args, 1);
    for (let at = 2; at <= args.length; at++) {
      const value = check.number(args, at);
      if (value < smallest) smallest = value;
    }
    return smallest;
  },
  random(args, check) {
    const chance = check.interpreter.random.nextFloat();
    if (args.length === 0) return chance;
    if (args.length > 2) throw check.interpreter.error("wrong number of arguments");
    const low = args.length === 1 ? 1 : check.integer(args, 1);
    const high = check.integer(args, args.length);
    if (low > high) check.refuse(args.length, "interval is empty");
    return Math.floor(chance * (high - low + 1)) + low;
  },
  randomseed(args, check) {
    check.interpreter.seed(check.integer(args, 1));
    return NOTHING;
  },
});

export function mathLibrary(interpreter: Interpreter): LuaTable {
  const table = library(interpreter, functions);
  table.set("mod", table.get("fmod"));
  table.set("pi", Math.PI);
  table.set("huge", Number.POSITIVE_INFINITY);
  return table;
}
