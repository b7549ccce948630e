/** SET with all its options. The plain form is the hottest path of the door and takes no detour. */

import { STORED_SINCE } from "../../../foundation/base/stored-versions.ts";
import { KEEP_TTL, NO_TTL } from "../../../storage/shard/log-op.ts";
import type { ValueTest } from "../../../storage/shard/value-test.ts";
import type { CommandContext } from "../command-context.ts";
import { defineCommand, oneKey } from "../define-command.ts";
import { type KeyCall, keyCommand } from "../key-command.ts";
import { chosenMoment, writeUntil } from "../keys/absolute-expiry-write.ts";
import { SYNTAX_ERROR } from "../replies/error-text.ts";
import { bulkForm, okForm, okOrNullForm, oldValueForm, type ReplyForm } from "../replies/reply-forms.ts";
import { TTL_LIMIT } from "../shared/differences.ts";
import { parseSetOptions, type SetOptions, ttlOf } from "./set-options.ts";

export const SET = defineCommand({
  name: "set",
  takesLongValue: (index) => index === 2,
  executes: "node",
  arity: -3,
  flags: ["write", "denyoom"],
  keys: oneKey((args) => {
    const options = parseSetOptions(args);
    return options?.returnOld === true
      ? "RW access update"
      : options?.test == null
        ? "OW update"
        : "RW update";
  }),
  family: "write",
  order: "keys",
  group: "string",
  syntax:
    "key value [NX|XX|IFEQ ifeq-value|IFNE ifne-value|IFDEQ ifdeq-digest|IFDNE ifdne-digest] [GET] [EX seconds|PX milliseconds|EXAT unix-time-seconds|PXAT unix-time-milliseconds|KEEPTTL]",
  summary: "Sets the string value of a key, ignoring its type. The key is created if it doesn't exist.",
  differences: TTL_LIMIT,
  ...keyCommand({ form: okOrNullForm, parse: parseUsualSet, otherwise: runWithOptions }),
});

/** SET with at most one of NX and XX, and one of EX and PX. */
function parseUsualSet(call: KeyCall): boolean {
  const { args } = call;
  let condition: SetOptions["condition"] = "always";
  let ttlMs = NO_TTL;
  for (let at = 3; at < args.count; at++) {
    if (condition === "always" && args.isWord(at, "nx")) condition = "if-absent";
    else if (condition === "always" && args.isWord(at, "xx")) condition = "if-present";
    else {
      const unitMs = args.isWord(at, "ex") ? 1_000 : args.isWord(at, "px") ? 1 : 0;
      if (ttlMs !== NO_TTL || ++at === args.count) return false;
      ttlMs = unitMs * args.positiveAt(at);
      if (ttlMs === 0) return false;
    }
  }
  return call.set(2, ttlMs, condition);
}

function runWithOptions(context: CommandContext): void {
  if (!context.valueFits(context.arg(2))) return;
  const options = parseSetOptions(context.args);
  const hasTests = context.shardApi.entry?.allows(STORED_SINCE.commandsOfVersion3) !== false;
  if (options === null || (options.test !== null && !hasTests)) {
    context.refuse(SYNTAX_ERROR);
    return;
  }
  const ttlMs = ttlOf(context, options);
  if (typeof ttlMs === "string") context.refuse(ttlMs);
  else if (options.test !== null) sendSetIf(context, ttlMs, options, options.test);
  else if (ttlMs < KEEP_TTL || (ttlMs <= 0 && options.unit !== null)) sendExpiredSet(context, options);
  else sendSet(context, ttlMs, options);
}

function sendSet(
  context: CommandContext,
  ttlMs: number,
  { condition, returnOld, unit, time }: SetOptions,
): void {
  const form = returnOld ? oldValueForm : condition === "always" ? okForm : okOrNullForm;
  const key = context.arg(1);
  const value = context.valueArg(2);
  const command = { type: "set", key, value, ttlMs, condition, expectedVersion: 0, returnOld } as const;
  writeUntil(context, key, command, form, unit, time);
}

function sendSetIf(
  context: CommandContext,
  ttlMs: number,
  { returnOld, unit, time }: SetOptions,
  test: ValueTest,
): void {
  if (!context.valueFits(test.operand)) return;
  const key = context.arg(1);
  const isOver = ttlMs <= 0 && unit !== null;
  const expiry = isOver ? { ttlMs: NO_TTL } : { ttlMs, ...chosenMoment(context, unit, time) };
  const set = {
    type: "set",
    key,
    value: context.valueArg(2),
    condition: "always",
    expectedVersion: 0,
    returnOld,
    ...expiry,
  } as const;
  context.writeKey(key, { type: "set-if", ...test, isOver, set }, returnOld ? oldValueForm : okOrNullForm);
}

/** A value that has expired before it is stored: what is left of SET is the removal of the key, under its condition. */
function sendExpiredSet(context: CommandContext, options: SetOptions): void {
  const key = context.arg(1);
  if (options.condition === "if-absent") {
    if (options.returnOld) context.readKey(key, { type: "uncounted", query: { type: "get", key } }, bulkForm);
    else
      context.readKey(key, { type: "uncounted", query: { type: "exists", keys: [key] } }, okUnlessFoundForm);
  } else if (options.returnOld) {
    context.writeKey(key, { type: "get-delete", key }, bulkForm);
  } else {
    const form = options.condition === "always" ? okForm : okIfFoundForm;
    context.writeKey(key, { type: "delete", keys: [key] }, form);
  }
}

const okIfFoundForm: ReplyForm = (writer, value) => {
  okOrNullForm(writer, value === 0 ? null : value);
};

const okUnlessFoundForm: ReplyForm = (writer, value) => {
  okOrNullForm(writer, value === 0 ? value : null);
};
