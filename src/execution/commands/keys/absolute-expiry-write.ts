/** Writes after which a key ends at a moment that its client has chosen: EXPIREAT, SET with PXAT and their like. */
import { STORED_SINCE } from "../../../foundation/base/stored-versions.ts";
import type { WithMoment } from "../../../storage/shard/expiry-moment.ts";
import type { LogOp } from "../../../storage/shard/log-op.ts";
import { ErrorReply } from "../../../storage/shard/reply.ts";
import type { CommandContext } from "../command-context.ts";
import type { ReplyForm } from "../replies/reply-forms.ts";
import { type ExpiryUnit, TTL_MS_MAX } from "./expiry-arguments.ts";

/**
 * Sends `command`, which lets `key` end at `time`, and answers in `form`. Before cluster version 3 the shard stores only the TTL,
 * and this node remembers the chosen moment for a while.
 */
export function writeUntil(
  context: CommandContext,
  key: string,
  command: Extract<LogOp, { readonly type: "set" | "expire" | "get-expire" }>,
  form: ReplyForm,
  unit: ExpiryUnit | null,
  time: string,
): void {
  if (unit !== "EXAT" && unit !== "PXAT") {
    context.writeKey(key, command, form);
    return;
  }
  const { shardApi, timeoutMs } = context;
  const atMs = Number(time) * (unit === "EXAT" ? 1_000 : 1);
  const moment = storedMoment(context, atMs);
  if (moment.momentMs !== undefined) {
    context.writeKey(key, { ...command, ...moment }, form);
    return;
  }
  const sentMs = shardApi.wallMs();
  shardApi.write(shardApi.shardOf(key), command, timeoutMs, {
    reply(value) {
      if (!(value instanceof ErrorReply)) context.choosesMoment?.(key, atMs, sentMs);
      context.answer(form, value);
    },
    fail: (error) => context.fail(error),
  });
}

/** As {@link storedMoment}, for a `time` in any unit; empty if it is relative. */
export function chosenMoment(context: CommandContext, unit: ExpiryUnit | null, time: string): WithMoment {
  if (unit !== "EXAT" && unit !== "PXAT") return {};
  return storedMoment(context, Number(time) * (unit === "EXAT" ? 1_000 : 1));
}

/** The field that has a shard store `atMs` as a key's expiry time; empty if it cannot. */
export function storedMoment({ shardApi }: CommandContext, atMs: number): WithMoment {
  return atMs > 0 && atMs <= TTL_MS_MAX && shardApi.allows(STORED_SINCE.wallClockExpiry)
    ? { momentMs: atMs }
    : {};
}
