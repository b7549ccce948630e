import { choiceAt, readValue, writeValue } from "../../../foundation/base/field-codec.ts";
import type { LogOpSpec } from "../log-op-spec.ts";
import { wholeString } from "../string-values.ts";
import { COMPARISONS, comparisonSteps, passes, type ValueTest } from "../value-test.ts";
import { type SetOp, setOp } from "./set.ts";

/** Applies `set` if the key's string passes the test. The reply is that of `set`. Needs `STORED_SINCE.commandsOfVersion3`. */
export interface SetIfOp extends ValueTest {
  readonly type: "set-if";
  readonly set: SetOp;
  /** Whether the expiry of `set` has passed, so the key is removed instead. */
  readonly isOver: boolean;
}

const SET_IF = 120;

export const setIfOp: LogOpSpec<SetIfOp> = {
  type: "set-if",
  tags: [SET_IF],
  applied: "once",
  changes: "named-keys",
  write(writer, { comparison, operand, isOver, set }) {
    writer.u8(SET_IF);
    writer.u8(COMPARISONS.indexOf(comparison));
    writeValue(writer, operand);
    writer.bool(isOver);
    setOp.write(writer, set);
  },
  read(reader) {
    const comparison = choiceAt(reader, COMPARISONS, reader.u8());
    const operand = readValue(reader);
    const isOver = reader.bool();
    const tag = reader.u8();
    if (!setOp.tags.includes(tag)) reader.fail(`set-if with the operation of tag ${tag}`);
    return { type: "set-if", comparison, operand, isOver, set: setOp.read(reader, tag) };
  },
  carry({ operand, set }, payload, commands) {
    setOp.carry(set, payload, commands);
    payload.value(operand);
  },
  growth: (shard, { set }) => setOp.growth(shard, set),
  price(shard, { comparison, set }) {
    const entry = shard.keyspace.get(set.key);
    return entry?.isString === true ? comparisonSteps(comparison, entry.valueBytes) : 0;
  },
  notifies: setOp.notifies,
  replicates: ({ set, isOver }, reply, after) => (isOver ? null : setOp.replicates(set, reply, after)),
  apply(shard, op, index) {
    const { key, returnOld } = op.set;
    const entry = shard.live(key);
    const old = entry && wholeString(entry.value, shard.entry);
    if (old !== undefined && typeof old !== "string") return old;
    const holds = passes(op, old);
    if (typeof holds !== "boolean") return holds;
    if (holds && !op.isOver) return setOp.apply(shard, op.set, index);
    if (holds && entry !== undefined) shard.remove(key, entry);
    const version = holds ? 0 : null;
    return returnOld ? [version, old ?? null] : version;
  },
};
