/** The options of SET and MSETEX. */
import { KEEP_TTL, NO_TTL } from "../../../storage/shard/log-op.ts";
import { comparisonOf, type ValueTest } from "../../../storage/shard/value-test.ts";
import type { CommandContext } from "../command-context.ts";
import { type ExpiryUnit, expiryUnitOf, isPositive, parseExpiry } from "../keys/expiry-arguments.ts";
import { invalidExpireTime } from "../replies/error-text.ts";

export interface SetOptions {
  readonly condition: "always" | "if-absent" | "if-present";
  /** A comparison with the current value, such as IFEQ. It cannot be combined with NX or XX. */
  readonly test: ValueTest | null;
  readonly returnOld: boolean;
  readonly keepTtl: boolean;
  readonly unit: ExpiryUnit | null;
  readonly time: string;
}

const CONDITIONS = { NX: "if-absent", XX: "if-present" } as const;

/** Reads the options from position `from` on; null for a syntax error. */
export function parseSetOptions(args: readonly string[], from = 3): SetOptions | null {
  let condition: SetOptions["condition"] = "always";
  let test: ValueTest | null = null;
  let returnOld = false;
  let keepTtl = false;
  let unit: ExpiryUnit | null = null;
  let time = "";
  for (let at = from; at < args.length; at++) {
    const word = args[at] as string;
    const option = word.toUpperCase();
    const next = args[at + 1];
    const comparison = comparisonOf(option);
    if (
      (option === "NX" || option === "XX") &&
      (condition === "always" || condition === CONDITIONS[option])
    ) {
      condition = CONDITIONS[option];
    } else if (comparison !== undefined && test === null && next !== undefined) {
      test = { comparison, operand: next };
      at++;
    } else if (option === "GET") {
      returnOld = true;
    } else if (option === "KEEPTTL" && unit === null) {
      keepTtl = true;
    } else {
      const found = expiryUnitOf(word);
      if (found === null || (unit ?? found) !== found || keepTtl || next === undefined) return null;
      unit = found;
      time = next;
      at++;
    }
  }
  return test !== null && condition !== "always" ? null : { condition, test, returnOld, keepTtl, unit, time };
}

/** Returns the TTL in milliseconds, or an error message. Zero or less with a unit means that the time has passed. */
export function ttlOf(context: CommandContext, options: SetOptions): number | string {
  if (options.unit === null) return options.keepTtl ? KEEP_TTL : NO_TTL;
  const invalid = invalidExpireTime(context.spec.name);
  const ttlMs = parseExpiry(options.time, options.unit, context.shardApi.wallMs(), invalid);
  if (typeof ttlMs === "string") return ttlMs;
  return isPositive(options.time) ? ttlMs : invalid;
}
