/** GETEX: reads a value and sets or removes its expiry in one step. Without options it is a GET. */

import { NO_TTL } from "../../shard/log-op.ts";
import type { CommandContext } from "../command-context.ts";
import { defineCommand, oneKey } from "../define-command.ts";
import { writeUntil } from "../keys/absolute-expiry-write.ts";
import { expiryUnitOf, isPositive, parseExpiry } from "../keys/expiry-arguments.ts";
import { invalidExpireTime, SYNTAX_ERROR } from "../replies/error-text.ts";
import { bulkForm } from "../replies/reply-forms.ts";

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
  run(call) {
    const key = call.arg(1);
    const [, , word, time] = call.args;
    if (word === undefined) {
      call.readKey(key, { type: "get", key }, bulkForm);
      return;
    }
    if (word.toUpperCase() === "PERSIST" && call.args.length === 3) {
      call.writeKey(key, { type: "get-expire", key, ttlMs: NO_TTL }, bulkForm);
      return;
    }
    const unit = expiryUnitOf(word);
    if (unit === null || time === undefined || call.args.length !== 4) {
      call.refuse(SYNTAX_ERROR);
      return;
    }
    const invalid = invalidExpireTime("getex");
    const ttlMs = parseExpiry(time, unit, call.door.wallMs(), invalid);
    if (typeof ttlMs === "string") refuseIfPresent(call, ttlMs);
    else if (!isPositive(time)) refuseIfPresent(call, invalid);
    else if (ttlMs <= 0) call.writeKey(key, { type: "get-delete", key }, bulkForm);
    else writeUntil(call, key, { type: "get-expire", key, ttlMs }, bulkForm, unit, time);
  },
});

/** As Redis, which looks for the key before it looks at the time. */
function refuseIfPresent(call: CommandContext, text: string): void {
  const { door, timeoutMs } = call;
  const key = call.arg(1);
  door.read(door.shardOf(key), { type: "exists", keys: [key] }, "linearizable", timeoutMs, {
    reply(count) {
      if (count === 0) call.answer(bulkForm, null);
      else call.refuse(text);
    },
    fail: (error) => call.fail(error),
  });
}
