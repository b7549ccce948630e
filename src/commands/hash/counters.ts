/** Fields of hashes that are counted up. */
import { addDecimals, decimalSteps, parseDecimal } from "../../base/float-text.ts";
import { addInt64, parseInt64 } from "../../base/integer-text.ts";
import { singleKeyCall } from "../../shard/execution/shard-command.ts";
import { ErrorReply, FAULTS, refusal } from "../../shard/reply.ts";
import { hashKind } from "../../store/values/hash.ts";

export const HINCRBY = singleKeyCall({
  name: "hincrby",
  arity: 4,
  flags: ["write", "denyoom", "fast"],
  access: "read-write",
  group: "hash",
  syntax: "key field increment",
  summary:
    "Increments the integer value of a field in a hash by a number. Uses 0 as initial value if the field doesn't exist.",
  run(call) {
    const by = parseInt64(call.arg(3));
    if (by === null) return FAULTS["not-an-integer"];
    const hash = call.openOrCreate(call.arg(1), hashKind);
    if (hash instanceof ErrorReply) return hash;
    const old = parseInt64(hash.value.get(call.arg(2)) ?? "0");
    if (old === null) return refusal("ERR hash value is not an integer");
    const sum = addInt64(old, by);
    if (sum === null) return FAULTS["increment-overflow"];
    hash.value.set(call.arg(2), sum.toString());
    hash.save();
    return sum;
  },
});

export const HINCRBYFLOAT = singleKeyCall({
  name: "hincrbyfloat",
  arity: 4,
  flags: ["write", "denyoom", "fast"],
  access: "read-write",
  group: "hash",
  syntax: "key field increment:double",
  summary:
    "Increments the floating point value of a field by a number. Uses 0 as initial value if the field doesn't exist.",
  run(call) {
    const by = parseDecimal(call.arg(3));
    if (by === null) return FAULTS["not-a-float"];
    if (by === "infinite") return refusal("ERR value is NaN or Infinity");
    const hash = call.openOrCreate(call.arg(1), hashKind);
    if (hash instanceof ErrorReply) return hash;
    const text = hash.value.get(call.arg(2)) ?? "0";
    const refused = call.spend(decimalSteps(text) + decimalSteps(call.arg(3)));
    if (refused !== null) return refused;
    const old = parseDecimal(text);
    if (old === null) return refusal("ERR hash value is not a float");
    const sum = old === "infinite" ? null : addDecimals(old, by);
    if (sum === null) return FAULTS["increment-nan"];
    hash.value.set(call.arg(2), sum);
    hash.save();
    return sum;
  },
});
