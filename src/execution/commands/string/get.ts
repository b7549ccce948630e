/** GET and its variants GETDEL, GETSET and GETEX. */

import { NO_TTL } from "../../../storage/shard/log-op.ts";
import type { CommandContext } from "../command-context.ts";
import { defineCommand, oneKey } from "../define-command.ts";
import { keyCommand } from "../key-command.ts";
import { writeUntil } from "../keys/absolute-expiry-write.ts";
import { expiryUnitOf, isPositive, parseExpiry } from "../keys/expiry-arguments.ts";
import { invalidExpireTime, SYNTAX_ERROR } from "../replies/error-text.ts";
import { bulkForm, oldValueForm } from "../replies/reply-forms.ts";

export const GET = defineCommand({
  name: "get",
  executes: "node",
  arity: 2,
  flags: ["readonly", "fast"],
  keys: oneKey("RO access"),
  family: "read",
  order: "keys",
  group: "string",
  syntax: "key",
  summary: "Returns the string value of a key.",
  differences:
    "Linearizable. After READONLY it is local and may be up to 5 s old, but includes all writes made through this node.",
  ...keyCommand({ form: bulkForm, readsStrings: true, parse: (call) => call.get() }),
});

export const GETDEL = defineCommand({
  name: "getdel",
  executes: "node",
  arity: 2,
  flags: ["write", "fast"],
  keys: oneKey("RW access delete"),
  family: "write",
  order: "keys",
  group: "string",
  syntax: "key",
  summary: "Returns the string value of a key after deleting the key.",
  run(context) {
    const key = context.arg(1);
    context.writeKey(key, { type: "get-delete", key }, bulkForm);
  },
});

export const GETSET = defineCommand({
  name: "getset",
  takesLongValue: (index) => index === 2,
  executes: "node",
  arity: 3,
  flags: ["write", "denyoom", "fast"],
  keys: oneKey("RW access update"),
  family: "write",
  order: "keys",
  group: "string",
  syntax: "key value",
  summary: "Returns the previous string value of a key after setting it to a new value.",
  run(context) {
    const value = context.valueArg(2);
    if (!context.valueFits(value)) return;
    const key = context.arg(1);
    context.writeKey(
      key,
      { type: "set", key, value, ttlMs: NO_TTL, condition: "always", expectedVersion: 0, returnOld: true },
      oldValueForm,
    );
  },
});

export const GETEX = defineCommand({
  name: "getex",
  executes: "node",
  arity: -2,
  flags: ["write", "fast"],
  keys: oneKey("RW access update"),
  family: "write",
  order: "keys",
  group: "string",
  syntax: "key [EX seconds|PX milliseconds|EXAT unix-time-seconds|PXAT unix-time-milliseconds|PERSIST]",
  summary: "Returns the string value of a key after setting its expiration time.",
  differences: "An option may be given only once.",
  run(context) {
    const key = context.arg(1);
    const [, , word, time] = context.args;
    if (word === undefined) {
      context.readKey(key, { type: "get", key }, bulkForm);
      return;
    }
    if (word.toUpperCase() === "PERSIST" && context.args.length === 3) {
      context.writeKey(key, { type: "get-expire", key, ttlMs: NO_TTL }, bulkForm);
      return;
    }
    const unit = expiryUnitOf(word);
    if (unit === null || time === undefined || context.args.length !== 4) {
      context.refuse(SYNTAX_ERROR);
      return;
    }
    const invalid = invalidExpireTime("getex");
    const ttlMs = parseExpiry(time, unit, context.shardApi.wallMs(), invalid);
    if (typeof ttlMs === "string") refuseIfPresent(context, ttlMs);
    else if (!isPositive(time)) refuseIfPresent(context, invalid);
    else if (ttlMs <= 0) context.writeKey(key, { type: "get-delete", key }, bulkForm);
    else writeUntil(context, key, { type: "get-expire", key, ttlMs }, bulkForm, unit, time);
  },
});

/** As Redis, which looks for the key before it looks at the time. */
function refuseIfPresent(context: CommandContext, text: string): void {
  const { shardApi, timeoutMs } = context;
  const key = context.arg(1);
  context.holdKeys?.();
  shardApi.read(
    shardApi.shardOf(key),
    { type: "uncounted", query: { type: "exists", keys: [key] } },
    "linearizable",
    timeoutMs,
    {
      reply(count) {
        if (count === 0) context.answer(bulkForm, null);
        else context.refuse(text);
      },
      fail: (error) => context.fail(error),
    },
  );
}
