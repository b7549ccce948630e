/** Writes after which a key ends at a moment that its client has chosen: EXPIREAT, SET with PXAT and their like. */
import { STORED_SINCE } from "../../../foundation/base/stored-versions.ts";
import type { WithMoment } from "../../../storage/shard/expiry-moment.ts";
import type { LogOp } from "../../../storage/shard/log-op.ts";
import type { CommandContext } from "../command-context.ts";
import type { ReplyForm } from "../replies/reply-forms.ts";
import { type ExpiryUnit, TTL_MS_MAX } from "./expiry-arguments.ts";

/** Sends `command`, which lets `key` end at `time`, and answers in `form`. */
export function writeUntil(
  context: CommandContext,
  key: string,
  command: Extract<LogOp, { readonly type: "set" | "expire" | "get-expire" }>,
  form: ReplyForm,
  unit: ExpiryUnit | null,
  time: string,
): void {
  const moment = chosenMoment(context, unit, time);
  context.writeKey(key, moment.momentMs === undefined ? command : { ...command, ...moment }, form);
}

/** As {@link storedMoment}, for a `time` in any unit; empty if it is relative. */
export function chosenMoment(context: CommandContext, unit: ExpiryUnit | null, time: string): WithMoment {
  if (unit !== "EXAT" && unit !== "PXAT") return {};
  return storedMoment(context, Number(time) * (unit === "EXAT" ? 1_000 : 1));
}

/** The field that has a shard store `atMs` as a key's expiry time; empty if it cannot. */
export function storedMoment({ shardApi }: CommandContext, atMs: number): WithMoment {
  return atMs > 0 && atMs <= TTL_MS_MAX && shardApi.entry?.allows(STORED_SINCE.wallClockExpiry) !== false
    ? { momentMs: atMs }
    : {};
}
