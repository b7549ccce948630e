/** SETNX, SETEX and PSETEX: SET with one option, under names of their own. */

import { NO_TTL } from "../../../storage/shard/log-op.ts";
import type { CommandContext } from "../command-context.ts";
import type { CommandSpec } from "../command-spec.ts";
import { defineCommand, oneKey } from "../define-command.ts";
import { keyCommand } from "../key-command.ts";
import { type ExpiryUnit, isPositive, parseExpiry } from "../keys/expiry-arguments.ts";
import { invalidExpireTime } from "../replies/error-text.ts";
import { okForm, presenceForm } from "../replies/reply-forms.ts";

export const SETNX = defineCommand({
  name: "setnx",
  takesLongValue: (index) => index === 2,
  executes: "node",
  arity: 3,
  flags: ["write", "denyoom", "fast"],
  keys: oneKey("OW insert"),
  family: "write",
  order: "keys",
  group: "string",
  syntax: "key value",
  summary: "Set the string value of a key only when the key doesn't exist.",
  ...keyCommand({ form: presenceForm, parse: (call) => call.set(2, NO_TTL, "if-absent") }),
});

export const SETEX = expiringSet("setex", "EX", "seconds");
export const PSETEX = expiringSet("psetex", "PX", "milliseconds");

function expiringSet(name: string, unit: ExpiryUnit, unitName: string): CommandSpec {
  return defineCommand({
    name,
    executes: "node",
    arity: 4,
    takesLongValue: (index) => index === 3,
    flags: ["write", "denyoom"],
    keys: oneKey("OW update"),
    family: "write",
    order: "keys",
    group: "string",
    syntax: `key ${unitName} value`,
    summary: `Sets the string value and expiration time in ${unitName} of a key.`,
    ...keyCommand({
      form: okForm,
      parse(call) {
        const time = call.args.positiveAt(2);
        return time !== 0 && call.set(3, unit === "EX" ? time * 1_000 : time, "always");
      },
      otherwise: (context) => setExpiring(context, unit),
    }),
  });
}

function setExpiring(context: CommandContext, unit: ExpiryUnit): void {
  const key = context.arg(1);
  const time = context.arg(2);
  const value = context.valueArg(3);
  const invalid = invalidExpireTime(context.spec.name);
  const ttlMs = parseExpiry(time, unit, context.shardApi.wallMs(), invalid);
  if (typeof ttlMs === "string") {
    context.refuse(ttlMs);
    return;
  }
  if (!isPositive(time)) {
    context.refuse(invalid);
    return;
  }
  if (!context.valueFits(value)) return;
  context.writeKey(
    key,
    { type: "set", key, value, ttlMs, condition: "always", expectedVersion: 0, returnOld: false },
    okForm,
  );
}
