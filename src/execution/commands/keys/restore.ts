/** RESTORE: a key with a value that was dumped, here or elsewhere. It is read here, so that a shard only gets what is whole. */

import { DUMP_EXPANDED_BYTES_MAX } from "../../../foundation/base/limits.ts";
import { STORED_SINCE } from "../../../foundation/base/stored-versions.ts";
import { type Restored, restoringFrom } from "../../../storage/rdb/dump-payload.ts";
import { type LogOp, NO_TTL } from "../../../storage/shard/log-op.ts";
import { ErrorReply, type Reply } from "../../../storage/shard/reply.ts";
import type { StoredValue } from "../../../storage/store/value-table.ts";
import type { Work } from "../../../storage/store/work.ts";
import type { CommandContext } from "../command-context.ts";
import { defineCommand, oneKey } from "../define-command.ts";
import { NOT_AN_INTEGER, SYNTAX_ERROR } from "../replies/error-text.ts";
import { okForm } from "../replies/reply-forms.ts";
import { clamped, parseInteger } from "../shared/number-arguments.ts";
import { storedMoment } from "./absolute-expiry-write.ts";
import { TTL_MS_MAX } from "./expiry-arguments.ts";

const BUSY_KEY = "BUSYKEY Target key name already exists.";
/** Of a dump that is read: a millisecond each. */
const PIECES_PER_TURN = 8;
/** Of a time since 1970 that has passed. */
const OVER = -1;

export const RESTORE = defineCommand({
  name: "restore",
  executes: "node",
  arity: -4,
  flags: ["write", "denyoom"],
  keys: oneKey("OW update"),
  family: "write",
  order: "keys",
  group: "generic",
  categories: ["keyspace", "dangerous"],
  syntax: "key ttl serialized-value [REPLACE] [ABSTTL] [IDLETIME seconds] [FREQ frequency]",
  summary: "Creates a key from the serialized representation of a value.",
  differences:
    "Reads dumps of Redis 2.6 to 8.8 and Valkey, except arrays and module values. IDLETIME and FREQ are not kept.",
  run(context) {
    const options = parseOptions(context.args);
    if (typeof options === "string") {
      context.refuse(options);
      return;
    }
    const { entry } = context.shardApi;
    const key = context.arg(1);
    const ttlMs = ttlOf(context, options.isAbsolute);
    const restoring = restoringFrom(
      context.arg(3),
      (steps) => context.charge?.(steps),
      entry?.allows(STORED_SINCE.newerDumps) !== false,
    );
    read(context, restoring, (restored) => {
      if (typeof ttlMs === "string") lookFirst(context, options, () => context.refuse(ttlMs));
      else if (restored.type !== "value")
        lookFirst(context, options, () => context.refuse(REFUSALS[restored.type]));
      else if (ttlMs === OVER && options.replaces)
        context.writeKey(key, { type: "delete", keys: [key] }, okForm);
      else if (ttlMs === OVER) lookFirst(context, options, () => context.ok());
      else if (typeof restored.value !== "string" || context.valueFits(restored.value))
        store(context, options, restored.value, ttlMs);
    });
  },
});

/** Others have their turn while a long dump is read. */
function read(context: CommandContext, work: Work<Restored>, then: (restored: Restored) => void): void {
  for (let pieces = 0; pieces < PIECES_PER_TURN; pieces++) {
    const { done, value } = work.next();
    if (done !== true) continue;
    then(value);
    return;
  }
  context.later(() => read(context, work, then));
}

const REFUSALS = Object.freeze({
  damaged: "ERR DUMP payload version or checksum are wrong",
  unreadable: "ERR Bad data format",
  oversized: `ERR the payload is too large: it may expand to ${DUMP_EXPANDED_BYTES_MAX} bytes`,
});

interface RestoreOptions {
  readonly replaces: boolean;
  /** The time is one since 1970. */
  readonly isAbsolute: boolean;
}

/** How much a key was used elsewhere is checked, and not kept. */
function parseOptions(args: readonly string[]): RestoreOptions | string {
  let options: RestoreOptions = { replaces: false, isAbsolute: false };
  let tellsUse = false;
  for (let at = 4; at < args.length; at++) {
    const option = (args[at] as string).toUpperCase();
    const next = args[at + 1];
    if (option === "REPLACE") {
      options = { ...options, replaces: true };
    } else if (option === "ABSTTL") {
      options = { ...options, isAbsolute: true };
    } else if ((option === "IDLETIME" || option === "FREQ") && next !== undefined && !tellsUse) {
      tellsUse = true;
      at++;
      const use = parseInteger(next);
      if (use === null) return NOT_AN_INTEGER;
      if (option === "IDLETIME" && use < 0) return "ERR Invalid IDLETIME value, must be >= 0";
      if (option === "FREQ" && (use < 0 || use > 255))
        return "ERR Invalid FREQ value, must be >= 0 and <= 255";
    } else {
      return SYNTAX_ERROR;
    }
  }
  return options;
}

/** Milliseconds from now, {@link NO_TTL}, {@link OVER}, or the error to answer. */
function ttlOf(context: CommandContext, isAbsolute: boolean): number | string {
  const given = parseInteger(context.arg(2));
  if (given === null) return NOT_AN_INTEGER;
  if (given < 0) return "ERR Invalid TTL value, must be >= 0";
  if (given === 0) return NO_TTL;
  const ttlMs = clamped(given) - (isAbsolute ? Math.trunc(context.shardApi.wallMs()) : 0);
  return ttlMs <= 0 ? OVER : Math.min(TTL_MS_MAX, ttlMs);
}

function store(
  context: CommandContext,
  { replaces, isAbsolute }: RestoreOptions,
  value: StoredValue,
  ttlMs: number,
): void {
  const { shardApi, timeoutMs } = context;
  const key = context.arg(1);
  const condition = replaces ? "always" : "if-absent";
  const moment = isAbsolute ? storedMoment(context, Number(context.arg(2))) : {};
  const command: LogOp =
    typeof value === "string"
      ? { type: "set", key, value, ttlMs, condition, expectedVersion: 0, returnOld: false, ...moment }
      : { type: "restore", key, value, from: 0, ttlMs, overwrites: replaces, ...moment };
  shardApi.write(shardApi.shardOf(key), command, timeoutMs, {
    reply(version: Reply) {
      if (version instanceof ErrorReply) context.reply(version);
      else if (version === null) context.refuse(BUSY_KEY);
      else context.ok();
    },
    fail: (error) => context.fail(error),
  });
}

/** Goes on with `step` unless the key is in the way: as Redis, which looks for it before it looks at time and value. */
function lookFirst(context: CommandContext, { replaces }: RestoreOptions, step: () => void): void {
  const { shardApi, timeoutMs } = context;
  const key = context.arg(1);
  if (replaces) {
    step();
    return;
  }
  context.holdKeys?.();
  shardApi.read(
    shardApi.shardOf(key),
    { type: "uncounted", query: { type: "exists", keys: [key] } },
    "linearizable",
    timeoutMs,
    {
      reply: (count) => (count === 0 ? step() : context.refuse(BUSY_KEY)),
      fail: (error) => context.fail(error),
    },
  );
}
