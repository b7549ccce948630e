/**
 * The prices that a metered script pays in addition to the base prices. A step stands for at most about 25 ns of processor time,
 * and a byte for a byte of heap. They decide at which point a script ends, so a change needs a new cluster version.
 */

/** Steps for calling a library function, beside those for the size of its arguments. */
const CALL_STEPS: ReadonlyMap<string, number> = new Map(
  (
    [
      [2, "pairs rawset setmetatable insert remove sub tonumber tostring max min"],
      [4, "next select unpack byte pcall xpcall rep random modf maxn collectgarbage"],
      [10, "char tohex sin cos atan atan2 log ldexp upper lower sort foreach foreachi find size"],
      [20, "concat match gmatch format reverse asin acos exp tan encode_sparse_array"],
      [20, "error_reply status_reply"],
      [30, "gsub sinh cosh pow log10 frexp randomseed encode decode pack unpack_one unpack_limit"],
      [40, "tanh fmod register_function"],
      [120, "acl_check_cmd"],
      [600, "load loadstring sha1hex"],
    ] as const
  ).flatMap(([steps, names]) => names.split(" ").map((name) => [name, steps] as const)),
);

export function callStepsOf(name: string): number {
  return CALL_STEPS.get(name) ?? 1;
}

/** The steps for throwing and catching an error, and for each stack level that it unwinds. */
export const CATCH_STEPS = 300;
export const UNWIND_STEPS = 40;

/** The steps for formatting a number as a string. */
export function numberTextSteps(value: number): number {
  if ((value | 0) === value) return 6;
  return Number.isInteger(value) && Math.abs(value) < 1e14 ? 12 : FRACTION_STEPS;
}
export const FRACTION_STEPS = 200;

/** The steps for parsing a number from a string. */
export function numeralSteps({ length }: string): number {
  return length > 1_000 ? 0 : 10 + length;
}

/** The price of parsing and compiling one token of source code that a script loads. */
export const TOKEN_STEPS = 100;
export const TOKEN_BYTES = 256;

/** The size of one node of compiled code, and the number of nodes that a script is not charged for. */
export const NODE_BYTES = 300;
export const FREE_NODES = 20_000;

/** The bytes that a table takes beyond its base price: when empty, for its first named field, and when its list first grows. */
export const TABLE_EXTRA_BYTES = 24;
export const MAP_BYTES = 160;
export const LIST_RESERVE_BYTES = 136;
/** The size of a short string or a number. It is charged where it is stored, since most are garbage at once. */
export const SMALL_VALUE_BYTES = 40;
/** The size of a table with one or two named fields, as libraries return it. */
export const RECORD_BYTES = 320;
