/** EXPIRE, its variants, and PERSIST. */

import type { CommandContext } from "../command-context.ts";
import type { CommandSpec } from "../command-spec.ts";
import { defineCommand, oneKey } from "../define-command.ts";
import { type KeyCall, keyCommand } from "../key-command.ts";
import { invalidExpireTime } from "../replies/error-text.ts";
import { integerForm } from "../replies/reply-forms.ts";
import { TTL_LIMIT } from "../shared/differences.ts";
import { writeUntil } from "./absolute-expiry-write.ts";
import { type ExpiryUnit, parseExpiry } from "./expiry-arguments.ts";

/** What the time is called in the syntax. */
const WORDS: Readonly<Record<ExpiryUnit, string>> = {
  EX: "seconds",
  PX: "milliseconds",
  EXAT: "unix-time-seconds",
  PXAT: "unix-time-milliseconds",
};

export const EXPIRE = expireSpec("expire", "EX", "Sets the expiration time of a key in seconds.");
export const PEXPIRE = expireSpec("pexpire", "PX", "Sets the expiration time of a key in milliseconds.");
export const EXPIREAT = expireSpec(
  "expireat",
  "EXAT",
  "Sets the expiration time of a key to a Unix timestamp.",
);
export const PEXPIREAT = expireSpec(
  "pexpireat",
  "PXAT",
  "Sets the expiration time of a key to a Unix milliseconds timestamp.",
);

type Condition = "always" | "if-none" | "if-some" | "if-later" | "if-earlier" | "if-some-earlier";

function expireSpec(name: string, unit: ExpiryUnit, summary: string): CommandSpec {
  const parse = (call: KeyCall): boolean => {
    const time = call.args.count === 3 ? call.args.positiveAt(2) : 0;
    return time !== 0 && call.expire(unit === "EX" ? time * 1_000 : time);
  };
  const run = (context: CommandContext): void => {
    const condition = parseCondition(context.args);
    if (!isCondition(condition)) {
      context.refuse(condition);
      return;
    }
    const nowMs = context.shardApi.wallMs();
    const ttlMs = parseExpiry(context.arg(2), unit, nowMs, invalidExpireTime(name));
    if (typeof ttlMs === "string") {
      context.refuse(ttlMs);
      return;
    }
    const key = context.arg(1);
    const command = { type: "expire", key, ttlMs, condition } as const;
    writeUntil(context, key, command, integerForm, unit, context.arg(2));
  };
  return defineCommand({
    name,
    executes: "node",
    arity: -3,
    flags: ["write", "fast"],
    keys: oneKey("RW update"),
    family: "write",
    order: "keys",
    group: "generic",
    syntax: `key ${WORDS[unit]} [NX|XX|GT|LT]`,
    summary,
    differences: `${TTL_LIMIT}${name.endsWith("at") ? " The time refers to the clock of the receiving node." : ""}`,
    ...(unit === "EX" || unit === "PX" ? keyCommand({ form: integerForm, parse, otherwise: run }) : { run }),
  });
}

/** The condition that the options after the time add up to, or the error to answer. */
function parseCondition(args: readonly string[]): Condition | string {
  if (args.length === 3) return "always";
  const given = new Set<string>();
  for (const word of args.slice(3)) {
    const option = word.toUpperCase();
    if (!(option in CONDITIONS)) return `ERR Unsupported option ${word}`;
    given.add(option);
  }
  if (given.has("NX") && given.size > 1) {
    return "ERR NX and XX, GT or LT options at the same time are not compatible";
  }
  if (given.has("GT") && given.has("LT")) return "ERR GT and LT options at the same time are not compatible";
  // No expiry counts as infinite: GT implies XX. LT does not.
  if (given.has("XX") && given.has("LT")) return "if-some-earlier";
  for (const option of ["NX", "GT", "LT", "XX"] as const) if (given.has(option)) return CONDITIONS[option];
  return "always";
}

const CONDITIONS = { NX: "if-none", XX: "if-some", GT: "if-later", LT: "if-earlier" } as const;

function isCondition(text: Condition | string): text is Condition {
  return !text.startsWith("ERR ");
}

export const PERSIST = defineCommand({
  name: "persist",
  executes: "node",
  arity: 2,
  flags: ["write", "fast"],
  keys: oneKey("RW update"),
  family: "write",
  order: "keys",
  group: "generic",
  syntax: "key",
  summary: "Removes the expiration time of a key.",
  run(context) {
    const key = context.arg(1);
    context.writeKey(key, { type: "persist", key }, integerForm);
  },
});
