/** Fields of hashes that are counted up. */

import { addDecimals, decimalSteps, parseDecimal } from "../../../foundation/base/float-text.ts";
import { addInt64, parseInt64 } from "../../../foundation/base/integer-text.ts";
import { STORED_SINCE } from "../../../foundation/base/stored-versions.ts";
import { events } from "../../../storage/shard/effects/key-events.ts";
import { VERBATIM } from "../../../storage/shard/effects/replication.ts";
import { ErrorReply, FAULTS, refusal } from "../../../storage/shard/reply.ts";
import { isPackedValue, packedSum, parsePackedInteger } from "../../../storage/store/packed-integer.ts";
import { hashKind } from "../../../storage/store/values/hash.ts";
import { defineCommand, oneKey } from "../define-command.ts";
import { FLOAT_PRECISION } from "../shared/differences.ts";
import { setEffects } from "./replication.ts";

export const HINCRBY = defineCommand({
  name: "hincrby",
  executes: "shard",
  arity: 4,
  flags: ["write", "denyoom", "fast"],
  keys: oneKey("RW access update"),
  group: "hash",
  syntax: "key field increment",
  summary:
    "Increments the integer value of a field in a hash by a number. Uses 0 as initial value if the field doesn't exist.",
  notifies: events("hash", "hincrby"),
  replicates(args, sum, after, keys) {
    const [, key = "", field = ""] = args;
    const hash = after.valueOf(key);
    const stored = hash !== undefined && hashKind.is(hash) ? hash.get(field) : undefined;
    return isPackedValue(stored) ? setEffects(after, key, [field, stored]) : VERBATIM(args, sum, after, keys);
  },
  run(context) {
    const by = parseInt64(context.arg(3));
    if (by === null) return FAULTS["not-an-integer"];
    const hash = context.openOrCreate(context.arg(1), hashKind);
    if (hash instanceof ErrorReply) return hash;
    const stored = hash.value.get(context.arg(2)) ?? "0";
    const isPacked = isPackedValue(stored) && context.allows(STORED_SINCE.packedCounters);
    const old = isPacked ? parsePackedInteger(stored) : parseInt64(stored);
    if (old === null) return refusal("ERR hash value is not an integer");
    const sum = addInt64(old, by);
    if (sum === null) return FAULTS["increment-overflow"];
    hash.value.update(context.arg(2), isPacked ? packedSum(sum, stored) : sum.toString());
    hash.save();
    return sum;
  },
});

export const HINCRBYFLOAT = defineCommand({
  name: "hincrbyfloat",
  executes: "shard",
  arity: 4,
  flags: ["write", "denyoom", "fast"],
  keys: oneKey("RW access update"),
  group: "hash",
  syntax: "key field increment:double",
  summary:
    "Increments the floating point value of a field by a number. Uses 0 as initial value if the field doesn't exist.",
  differences: FLOAT_PRECISION,
  notifies: events("hash", "hincrbyfloat"),
  replicates: ([, key = "", field = ""], sum, after) => setEffects(after, key, [field, String(sum)]),
  run(context) {
    const by = parseDecimal(context.arg(3));
    if (by === null) return FAULTS["not-a-float"];
    if (by === "infinite") return refusal("ERR value is NaN or Infinity");
    const hash = context.openOrCreate(context.arg(1), hashKind);
    if (hash instanceof ErrorReply) return hash;
    const text = hash.value.get(context.arg(2)) ?? "0";
    const refused = context.spend(decimalSteps(text) + decimalSteps(context.arg(3)));
    if (refused !== null) return refused;
    const old = parseDecimal(text);
    if (old === null) return refusal("ERR hash value is not a float");
    const sum = old === "infinite" ? null : addDecimals(old, by);
    if (sum === null) return FAULTS["increment-nan"];
    hash.value.update(context.arg(2), sum);
    hash.save();
    return sum;
  },
});
