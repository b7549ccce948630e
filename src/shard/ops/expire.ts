import { unreachable } from "../../base/assert.ts";
import { NO_MOMENT } from "../../store/clock-marks.ts";
import type { CommandSpec } from "../log-op-spec.ts";
import { type WithMoment, withMoment } from "../expiry-moment.ts";
import { choiceAt, readKey, writeKey } from "../../base/field-codec.ts";
import { neverGrows } from "../growth.ts";
import { NEVER_MS } from "../../store/keyspace.ts";

/** Sets the expiry; `ttlMs` <= 0 removes the key. Reply: 1, or 0 when absent or the condition failed. */
export interface ExpireCommand extends WithMoment {
  readonly type: "expire";
  readonly key: string;
  readonly ttlMs: number;
  /**
   * Redis EXPIRE's NX, XX, GT and LT: no expiry yet, has one, later than now's, earlier than now's (none counts as infinite); and XX with LT,
   * which needs `SINCE.expireIfSomeEarlier`.
   */
  readonly condition: "always" | "if-none" | "if-some" | "if-later" | "if-earlier" | "if-some-earlier";
}

const EXPIRE = 7;
const EXPIRE_WITH_MOMENT = 91;
const CONDITIONS: readonly ExpireCommand["condition"][] = [
  "always",
  "if-none",
  "if-some",
  "if-later",
  "if-earlier",
  "if-some-earlier",
];

export const expireCommand: CommandSpec<ExpireCommand> = withMoment<ExpireCommand>(EXPIRE_WITH_MOMENT, {
  type: "expire",
  tags: [EXPIRE],
  applied: "once",
  write(writer, { key, ttlMs, condition }) {
    writer.u8(EXPIRE);
    writer.u8(CONDITIONS.indexOf(condition));
    writeKey(writer, key);
    writer.signed(ttlMs);
  },
  read(reader) {
    const condition = choiceAt(reader, CONDITIONS, reader.u8());
    return { type: "expire", key: readKey(reader), ttlMs: reader.signed(), condition };
  },
  carry: ({ key }, payload) => payload.key(key),
  growth: neverGrows,
  apply(shard, { key, ttlMs, condition, momentMs }) {
    if (ttlMs <= 0) shard.dropGuard(key);
    const entry = shard.live(key);
    if (entry === undefined) return 0;
    const expiresAtMs = shard.machineTimeMs + ttlMs;
    const storedMs = shard.keyspace.momentOf(entry);
    // Converting a moment to a TTL is off by the time that the command travelled.
    const holds =
      momentMs === undefined || storedMs === NO_MOMENT
        ? conditionHolds(condition, shard.keyspace.expiryOf(entry), expiresAtMs)
        : conditionHolds(condition, storedMs, momentMs);
    if (!holds) return 0;
    if (ttlMs <= 0) {
      shard.remove(key, entry);
    } else {
      shard.setExpiry(key, entry, expiresAtMs, momentMs);
      shard.note(key, "expire");
    }
    return 1;
  },
});

/** Redis: a key without expiry expires infinitely late. */
function conditionHolds(condition: ExpireCommand["condition"], nowAtMs: number, nextAtMs: number): boolean {
  switch (condition) {
    case "always":
      return true;
    case "if-none":
      return nowAtMs === NEVER_MS;
    case "if-some":
      return nowAtMs !== NEVER_MS;
    case "if-later":
      return nextAtMs > nowAtMs;
    case "if-earlier":
      return nextAtMs < nowAtMs;
    case "if-some-earlier":
      return nowAtMs !== NEVER_MS && nextAtMs < nowAtMs;
    default:
      return unreachable(condition);
  }
}
