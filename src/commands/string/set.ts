/** SET with all its options. The plain form is the hottest path of the door and takes no detour. */

import type { ArgumentBytes, SpanWriter } from "../../base/argument-bytes.ts";
import { KEEP_TTL, NO_TTL } from "../../shard/log-op.ts";
import { encodeSet } from "../../shard/ops/set.ts";
import { uncounted } from "../../shard/query.ts";
import type { CommandContext } from "../command-context.ts";
import { defineCommand, oneKey } from "../define-command.ts";
import { writeUntil } from "../keys/absolute-expiry-write.ts";
import { type ExpiryUnit, expiryUnitOf, isPositive, parseExpiry } from "../keys/expiry-arguments.ts";
import { invalidExpireTime, SYNTAX_ERROR } from "../replies/error-text.ts";
import { bulkForm, okForm, okOrNullForm, oldValueForm, type ReplyForm } from "../replies/reply-forms.ts";
import { TTL_LIMIT } from "../shared/differences.ts";

export const SET = defineCommand({
  name: "set",
  executes: "node",
  arity: -3,
  flags: ["write", "denyoom"],
  keys: oneKey((args) => (parseSetOptions(args)?.returnOld === true ? "RW access update" : "OW update")),
  family: "write",
  order: "keys",
  group: "string",
  syntax:
    "key value [NX|XX] [GET] [EX seconds|PX milliseconds|EXAT unix-time-seconds|PXAT unix-time-milliseconds|KEEPTTL]",
  summary: "Sets the string value of a key, ignoring its type. The key is created if it doesn't exist.",
  differences: TTL_LIMIT,
  run(context) {
    if (!context.valueFits(context.arg(2))) return;
    if (context.args.length === 3) {
      sendSet(context, NO_TTL, PLAIN);
      return;
    }
    const options = parseSetOptions(context.args);
    if (options === null) {
      context.refuse(SYNTAX_ERROR);
      return;
    }
    const ttlMs = ttlOf(context, options);
    if (typeof ttlMs === "string") context.refuse(ttlMs);
    else if (ttlMs < KEEP_TTL || (ttlMs <= 0 && options.unit !== null)) sendExpiredSet(context, options);
    else sendSet(context, ttlMs, options);
  },
  bytes: { form: okOrNullForm, encode: encodeUsualSet },
});

/** SET with at most one of NX and XX, and one of EX and PX. */
function encodeUsualSet(args: ArgumentBytes, to: SpanWriter): boolean {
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
  encodeSet(to, args, 2, ttlMs, condition);
  return true;
}

interface SetOptions {
  readonly condition: "always" | "if-absent" | "if-present";
  readonly returnOld: boolean;
  readonly keepTtl: boolean;
  readonly unit: ExpiryUnit | null;
  readonly time: string;
}

function parseSetOptions(args: readonly string[]): SetOptions | null {
  let condition: SetOptions["condition"] = "always";
  let returnOld = false;
  let keepTtl = false;
  let unit: ExpiryUnit | null = null;
  let time = "";
  for (let at = 3; at < args.length; at++) {
    const word = args[at] as string;
    const option = word.toUpperCase();
    const next = args[at + 1];
    if (
      (option === "NX" || option === "XX") &&
      (condition === "always" || condition === CONDITIONS[option])
    ) {
      condition = CONDITIONS[option];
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
  return { condition, returnOld, keepTtl, unit, time };
}

const PLAIN: SetOptions = Object.freeze({
  condition: "always",
  returnOld: false,
  keepTtl: false,
  unit: null,
  time: "",
});

const CONDITIONS = { NX: "if-absent", XX: "if-present" } as const;

/** Milliseconds, or the error to answer. Zero or less with a unit means that the time has passed. */
function ttlOf(context: CommandContext, options: SetOptions): number | string {
  if (options.unit === null) return options.keepTtl ? KEEP_TTL : NO_TTL;
  const invalid = invalidExpireTime("set");
  const ttlMs = parseExpiry(options.time, options.unit, context.shardApi.wallMs(), invalid);
  if (typeof ttlMs === "string") return ttlMs;
  return isPositive(options.time) ? ttlMs : invalid;
}

function sendSet(
  context: CommandContext,
  ttlMs: number,
  { condition, returnOld, unit, time }: SetOptions,
): void {
  const form = returnOld ? oldValueForm : condition === "always" ? okForm : okOrNullForm;
  const key = context.arg(1);
  const value = context.arg(2);
  const command = { type: "set", key, value, ttlMs, condition, expectedVersion: 0, returnOld } as const;
  writeUntil(context, key, command, form, unit, time);
}

/** A value that has expired before it is stored: what is left of SET is the removal of the key, under its condition. */
function sendExpiredSet(context: CommandContext, options: SetOptions): void {
  const key = context.arg(1);
  if (options.condition === "if-absent") {
    if (options.returnOld) context.readKey(key, uncounted(context.shardApi, { type: "get", key }), bulkForm);
    else
      context.readKey(key, uncounted(context.shardApi, { type: "exists", keys: [key] }), okUnlessFoundForm);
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
