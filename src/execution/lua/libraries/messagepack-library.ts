/** The library `cmsgpack`. */
import { SMALL_VALUE_BYTES } from "../runtime/prices.ts";
import { type LuaValue, prepended } from "../runtime/value.ts";
import { MessagePackDecoder } from "../text/messagepack-decode.ts";
import { MessagePackEncoder } from "../text/messagepack-encode.ts";
import type { Arguments, Native } from "./library.ts";

export const messagePackFunctions: Readonly<Record<string, Native>> = Object.freeze({
  pack(args, check) {
    if (args.length === 0) check.refuse(0, "MessagePack pack needs input.");
    return new MessagePackEncoder(check.interpreter).encode(args);
  },
  unpack: (args, check) => unpack(args, check, 0, 0),
  /** Answers where the next value begins, then one value. */
  unpack_one: (args, check) => unpack(args, check, 1, check.integer(args, 2, 0)),
  unpack_limit: (args, check) => unpack(args, check, check.integer(args, 2), check.integer(args, 3, 0)),
});

/** Without limit and offset all values, else at most `limit` of them behind the place where the next begins; -1: at the end. */
function unpack(args: readonly LuaValue[], check: Arguments, limit: number, offset: number): LuaValue[] {
  const bytes = check.text(args, 1);
  const { interpreter } = check;
  if (offset < 0 || limit < 0) {
    throw interpreter.error(
      `Invalid request to unpack with offset of ${offset} and limit of ${bytes.length}.`,
    );
  }
  if (offset > bytes.length) {
    throw interpreter.error(`Start offset ${offset} greater than input length ${bytes.length}.`);
  }
  interpreter.charge(8);
  const takesAll = limit === 0 && offset === 0;
  const decoder = new MessagePackDecoder(interpreter, bytes, offset);
  const values: LuaValue[] = [];
  while (!decoder.isAtEnd && (takesAll || values.length < limit)) {
    interpreter.allocate(8);
    interpreter.chargeBytes(SMALL_VALUE_BYTES);
    values.push(decoder.next());
  }
  return takesAll ? values : prepended(decoder.isAtEnd ? -1 : decoder.at, values);
}
