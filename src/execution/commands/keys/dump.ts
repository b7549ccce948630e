/** DUMP: a value of any kind as another Redis, or Crema, can restore it. */
import { VALUE_BYTES_MAX } from "../../../foundation/base/limits.ts";
import { dumping } from "../../../storage/rdb/dump-payload.ts";
import { inSteps } from "../../../storage/shard/execution/incremental.ts";
import { TOO_LONG_TO_READ } from "../../../storage/shard/metering/entry-meter.ts";
import { TOO_LARGE_TO_DUMP } from "../../../storage/shard/metering/limit-replies.ts";
import { isString, plainBytesOf } from "../../../storage/store/value-table.ts";
import { defineCommand, oneKey } from "../define-command.ts";

/** To dump so many takes as long as to find a member. */
const BYTES_PER_MEMBER = 64;

export const DUMP = defineCommand({
  name: "dump",
  executes: "shard",
  arity: 2,
  flags: ["readonly"],
  keys: oneKey("RO access"),
  group: "generic",
  syntax: "key",
  summary: "Returns a serialized representation of the value stored at a key.",
  differences:
    "Uses the format of Redis 7.0, without compression; for a hash whose fields expire, that of Redis 7.4. A value may take at most 16 MiB.",
  ...inSteps(
    (context) => {
      const value = context.valueOf(context.arg(1));
      return value === undefined ? 0 : plainBytesOf(value) / BYTES_PER_MEMBER;
    },
    function* (context) {
      const value = context.valueOf(context.arg(1));
      if (value === undefined) return null;
      if (plainBytesOf(value) <= VALUE_BYTES_MAX) return yield* dumping(value);
      return isString(value) ? TOO_LONG_TO_READ : TOO_LARGE_TO_DUMP;
    },
  ),
});
