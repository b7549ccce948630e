import type { CommandSpec } from "../log-op-spec.ts";
import { refusal } from "../reply.ts";
import { carryOrder, growthOfOrder, readOrder, writeOrder } from "../scripts/invocation-codec.ts";
import type { ScriptOrder } from "../scripts/script-runner.ts";

/** Calls a function of a library, as `run-script` runs a script. Needs `SINCE.functions`. */
export interface CallFunctionCommand {
  readonly type: "call-function";
  readonly order: ScriptOrder;
}

const CALL_FUNCTION = 48;

const NO_FUNCTION = refusal("ERR Function not found");

export const callFunctionCommand: CommandSpec<CallFunctionCommand> = {
  type: "call-function",
  tags: [CALL_FUNCTION],
  applied: "once",
  write(writer, { order }) {
    writer.u8(CALL_FUNCTION);
    writer.latin1(order.name);
    writeOrder(writer, order);
  },
  read: (reader) => ({ type: "call-function", order: readOrder(reader, reader.latin1()) }),
  carry: ({ order }, payload) => carryOrder(order, payload),
  growth: (shard, { order }) => growthOfOrder(shard, order),
  mayGrow: ({ order }) => !order.isReadOnly,
  apply(shard, { order }, index) {
    const library = shard.libraries.withFunction(order.name);
    return library === undefined ? NO_FUNCTION : shard.runner.call(shard, order, library, index);
  },
};
